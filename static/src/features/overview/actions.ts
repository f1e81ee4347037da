import type { ActionMethod } from "../../api/client";

/** How serious an action is. A "cosmetic" action changes only what Zooscope displays. */
export type ActionImpact = "cosmetic" | "reversible" | "destructive";

/** Something that an operator can do to a node (a client process), a server, a network link or the whole demo lab. */
export interface Action {
  /** The name of the command, such as "node.stop". */
  method: ActionMethod;
  label: string;
  icon: string;
  impact: ActionImpact;
  needsConfirmation: boolean;
  /** The required permission, if it differs from `method`. */
  permission?: string;
}

function defineAction(method: ActionMethod, label: string, icon: string, impact: ActionImpact = "reversible"): Action {
  return { method, label, icon, impact, needsConfirmation: impact === "destructive" };
}

export const NODE_ACTIONS: readonly Action[] = [
  defineAction("node.pause", "Pause", "i-pause"),
  defineAction("node.resume", "Resume", "i-play"),
  defineAction("node.start", "Start", "i-play"),
  defineAction("node.stop", "Stop", "i-stop", "destructive"),
  defineAction("node.kill", "Kill", "i-x", "destructive"),
  defineAction("node.dismiss", "Dismiss", "i-check", "cosmetic"),
];

export const SERVER_ACTIONS: readonly Action[] = [
  defineAction("server.start", "Start", "i-play"),
  defineAction("server.pause", "Pause", "i-pause"),
  defineAction("server.resume", "Resume", "i-play"),
  defineAction("server.stop", "Stop", "i-stop", "destructive"),
  defineAction("server.kill", "Kill", "i-x", "destructive"),
  defineAction("server.wipe", "Wipe", "i-wipe", "destructive"),
  defineAction("server.remove", "Remove", "i-out", "destructive"),
];

export const LINK_ACTIONS: readonly Action[] = [
  defineAction("link.cut", "Partition", "i-cut"),
  defineAction("link.slow", "Slow", "i-slow"),
  defineAction("link.heal", "Heal", "i-heal"),
];

const SCENARIO_ACTIONS: readonly Action[] = [
  { ...defineAction("scenario.run", "Run", "i-play", "destructive"), needsConfirmation: false },
  { ...defineAction("scenario.cancel", "Cancel", "i-stop"), permission: "scenario.run" },
  { ...defineAction("scenario.reset", "Reset", "i-undo"), permission: "scenario.run" },
];

export const ADD_NODE = defineAction("node.add", "Add node", "i-plus");
export const ADD_SERVER = defineAction("server.add", "Add server", "i-plus");
export const HEAL_ALL = defineAction("lab.heal", "Heal everything", "i-heal");
export const ACCEPT_ENSEMBLE = defineAction("ensemble.accept", "Accept current state", "i-check", "cosmetic");
export const ROLLING_RESTART: Action = {
  ...defineAction("ensemble.restart", "Rolling restart", "i-wipe"),
  needsConfirmation: true,
};

const ALL_ACTIONS = [
  ADD_NODE,
  ADD_SERVER,
  HEAL_ALL,
  ACCEPT_ENSEMBLE,
  ROLLING_RESTART,
  ...NODE_ACTIONS,
  ...SERVER_ACTIONS,
  ...LINK_ACTIONS,
  ...SCENARIO_ACTIONS,
];

export function findAction(method: string): Action | undefined {
  return ALL_ACTIONS.find((action) => action.method === method);
}

/**
 * Returns whether an action can run on a node or server now. Pass the `actions` field of that node or server as
 * `availableVerbs`. It names each action by its verb, such as "stop" for "node.stop".
 */
export function isAvailable(action: Action, availableVerbs: readonly string[] = []): boolean {
  return availableVerbs.includes(action.method.slice(action.method.indexOf(".") + 1));
}
