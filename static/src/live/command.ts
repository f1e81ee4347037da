import type { ActionBody, ActionMethod, ClassroomAction, ClassroomBody } from "../api/actions";
import type { PageName, Selection } from "./location";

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

/** TypeScript cannot match a variable `method` against `RunActionCommand`. This type accepts it, without a body. */
type RunAnyActionCommand = { type: "run-action"; method: ActionMethod; id: string; body?: never };

/** Changes what the page shows. */
type ViewCommand =
  | { type: "navigate"; page: PageName }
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
  | { type: "toggle-pause" }
  | { type: "go-live" }
  /** Goes to a point in time. With `after`, goes to the moment when the event that happened at `at` became visible. */
  | { type: "seek"; at: number; after?: boolean; slowMotion?: boolean }
  /** Goes to the previous (-1) or next (1) event. */
  | { type: "step-event"; direction: -1 | 1 };

/** Acts on the cluster or its clients. */
type ClusterCommand =
  | RunActionCommand
  | RunAnyActionCommand
  /** Runs an action on the znodes that are checked in the tree. If there are none, uses the znode in the inspector. */
  | { type: "znode-action"; action: ZnodeActionId }
  /** Opens the dialog that expires a session. */
  | { type: "expire-session"; sessionId: string }
  /** Removes nodes (client processes) whose sessions have ended from the diagram. */
  | { type: "dismiss-nodes"; ids: readonly string[] }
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
