import { showsApplicationList } from "../features/overview";
import { ExpireDialog } from "../features/sessions";
import { ConnectionMonitor } from "../live/connection_monitor";
import type { SocketState } from "../live/connection_status";
import type { Hello } from "../live/protocol";
import type { ServerClock } from "../live/server_clock";
import type { Command } from "../live/command";
import type { ViewState } from "../live/view";
import { SPEEDS } from "../playback/player";
import type { Recording } from "../playback/recording";
import { TimeTravel } from "../playback/time_travel";
import type { ClockReading } from "../ui/clock";
import type { Services } from "../ui/services";
import type { ThemeSwitcher } from "../ui/theme";
import { ActionRunner } from "./action_runner";
import { closeTopmost } from "./close_topmost";
import { focusSearch } from "./focus_search";
import { GroupSubscription } from "./group_subscription";
import type { LabController } from "./lab";
import { lab, loadLab } from "./lab_loader";
import { Navigation } from "./navigation";
import { renderOnTopicChanges } from "./render_on_topic_changes";
import type { Router } from "./router";
import type { Route } from "./route";
import { showRouteTime } from "./route_time";
import { ShortcutsDialog } from "./shortcuts_dialog";
import { buildViewState } from "./view_state";
import { getZnodeTargets } from "./znode_targets";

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
  "toggle-pause",
]);

/** A group is a znode whose children represent an application's processes. This path selects the default group. */
const MAIN_GROUP = "";

/**
 * The page's central controller. It routes commands to the parts of the page, and combines their state into the view
 * state. Most of that state comes from the store, whose topics are named values that the backend keeps up to date.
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
  permissions: ReadonlySet<string> = new Set();
  private readonly actionRunner: ActionRunner;
  private unsubscribeFromSecurity: (() => void) | null = null;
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
      // The bridge is the backend process that connects to ZooKeeper.
      onBridgeRecovered: toasts.dismissTransient,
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
    store.subscribe("groups", () => this.closeDeletedGroup());
    this.navigation.group.switchTo(MAIN_GROUP);
    // A live page learns from the hello frame whether it is in a lab. A recording file has no hello frame, so it
    // always loads the lab code.
    if (this.isRecordingFile) this.startLab().catch(this.reportLoadError);
    this.openRoute(router.start());
    this.navigation.restorePresentationMode();
  }

  /** Opens a route from the address bar or the browser's history. */
  openRoute(route: Route): void {
    this.setFollowing(route.follow === true);
    this.applyRoute(route);
  }

  /** `now` is the displayed time, and `serverNow` is the current time on the server. */
  readClock(): ClockReading {
    const { serverNow } = this.connection;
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
    return this.timeTravel.timeBar.overview !== null;
  }

  private get route(): Route {
    const at = this.timeTravel.linkableTime;
    return { ...this.navigation.route, ...(at === null ? {} : { at }) };
  }

  private handleCommand(command: Command): void {
    const { navigation, timeTravel } = this;
    switch (command.type) {
      case "navigate":
        return navigation.goToPage(command.page);
      case "select":
        return navigation.reveal(command.selection);
      case "close-inspector":
        return navigation.closeInspector();
      case "open-group":
        return navigation.openGroup(command.path);
      case "show-event-chain":
        navigation.eventChainId = command.id;
        return;
      case "toggle-presentation":
        // Presentation mode is unavailable for a data directory, which has no servers to show in the diagram.
        return navigation.setPresentationMode(!navigation.presentationMode && !this.view().status?.data_directory);
      case "toggle-pause":
        timeTravel.player.toggle(this.view().now, { hasRecording: this.hasRecording });
        return this.updateUrl();
      case "go-live":
        timeTravel.player.goLive();
        return this.updateUrl();
      case "seek":
        void timeTravel.seek(command.at, { afterEvent: command.after ?? false }).then(() => {
          const [slowestSpeed] = SPEEDS;
          if (command.slowMotion) timeTravel.player.play(slowestSpeed);
        });
        return;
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
        return this.openDialog(command);
      default:
        // The remaining commands belong to the lab and the classroom.
        return this.labController?.handleCommand(command);
    }
  }

  /** Handles the first frame of a connection, which describes the user and the installation. */
  private handleHello(hello: Hello): void {
    this.permissions = new Set(hello.permissions ?? []);
    const hasSeveralClusters = (hello.clusters ?? []).length > 1;
    void this.options.services.permissions.load(this.permissions, hasSeveralClusters);
    this.updateSecuritySubscription();
    if (hello.lab) this.startLab().catch(this.reportLoadError);
  }

  /** Subscribes to the "security" topic only while the user is allowed to read it. */
  private updateSecuritySubscription(): void {
    const { services, onChange } = this.options;
    if (this.permissions.has("health.security")) {
      this.unsubscribeFromSecurity ??= services.store.subscribe("security", onChange);
    } else {
      this.unsubscribeFromSecurity?.();
      this.unsubscribeFromSecurity = null;
    }
  }

  /** Loads the lab code if necessary, and creates `labController` once. */
  private async startLab(): Promise<void> {
    const { LabController } = lab ?? (await loadLab());
    if (this.labController) return;
    const { services, onChange } = this.options;
    this.labController = new LabController({
      services,
      navigation: this.navigation,
      timeTravel: this.timeTravel,
      isLecturer: () => this.permissions.has("scenario.run"),
      getServerNow: () => this.connection.serverNow,
      applyRoute: (route) => this.applyRoute(route),
      onChange,
    });
    this.setFollowing(this.followOnLoad);
    this.labController.shareRoute(this.route);
    this.labController.start();
    onChange();
  }

  private setFollowing(isFollowing: boolean): void {
    this.followOnLoad = isFollowing;
    if (this.labController) this.labController.following.isFollowing = isFollowing;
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

  private readonly updateUrl = (): void => {
    this.options.router.show(this.route);
    this.labController?.shareRoute(this.route);
    this.options.onChange();
  };

  private readonly reportLoadError = (error: unknown): void => {
    console.error(error);
    const hint = "Check that Zooscope is running, and reload the page.";
    this.options.services.toasts.add("problem", "Part of the page could not be loaded.", hint);
  };

  private closeDeletedGroup(): void {
    const { path, isDeleted } = this.navigation.group;
    if (!isDeleted || !this.timeTravel.isLive) return;
    this.navigation.switchGroup(MAIN_GROUP);
    const hint = showsApplicationList(this.view()) ? "" : "Showing the main group instead.";
    this.options.services.toasts.add("done", `${path} no longer exists.`, hint);
  }

  private openDialog(command: Extract<Command, { type: "open-dialog" }>): void {
    const { dialogs } = this.options.services;
    switch (command.name) {
      case "keys":
        return dialogs.open(new ShortcutsDialog());
      case "save":
        return void import("../playback/save_dialog").then(
          ({ SaveDialog }) => dialogs.open(new SaveDialog(this.options.recording, this.view())),
          this.reportLoadError,
        );
      case "share":
        return void import("./share_dialog").then(
          ({ ShareDialog }) => dialogs.open(new ShareDialog()),
          this.reportLoadError,
        );
      case "question":
        return this.labController?.openQuestionDialog();
    }
  }
}
