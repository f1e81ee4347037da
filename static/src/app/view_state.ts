import { withGroupSummary } from "../features/summary";
import { type ActionTarget, currentTargets } from "../features/znodes";
import { statusFromTopic } from "../live/cluster_status";
import type { ConnectionMonitor } from "../live/connection_monitor";
import type { Diagram, Heartbeat, Hello, Timeline } from "../live/protocol";
import type { ClusterSummary, Command, ViewState, ZnodeActionId } from "../live/view";
import type { Recording } from "../playback/recording";
import type { TimeTravel } from "../playback/time_travel";
import type { ClockReading } from "../ui/clock";
import type { Services } from "../ui/services";
import type { LabController } from "./lab";
import { lab as labModule } from "./lab_loader";
import type { Navigation } from "./navigation";

/** The parts of `App` that contribute to the view state. */
interface AppState {
  connection: ConnectionMonitor;
  navigation: Navigation;
  timeTravel: TimeTravel;
  /** Controls the demo lab and the classroom. It is null until their code has been loaded. */
  labController: LabController | null;
  /** Whether a student's page will follow (mirror) the lecturer's page as soon as `labController` exists. */
  followOnLoad: boolean;
  permissionNames: ReadonlySet<string>;
  /** Whether the page is a standalone HTML export, which has no server. */
  isRecordingFile: boolean;
  hasRecording: boolean;
  readClock: () => ClockReading;
  dispatch: (command: Command) => void;
}

interface ViewOptions {
  services: Services;
  recording: Recording;
  /** The user's role until the server has reported one. */
  role: ViewState["role"];
  /** The cluster's label, such as "production". */
  label?: string;
}

const NO_PERMISSIONS: ReadonlySet<string> = new Set();
/** The classroom state of a user who is not in a class. */
const NOT_PARTICIPATING = { phone: "", getAnswer: () => "", address: "" };

/** Collects everything that components need for rendering into one object, the view state. */
export function buildViewState(app: AppState, { services, recording, role, label = "" }: ViewOptions): ViewState {
  const { store } = services;
  // `hello` is the server's first frame on a connection, and `heartbeat` is its latest periodic one.
  const { hello, heartbeat, status: liveStatus } = app.connection;
  const { group, page, selection, eventChainId, presentationMode } = app.navigation;
  const { player, isLive } = app.timeTravel;
  const status = store.value("status");
  const diagram = group.value("diagram") ?? player.recordedValue<Diagram>("diagram");
  const view: ViewState = {
    // Topics, as of the displayed time.
    store,
    status,
    ensemble: store.value("ensemble"),
    // Groups.
    groups: store.value("groups"),
    summary: store.value("summary"),
    // `group` is the application that the user has opened. The one that the overview shows by default, such as the main
    // election, is recorded under the plain topic name instead of its path. So if time travel finds nothing for
    // `group`, it shows that recording. In the live view, `recordedValue` returns null.
    diagram: status?.lab ? diagram : group.withMember(diagram),
    timeline: group.value("timeline") ?? player.recordedValue<Timeline>("timeline"),

    // The demo lab and the classroom.
    lab: store.value("lab"),
    classroom: store.value("classroom"),
    participation: app.labController?.participation ?? NOT_PARTICIPATING,
    following: app.labController?.following ?? { isLeading: false, isFollowing: app.followOnLoad, url: "" },

    // Time. During time travel, `connection` is the status at the displayed time, and `playback.liveStatus` is the
    // current one.
    ...app.readClock(),
    connection: isLive ? liveStatus : statusFromTopic(status),
    playback: isLive ? null : { playing: player.playing, liveStatus: app.isRecordingFile ? null : liveStatus },
    // The displayed time stands still if the live data is stale or the user has frozen the view.
    frozen: isLive ? liveStatus.stale : !player.playing,
    recording: app.hasRecording ? recording : null,

    // What is on screen.
    page,
    group: group.path,
    selection,
    eventChainId,
    presentationMode: presentationMode && (!status || Boolean(status.lab)),
    width: innerWidth,
    height: innerHeight,

    // The installation.
    clusters: listClusters(hello, liveStatus.state === "OFFLINE" ? null : heartbeat),
    label,
    viewers: heartbeat?.viewers ?? 0,
    unreachableBridges: isLive ? (heartbeat?.bridges_down ?? []) : [],

    // The user, and what the user can do.
    user: hello?.user ?? "",
    role: hello?.role || role,
    readOnly: hello?.read_only ?? false,
    unusedState: hello?.unused_state ?? [],
    permissions: isLive ? app.permissionNames : NO_PERMISSIONS,
    canInvite: app.permissionNames.has("users.invite"),
    pathPermissions: services.permissions.paths,
    availableZnodeActions: getAvailableZnodeActions(services, app.navigation),
    runningActions: services.api.busy,
    hasEditor: services.editor.open !== null,
    dispatch: app.dispatch,
  };
  // Narrow the summary of events to the open group.
  const groupView = withGroupSummary(view);
  // The lab's code is loaded on demand. While the class votes on a question, it hides whatever would reveal the answer.
  return labModule ? labModule.hideAnswers(groupView) : groupView;
}

function getAvailableZnodeActions(services: Services, navigation: Navigation): ZnodeActionId[] {
  const paths = getZnodeTargets(services, navigation).map(({ path }) => path);
  return paths.length ? services.znodeActions.available(paths).map(({ id }) => id) : [];
}

/** Lists all clusters with their health. The list is empty if there is only one cluster. */
export function listClusters(hello: Hello | null, heartbeat: Heartbeat | null): ClusterSummary[] {
  return (hello?.clusters ?? []).map(({ name, title, label }) => ({
    name,
    title,
    label: label ?? "",
    health: heartbeat?.health?.[name] ?? "unknown",
    isCurrent: name === hello?.name,
  }));
}

/** Returns the znodes that an action applies to: those that are checked in the tree, or else the selected one. */
export function getZnodeTargets({ store, znodeSelection }: Services, { selection }: Navigation): ActionTarget[] {
  return currentTargets({ selection, store }, znodeSelection);
}
