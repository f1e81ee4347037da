// The view state that components render, and the commands with which they change it.
// Times are in ms on the clock of the bridge, which is the backend process that talks to ZooKeeper.
import type { ActionBody, ActionMethod, ClassroomAction, ClassroomBody } from "../api/actions";
import type { PathPermissions } from "./permissions";
import type { Recording } from "../playback/recording";
import type { TopicStore } from "./store";
import type { Classroom, Ensemble, Groups, Lab, Diagram, Status, Summary, Timeline } from "./protocol";

/**
 * Describes how current the page's data is. `since` is a time on the bridge's clock, normally the start of the state.
 * If `stale` is true, no updates arrive, and the page shows the data as it was at `since`.
 */
export type ConnectionStatus =
  | { state: "OFFLINE"; since: number; retryAt: number | null; reason: string; stale: boolean }
  | { state: "BRIDGE DOWN"; since: number; reason: string; stale: boolean }
  | { state: "CONNECTING"; since: number; reason: string; stale: boolean }
  | { state: "NO QUORUM"; since: number; reason: string; stale: boolean }
  | { state: "STALE"; since: number; reason: string; stale: boolean }
  /** Here `since` is the time of the displayed state. */
  | { state: "CATCHING UP"; since: number; reason: string; stale: boolean }
  | { state: "READ-ONLY"; since: number; reason: string; stale: boolean }
  /** The data comes from a server's snapshot and log files, and `since` is the time of their last transaction. */
  | { state: "DATA DIRECTORY"; since: number; reason: string; stale: boolean }
  /** With `hasWarning`, the data is live, but `reason` describes a problem. */
  | { state: "LIVE"; since: number; reason: string; stale: boolean; hasWarning?: true };

/** What the inspector shows. A node is a client process in the overview's diagram. */
export type Selection =
  { kind: "node"; id: string } | { kind: "server"; id: string } | { kind: "znode"; path: string } | null;

export type PageName =
  "overview" | "znodes" | "servers" | "sessions" | "health" | "alerts" | "usage" | "clusters" | "lab" | "classroom";

export type ZnodeActionId =
  | "copy-path"
  | "compare"
  | "identity"
  | "export"
  | "create"
  | "copy"
  | "import"
  | "upload"
  | "edit"
  | "acl"
  | "rename"
  | "move"
  | "delete"
  | "delete-filtered"
  | "delete-recursively";

/**
 * Runs an action, such as "node.kill", on the target with the given `id`. A destructive action asks for confirmation.
 * The mapped type yields a union with one member per method, which ties the type of `body` to the method.
 */
export type RunActionCommand = {
  [Method in ActionMethod]: { type: "run-action"; method: Method; id: string; body?: ActionBody<Method> };
}[ActionMethod];

/** Likewise a union with one member per action. In the classroom, students join a demo election by phone. */
type ClassroomCommand = {
  [Action in ClassroomAction]: { type: "classroom-action"; act: Action; body?: ClassroomBody<Action> };
}[ClassroomAction];

/** A request to change the view state or to run an action. `App.dispatch` handles it. */
export type Command =
  | { type: "select"; selection: Selection }
  | RunActionCommand
  // TypeScript cannot match a command whose `method` is a variable against that large union, so this member accepts it.
  | { type: "run-action"; method: ActionMethod; id: string; body?: never }
  /** Removes nodes whose sessions have ended from the diagram. */
  | { type: "dismiss-nodes"; ids: readonly string[] }
  /** Shows a chain of related events in the overview's summary. Null shows the latest chain. */
  | { type: "show-event-chain"; id: string | null }
  | { type: "toggle-pause" }
  | { type: "go-live" }
  /** Goes to a point in time. With `after`, goes to the moment when the event that happened at `at` became visible. */
  | { type: "seek"; at: number; after?: boolean; slowMotion?: boolean }
  /** Goes to the previous (-1) or next (1) event. */
  | { type: "step-event"; direction: -1 | 1 }
  | { type: "toggle-theme" }
  | { type: "toggle-presentation" }
  | { type: "open-dialog"; name: "keys" | "share" | "save" | "question" }
  | { type: "close-inspector" }
  | { type: "open-group"; path: string }
  | { type: "navigate"; page: PageName }
  /** Runs an action on the znodes that are checked in the tree. If there are none, uses the znode in the inspector. */
  | { type: "znode-action"; action: ZnodeActionId }
  /** Opens the dialog that expires a session. */
  | { type: "expire-session"; sessionId: string }
  | { type: "workload"; act: "start"; body: ActionBody<"workload.start"> }
  | { type: "workload"; act: "stop" | "clear"; body?: never }
  | ClassroomCommand
  | { type: "answer-question"; question: string; option: string }
  /** Starts or stops presenting this page to the class. */
  | { type: "lead-class"; on: boolean }
  /** Starts or stops following the lecturer. */
  | { type: "follow-class"; on: boolean }
  | { type: "focus-search" }
  /** Closes the topmost menu, selection or mode. */
  | { type: "escape" };

export interface ClusterSummary {
  name: string;
  title: string;
  label: string;
  /** "CRITICAL" replaces "LIVE" while a health check reports a critical problem in the cluster. */
  state: ConnectionStatus["state"] | "CRITICAL";
  isCurrent: boolean;
}

/** The user's own state in a classroom session. */
export interface Participation {
  /** The participant name that was assigned to the user's phone, or "". */
  phone: string;
  /** The ID of the question that the user answered last. */
  question: string;
  /** The letter of the option that the user chose for that question. */
  answer: string;
  /** The invite URL. Only operators receive it. */
  address: string;
}

/** An immutable description of what the page shows. `App.view` creates it. */
export interface ViewState {
  // The next six fields are live values that the browser subscribes to. Each is null while it is not available.
  status: Status | null;
  ensemble: Ensemble | null;
  diagram: Diagram | null;
  groups: Groups | null;
  summary: Summary | null;
  timeline: Timeline | null;
  /** The faults and resource usage of the lab, a demo cluster in which users inject faults. Null elsewhere. */
  lab: Lab | null;
  /** The class and its participants, or null outside the lab. */
  classroom: Classroom | null;
  participation: Participation;
  /** Whether this page presents to the class or follows the lecturer. `url` is the presented page, or "". */
  following: { isLeading: boolean; isFollowing: boolean; url: string };
  /** The time of the displayed state, in ms on the bridge's clock. It stands still while paused or disconnected. */
  now: number;
  /** The current time on the bridge's clock. For a data directory, the time of its last transaction. */
  serverNow: number;
  /** The connection status. While a recorded past state is shown (time travel), this is the status at that time. */
  connection: ConnectionStatus;
  /**
   * The state of time travel, or null in the live view. `liveStatus` is the status of the real connection, or null in a
   * recording file.
   */
  playback: { playing: boolean; liveStatus: ConnectionStatus | null } | null;
  /** Whether `now` stands still. */
  frozen: boolean;
  /** Null if recording is disabled, in which case time travel is unavailable. */
  recording: Recording | null;
  /** The path of the open application or group (an election, a lock or a list of members), or "". */
  group: string;
  /** The ID of the chain of related events that the overview's summary shows, or null for the latest chain. */
  eventChainId: string | null;
  selection: Selection;
  page: PageName;
  /** Hides the side columns, so that the diagram fills a projector's screen. */
  presentationMode: boolean;
  store: TopicStore;
  /** All configured clusters. Empty if there is only one. */
  clusters: readonly ClusterSummary[];
  /** The cluster's label, such as "production". */
  label: string;
  /** The user's permissions, such as "node.kill". Empty during time travel. */
  permissions: ReadonlySet<string>;
  /** The paths at which the user is allowed to change znodes. */
  pathPermissions: PathPermissions;
  /** The actions that are available for the selected znodes. */
  availableZnodeActions: readonly ZnodeActionId[];
  /** Whether the data editor is available. A recording file does not include it. */
  hasEditor: boolean;
  role: "viewer" | "operator" | "admin" | "";
  user: string;
  /** True if Zooscope was started without --allow-changes. */
  readOnly: boolean;
  /** The number of connected browsers. */
  viewers: number;
  /** The addresses of redundant bridges that do not respond. Only admins receive them. */
  unreachableBridges: readonly string[];
  /** The running actions, each as its method and its target's ID, such as "node.kill node-3". */
  runningActions: ReadonlySet<string>;
  /** The size of the window in CSS pixels. */
  width: number;
  height: number;
  dispatch: (command: Command) => void;
}
