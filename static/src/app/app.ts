import { INCIDENT_PARAM } from "../features/health";
import { loadRecoveryDialog, openPendingReview } from "../features/jobs";
import { ExpireDialog } from "../features/sessions";
import { setZxidNotation } from "../format/numbers";
import { joinPath, nameOf, parentOf } from "../format/paths";
import { ConnectionMonitor } from "../live/connection_monitor";
import type { SocketState } from "../live/connection_status";
import { hasApplicationList } from "../live/overview";
import type { Hello, Problem } from "../live/protocol";
import type { ServerClock } from "../live/server_clock";
import type { Command, ViewState } from "../live/view";
import type { Recording } from "../playback/recording";
import { TimeTravel } from "../playback/time_travel";
import type { ClockReading } from "../ui/clock";
import type { Services } from "../ui/services";
import type { ThemeSwitcher } from "../ui/theme";
import { ActionRunner } from "./action_runner";
import { ConfirmDialog } from "./confirm_dialog";
import type { LabController } from "./lab";
import { lab, loadLab } from "./lab_loader";
import { DEFAULT_GROUP, GroupSubscription, Navigation } from "./navigation";
import { type Route, type Router, showRouteTime } from "./router";
import { closeTopmost, focusSearch, openDialog, reportLoadError } from "./shell_commands";
import { buildViewState, getZnodeTargets } from "./view_state";

/**
 * Some values, such as the zxid, change with every transaction. Such minor changes are rendered after this delay, so
 * that many of them share one render.
 */
const MINOR_CHANGE_DELAY_MS = 1_000;

export interface AppOptions {
  services: Services;
  router: Router;
  recording: Recording;
  theme: ThemeSwitcher;
  clock: Pick<ServerClock, "addSample" | "offset">;
  getSocketState: () => SocketState;
  /** Called when `view()` may return something new. */
  onChange: () => void;
  /** The user's role until the server sends its first frame, the hello. */
  role: ViewState["role"];
  /** The cluster's label, such as "production". */
  label?: string;
  /** The time at which a recording file (a standalone HTML export) opens. It is undefined on a live page. */
  recordingStartAt?: number | undefined;
}

/**
 * With these commands the user takes over navigation. A student's page then stops mirroring the lecturer's, and any
 * toast about the displayed time is dismissed.
 */
const NAVIGATION_COMMANDS = new Set<Command["type"]>([
  "navigate",
  "open-group",
  "seek",
  "step-event",
  "go-live",
  "toggle-freeze",
]);

/**
 * The page's central controller. It routes commands to the parts of the page, and combines their state into the view
 * state. Most of that state comes from the store.
 */
export class App {
  readonly connection: ConnectionMonitor;
  readonly navigation: Navigation;
  /** Shows recorded past states instead of the live one. */
  readonly timeTravel: TimeTravel;
  /**
   * Controls the demo lab and the classroom, in which students' pages can follow (mirror) the lecturer's. It is null
   * until the `lab` module has been loaded on demand.
   */
  labController: LabController | null = null;
  /** Whether to follow the lecturer once the lab code has loaded. After that, `labController` holds this state. */
  followOnLoad = false;
  /** The user's permissions, such as "znode.set". `services.permissions` has the znode paths at which they apply. */
  permissionNames: ReadonlySet<string> = new Set();
  /** Runs the actions that change the cluster or the lab, such as stopping a server. */
  private readonly actionRunner: ActionRunner;
  private unsubscribeFromSecurity: (() => void) | null = null;
  /** Loading a route's time is asynchronous. This identifies the route whose result is still wanted. */
  private lastAppliedRoute: Route | null = null;

  constructor(private readonly options: AppOptions) {
    const { services, recording, clock, getSocketState, onChange } = options;
    const { store, toasts } = services;
    const getView = (): ViewState => this.view();
    this.connection = new ConnectionMonitor({
      store,
      clock,
      getSocketState,
      onHello: (hello) => this.handleHello(hello),
      // Transient toasts report actions that failed because of an outage, so they are obsolete once it has recovered.
      onBridgeRecovered: toasts.dismissTransient,
      // Histories, diffs, tables and dialogs hold values too. The URL restores everything else.
      onReadablePathsChanged: () => location.reload(),
      onChange,
    });
    this.navigation = new Navigation(new GroupSubscription(store, onChange), getView, this.updateUrl);
    this.timeTravel = new TimeTravel({
      store,
      recording,
      toasts,
      isRecordingFile: this.isRecordingFile,
      getServerNow: () => this.connection.serverNow,
      onChange: () => {
        // Keep the students' playback in step with the lecturer's.
        if (this.timeTravel.player.playing) this.labController?.shareRoute(this.route);
        onChange();
      },
      onSettled: this.updateUrl,
    });
    this.actionRunner = new ActionRunner(services, getView, (ids) => this.navigation.deselectNodes(ids));
  }

  start(): void {
    const { services, router, onChange } = this.options;
    const { store } = services;
    renderOnTopicChanges(services, this.navigation, onChange);
    for (const topic of ["groups", "health"] as const) store.subscribe(topic, () => this.leaveDeletedGroup());
    this.navigation.group.switchTo(DEFAULT_GROUP);
    // A live page learns from the hello frame whether it is in a lab. A recording file has no hello frame, so it
    // always loads the lab code.
    if (this.isRecordingFile) this.startLab();
    this.openRoute(router.start());
    this.navigation.restorePresentationMode();
  }

  /** Opens a route from the address bar or the browser's history. */
  openRoute(route: Route): void {
    this.setFollowing(route.follow === true);
    this.options.services.znodeSelection.clear();
    this.applyRoute(route);
  }

  /** `now` is the displayed time, and `serverNow` is the current time on the server. */
  readClock(): ClockReading {
    const { serverNow } = this.connection;
    // The live view shows the time of its data, which falls behind `serverNow` while the data is stale.
    const liveNow = this.connection.getDataTime(serverNow);
    // `player.at` is null in the live view.
    return { now: this.timeTravel.player.at ?? liveNow, serverNow };
  }

  view(): ViewState {
    return buildViewState(this, this.options);
  }

  readonly dispatch = (command: Command): void => {
    if (NAVIGATION_COMMANDS.has(command.type)) {
      this.setFollowing(false);
      this.timeTravel.dismissNotice();
    }
    this.handleCommand(command);
    this.options.onChange();
  };

  get isRecordingFile(): boolean {
    return this.options.recordingStartAt !== undefined;
  }

  /** Whether a recording exists to travel in. The time bar's `overview` lists what has been recorded. */
  get hasRecording(): boolean {
    return this.timeTravel.timeBar.overview !== null && !this.options.services.store.latest("status")?.on_demand;
  }

  /** What the URL describes: the page, the selection, the group and, during time travel, the displayed time. */
  private get route(): Route {
    const at = this.timeTravel.linkableTime;
    return { ...this.navigation.route, ...(at === null ? {} : { at }) };
  }

  /** Leaves the page of a group that no longer exists, for whatever tells what happened to it. */
  private leaveDeletedGroup(): void {
    const { navigation } = this;
    const { services, router } = this.options;
    const { path, isDeleted } = navigation.group;
    if (!isDeleted || !this.timeTravel.isLive) return;
    if (!hasApplicationList(this.view())) {
      navigation.switchGroup(DEFAULT_GROUP);
      services.toasts.add("done", `${path} no longer exists.`, "Showing the main group instead.");
      return;
    }
    const health = services.store.latest("health");
    if (!health) return;
    navigation.switchGroup(DEFAULT_GROUP);
    if (navigation.page !== "overview") return;
    // A young service has no problem of its own, but its Dubbo application can have one.
    const isOfApplication = ({ subject, subject_name: name }: Problem): boolean =>
      name === nameOf(path) && [subject, joinPath(parentOf(subject), "services")].includes(parentOf(path));
    const problems = health.problems?.filter(({ subject }) => subject.startsWith("/")) ?? [];
    const incident = (problems.find(({ subject }) => subject === path) ?? problems.find(isOfApplication))?.incident;
    navigation.goToPage(incident ? "health" : "activity");
    router.setParam(incident ? INCIDENT_PARAM : "path", incident ?? path);
    services.toasts.add("note", `${path} is gone from ZooKeeper.`, `Showing its ${incident ? "incident" : "events"}.`);
  }

  private handleCommand(command: Command): void {
    const { navigation, timeTravel } = this;
    switch (command.type) {
      case "navigate":
        // Going to the Health page while it shows an incident returns to the list.
        if (command.page === "health") this.options.router.setParam(INCIDENT_PARAM, null, { addsHistoryEntry: true });
        this.options.services.znodeSelection.clear();
        return navigation.goToPage(command.page, command.selection);
      case "select":
        if (command.selection?.kind === "znode")
          this.options.router.show({ ...this.route, selection: command.selection }, { addsHistoryEntry: true });
        return navigation.reveal(command.selection);
      case "close-inspector":
        return navigation.closeInspector();
      case "open-group":
        return navigation.openGroup(command.path);
      case "show-event-chain":
        navigation.eventChainId = command.id;
        return;
      case "toggle-presentation":
        return navigation.setPresentationMode(!navigation.presentationMode);
      case "toggle-freeze":
        timeTravel.player.toggle(this.view().now, { hasRecording: this.hasRecording });
        return this.updateUrl();
      case "go-live":
        timeTravel.player.goLive();
        return this.updateUrl();
      case "seek":
        return void timeTravel.seek(command.at, { afterEvent: command.after ?? false });
      case "step-event":
        return void timeTravel.stepToEvent(command.direction);
      case "run-action":
        return this.actionRunner.run(command);
      case "dismiss-nodes":
        return void this.actionRunner.dismissNodes(command.ids);
      case "znode-action":
        return this.options.services.znodeActions.run(
          command.action,
          getZnodeTargets(this.options.services, navigation),
          this.view(),
        );
      case "recover": {
        const { dialogs, toasts } = this.options.services;
        return void loadRecoveryDialog().then(
          ({ RecoveryDialog }) => dialogs.open(new RecoveryDialog(command.problem)),
          (error: unknown) => reportLoadError(error, toasts),
        );
      }
      case "expire-session":
        return this.options.services.dialogs.open(new ExpireDialog(command.sessionId));
      case "toggle-theme":
        return this.options.theme.toggle();
      case "focus-search":
        return focusSearch(this.view());
      case "escape":
        return closeTopmost(this.options.services, navigation, {
          canGoLive: !timeTravel.isLive && !this.isRecordingFile,
          goLive: () => this.dispatch({ type: "go-live" }),
        });
      case "open-dialog":
        if (command.name === "question") return this.labController?.openQuestionDialog();
        return openDialog(command.name, this.options, () => this.view());
      default:
        // The remaining commands belong to the lab and the classroom.
        return this.labController?.handleCommand(command);
    }
  }

  /** Handles the first frame of a connection, which describes the user and the installation. */
  private handleHello(hello: Hello): void {
    this.permissionNames = new Set(hello.permissions ?? []);
    // The hello has no paths, so load them. With several clusters even a read-only user needs them, because that user
    // may be allowed to copy znodes to another cluster.
    const hasSeveralClusters = (hello.clusters ?? []).length > 1;
    const { services } = this.options;
    void services.permissions
      .load(this.permissionNames, hasSeveralClusters, services.store.readablePaths)
      .then(() => openPendingReview(services));
    this.updateSecuritySubscription();
    if (hello.lab) this.startLab();
  }

  /** Subscribes to the "security" topic only while the user is allowed to read it. */
  private updateSecuritySubscription(): void {
    const { services, onChange } = this.options;
    if (this.permissionNames.has("health.security")) {
      this.unsubscribeFromSecurity ??= services.store.subscribe("security", onChange);
    } else {
      this.unsubscribeFromSecurity?.();
      this.unsubscribeFromSecurity = null;
    }
  }

  private startLab(): void {
    this.createLabController().catch((error: unknown) => reportLoadError(error, this.options.services.toasts));
  }

  /** Loads the lab code if necessary, and creates `labController` once. */
  private async createLabController(): Promise<void> {
    const { LabController } = lab ?? (await loadLab());
    if (this.labController) return;
    const { services, onChange } = this.options;
    this.labController = new LabController({
      services,
      timeTravel: this.timeTravel,
      isLecturer: () => this.permissionNames.has("scenario.run"),
      getServerNow: () => this.connection.serverNow,
      applyRoute: (route) => this.applyRoute(route),
      confirmEndOfClass: (onConfirm) =>
        services.dialogs.open(new ConfirmDialog({ method: "classroom.end", id: "" }, onConfirm)),
      dispatch: (command) => this.dispatch(command),
      onChange,
    });
    this.setFollowing(this.followOnLoad || this.labController.following.isFollowing);
    this.labController.shareRoute(this.route);
    this.labController.start();
    onChange();
  }

  /** Sets whether this page mirrors the lecturer's. */
  private setFollowing(isFollowing: boolean): void {
    this.followOnLoad = isFollowing;
    this.labController?.following.setFollowing(isFollowing);
  }

  private applyRoute(route: Route): void {
    this.lastAppliedRoute = route;
    showRouteTime(route, this.timeTravel, {
      serverNow: this.connection.serverNow,
      defaultAt: this.options.recordingStartAt,
      isRouteCurrent: () => this.lastAppliedRoute === route,
    });
    this.navigation.applyRoute(route);
  }

  /** Puts the current route into the address bar and, if the lecturer is presenting, sends it to the students. */
  private readonly updateUrl = (): void => {
    this.options.router.show(this.route);
    this.labController?.shareRoute(this.route);
    this.options.onChange();
  };
}

/** Subscribes to the topics that every page needs. */
function renderOnTopicChanges({ store, toasts }: Services, navigation: Navigation, render: () => void): void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const renderLater = (): void => {
    timer ??= setTimeout(() => {
      timer = undefined;
      render();
    }, MINOR_CHANGE_DELAY_MS);
  };

  // Only a change of the cluster's state is urgent. Other changes to the status are minor.
  let previousState: string | undefined;
  store.subscribe("status", (status) => {
    if (status) setZxidNotation(status.lab ? "epoch:counter" : "hexadecimal");
    if (status?.state === previousState) return renderLater();
    previousState = status?.state;
    if (status?.state === "live" || status?.state === "on-demand") toasts.dismissTransient();
    render();
  });
  for (const topic of ["ensemble", "groups", "health", "workload"] as const) store.subscribe(topic, render);
  store.subscribe("events", renderLater);
  // The lab's summary changes constantly under load. Only the overview shows it.
  store.subscribe("summary", () => (navigation.page === "overview" ? render() : renderLater()));
}
