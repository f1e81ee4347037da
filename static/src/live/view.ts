// The view state that components render, and the commands with which they change it.
// Times are in ms on the bridge's clock.
import type { ActionBody, ActionMethod, ClassroomAction, ClassroomBody } from "../api/client";
import type { Recording } from "../playback/recording";
import type { PathPermissions } from "./permissions";
import type {
  Classroom,
  Diagram,
  Ensemble,
  Groups,
  Lab,
  Problem,
  ScenarioRun,
  Status,
  Summary,
  Timeline,
  UnusedState,
} from "./protocol";
import type { TopicStore } from "./store";

/** What the inspector shows. */
export type Selection =
  { kind: "node"; id: string } | { kind: "server"; id: string } | { kind: "znode"; path: string } | null;

export type PageName =
  "overview" | "znodes" | "activity" | "servers" | "sessions" | "health" | "usage" | "clusters" | "lab" | "classroom";

/** A component's request to change the view state or to run an action. `App.dispatch` handles it. */
export type Command = ViewCommand | PlaybackCommand | ClusterCommand | ClassroomCommand;

export type ZnodeActionId =
  | "copy-path"
  | "compare"
  | "identity"
  | "export"
  | "create"
  | "copy"
  | "import"
  | "restore"
  | "edit"
  | "acl"
  | "move"
  | "delete";

/**
 * Runs an action, such as "node.kill", on the target with the given `id`. A destructive action asks for confirmation.
 * The mapped type yields a union with one member per method, which ties the type of `body` to the method.
 */
export type RunActionCommand = {
  [Method in ActionMethod]: { type: "run-action"; method: Method; id: string; body?: ActionBody<Method> };
}[ActionMethod];

/** TypeScript cannot match a variable `method` against `RunActionCommand`. This type accepts it, without a body. */
type RunAnyActionCommand = { type: "run-action"; method: ActionMethod; id: string; body?: never };

/** Changes what the page shows. */
type ViewCommand =
  | { type: "navigate"; page: PageName; selection?: Selection }
  | { type: "select"; selection: Selection }
  | { type: "close-inspector" }
  /** Shows the election, lock or other group of znodes at `path`. */
  | { type: "open-group"; path: string }
  /** Shows a chain of related events in the overview's summary. Null shows the latest chain. */
  | { type: "show-event-chain"; id: string | null }
  /** "keys" is the list of keyboard shortcuts. */
  | { type: "open-dialog"; name: "keys" | "share" | "save" | "question" }
  | { type: "toggle-theme" }
  | { type: "toggle-presentation" }
  | { type: "focus-search" }
  /** Closes the topmost menu, selection or mode. */
  | { type: "escape" };

/** Moves through the recorded history. */
type PlaybackCommand =
  | { type: "toggle-freeze" }
  | { type: "go-live" }
  /** Goes to a point in time. With `after`, goes to the moment when the event that happened at `at` became visible. */
  | { type: "seek"; at: number; after?: boolean }
  /** Goes to the previous (-1) or next (1) event. */
  | { type: "step-event"; direction: -1 | 1 };

/** Acts on the cluster or its clients. */
type ClusterCommand =
  | RunActionCommand
  | RunAnyActionCommand
  /** Runs an action on the znodes that are checked in the tree. If there are none, uses the znode in the inspector. */
  | { type: "znode-action"; action: ZnodeActionId }
  /** Opens the dialog that recovers from a data loss. */
  | { type: "recover"; problem: Problem }
  /** Opens the dialog that expires a session. */
  | { type: "expire-session"; sessionId: string }
  /** Removes nodes (client processes) whose sessions have ended from the diagram. */
  | { type: "dismiss-nodes"; ids: readonly string[] }
  /** Ends a run of a scenario, and starts the scenario `name` once the lab has been reset. */
  | { type: "switch-scenario"; run: ScenarioRun; name: string }
  /** Controls the load generator of the demo lab. */
  | { type: "workload"; act: "start"; body: ActionBody<"workload.start"> }
  | { type: "workload"; act: "stop" | "clear"; body?: never };

/** Like `RunActionCommand`, a union with one member per action. */
type ClassroomActionCommand = {
  [Action in ClassroomAction]: { type: "classroom-action"; act: Action; body?: ClassroomBody<Action> };
}[ClassroomAction];

/** In the classroom, students join a demo election by phone and answer the lecturer's questions. */
type ClassroomCommand =
  | ClassroomActionCommand
  | { type: "answer-question"; question: string; option: string }
  /** Starts or stops presenting this page to the class. */
  | { type: "lead-class"; on: boolean }
  /** Starts or stops following the page that the lecturer presents. */
  | { type: "follow-class"; on: boolean };

/** Describes how current the page's data is. */
export type ConnectionStatus = ConnectionState & ConnectionDetails;

type ConnectionState =
  | { state: "CONNECTING" | "NO QUORUM" | "BRIDGE DOWN" }
  /** The bridge's copy of the tree lags behind ZooKeeper after a flood of changes, or a topic is slow to arrive. */
  | { state: "CATCHING UP" }
  /** Either the bridge has lost its connection to ZooKeeper, or the browser receives nothing from the bridge. */
  | { state: "STALE" }
  /** The bridge is connected to a ZooKeeper server that has no quorum and is in read-only mode. */
  | { state: "READ-ONLY" }
  /** The bridge is connected, and reads znodes only while someone looks at them. */
  | { state: "ON DEMAND" }
  /** The browser has no WebSocket connection. `retryAt` is the time of the next attempt, if one is scheduled. */
  | { state: "OFFLINE"; retryAt: number | null; isForbidden?: true }
  /** With `hasWarning`, the data is live, but `reason` describes a problem. */
  | { state: "LIVE"; hasWarning?: true }
  /** The data comes from a server's snapshot and log files instead of a running cluster. */
  | { state: "DATA DIRECTORY" };

interface ConnectionDetails {
  /** When the state began. For "CATCHING UP" and "DATA DIRECTORY", it is the time of the displayed data. */
  since: number;
  /** Explains the state to the user. */
  reason: string;
  /** True if the bridge's updates do not reach the browser, whatever `state` is. The page shows the data at `since`. */
  stale: boolean;
}

export interface ClusterSummary {
  /** Identifies the cluster in URLs. */
  name: string;
  /** The name that users see. */
  title: string;
  /** A tag next to the title, such as "production", or "". */
  label: string;
  health: NonNullable<Status["health"]>;
  isCurrent: boolean;
}

/** The user's own part in the classroom, where students join a demo election by phone and answer questions. */
export interface Participation {
  /** The nickname of the user's phone, or "". */
  phone: string;
  /** Returns the letter of the option that the user chose for a question, or "". */
  getAnswer(questionId: string): string;
  /** The URL with which students join. Only the lecturer receives it. */
  address: string;
}

/** An immutable description of what the page shows. `App.view` creates it. */
export interface ViewState {
  // The next six fields are topics. Each is null while it is not available.
  /** The state of the bridge's connection to ZooKeeper. */
  status: Status | null;
  ensemble: Ensemble | null;
  /** The client processes that the overview draws. */
  diagram: Diagram | null;
  /** The elections, locks and other groups of znodes that were detected in the tree. */
  groups: Groups | null;
  /** Sentences that describe recent events. */
  summary: Summary | null;
  timeline: Timeline | null;

  /** The faults and resource usage of the lab. Null elsewhere. */
  lab: Lab | null;
  /** The class and its participants, or null outside the lab. */
  classroom: Classroom | null;
  participation: Participation;
  /** Whether this page presents to the class or follows the lecturer. `url` is the presented page, or "". */
  following: { isLeading: boolean; isFollowing: boolean; url: string };

  /** The time of the displayed state, in ms on the bridge's clock. It stands still while frozen or disconnected. */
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

  /** The path of the open group, or "". */
  group: string;
  /** The ID of the chain of related events that the overview's summary shows, or null for the latest chain. */
  eventChainId: string | null;
  selection: Selection;
  page: PageName;
  /** Hides the side columns, so that the diagram fills a projector's screen. */
  presentationMode: boolean;

  /** Lets a component subscribe to further live values. */
  store: TopicStore;
  /** All configured clusters. Empty if there is only one. */
  clusters: readonly ClusterSummary[];
  /** The cluster's label, such as "production". */
  label: string;

  /** The user's permissions, such as "node.kill". Empty during time travel. */
  permissions: ReadonlySet<string>;
  /** Whether the user can share an invite link. Unlike `permissions`, this also holds during time travel. */
  canInvite?: boolean;
  /** The paths at which the user is allowed to change znodes. */
  pathPermissions: PathPermissions;
  /** The actions that are available for the selected znodes. */
  availableZnodeActions: readonly ZnodeActionId[];
  /** Whether the data editor is available. A recording file does not include it. */
  hasEditor: boolean;
  role: "guest" | "viewer" | "operator" | "admin" | "";
  user: string;
  /** True if Zooscope was started without --allow-changes. */
  readOnly: boolean;
  /** The directories that the cluster could adopt. Only admins get them. */
  unusedState: readonly UnusedState[];

  /** The number of connected browsers. */
  viewers: number;
  /** The addresses of redundant bridges that do not respond. Only admins receive them. */
  unreachableBridges: readonly string[];
  /** The running actions, each as its method and its target's ID, such as "node.kill ceres". */
  runningActions: ReadonlySet<string>;
  /** The size of the window in CSS pixels. */
  width: number;
  height: number;
  dispatch: (command: Command) => void;
}
