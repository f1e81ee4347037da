// The actions that an operator can run on nodes, servers, links and the lab, and their buttons.
import { html, nothing, type TemplateResult } from "lit";
import type { ActionMethod } from "../../api/client";
import { overviewHooks } from "../../live/overview";
import type { Problem } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import { NO_TARGET, renderActionButton } from "./action_button";

type ActionImpact = "reversible" | "destructive";

/** Something that an operator can do to a node, a server, a network link or the whole demo lab. */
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

// A node is a sample process that can be started again, so ending it needs no confirmation.
export const KILL_NODE: Action = {
  ...defineAction("node.kill", "Kill", "i-x", "destructive"),
  needsConfirmation: false,
};

export const NODE_ACTIONS: readonly Action[] = [
  defineAction("node.pause", "Pause", "i-pause"),
  defineAction("node.resume", "Resume", "i-play"),
  defineAction("node.start", "Start", "i-play"),
  { ...defineAction("node.stop", "Stop", "i-stop", "destructive"), needsConfirmation: false },
  KILL_NODE,
  defineAction("node.dismiss", "Dismiss", "i-check"),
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
  { ...defineAction("scenario.run", "Start", "i-play", "destructive"), needsConfirmation: false },
  { ...defineAction("scenario.step", "Show a step of", "i-play"), permission: "scenario.run" },
  { ...defineAction("scenario.reset", "Reset", "i-undo"), permission: "scenario.run" },
];

export const ADD_NODE = defineAction("node.add", "Add node", "i-plus");
export const ADD_SERVER = defineAction("server.add", "Add server", "i-plus");
export const HEAL_ALL = defineAction("lab.heal", "Heal everything", "i-heal");
export const RESET_LAB = {
  ...defineAction("lab.reset", "Reset lab", "i-undo", "destructive"),
  permission: "scenario.run",
};
export const ROLLING_RESTART: Action = {
  ...defineAction("ensemble.restart", "Rolling restart", "i-wipe"),
  needsConfirmation: true,
};

const ALL_ACTIONS = [
  ADD_NODE,
  ADD_SERVER,
  HEAL_ALL,
  RESET_LAB,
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

/**
 * Renders a button for each action that applies to a node or server now, and that the user is allowed to run.
 *
 * `availableVerbs` is as for `isAvailable`. `describe` returns an action's effect, for its tooltip.
 */
export function renderActionList(
  view: ViewState,
  id: string,
  actions: readonly Action[],
  availableVerbs: readonly string[] | undefined,
  describe: (action: Action) => string,
): TemplateResult[] {
  return actions
    .filter((action) => view.permissions.has(action.method) && isAvailable(action, availableVerbs))
    .map((action) =>
      renderActionButton(
        view,
        {
          method: action.method,
          id,
          className: action.impact === "destructive" ? "btn-line is-destructive" : "btn-line",
          ariaLabel: `${action.label} ${id}`,
          // The effect could reveal the answer to a classroom question.
          tooltip: overviewHooks.hidesExplanations(view) ? "" : describe(action),
        },
        html`${icon(action.icon)}${action.label}${action.needsConfirmation ? "…" : nothing}`,
      ),
    );
}

/** Renders the button that returns the lab to the state in which the demo started. */
export function renderResetLabButton(view: ViewState): TemplateResult | typeof nothing {
  if (!view.permissions.has(RESET_LAB.permission)) return nothing;
  return renderActionButton(
    view,
    { method: RESET_LAB.method, id: NO_TARGET, className: "btn-line reset-lab" },
    html`${icon(RESET_LAB.icon)}${RESET_LAB.label}…`,
  );
}

/** Renders the button that starts the recovery from a data loss, if that is the given problem. */
export function renderRecoverButton(view: ViewState, problem: Problem | undefined): unknown {
  if (problem?.check !== "data-loss" || !view.permissions.has("ensemble.accept") || view.connection.stale)
    return nothing;
  return html`<button class="btn-small" @click=${() => view.dispatch({ type: "recover", problem })}>
    ${icon("i-undo")}Recover…
  </button>`;
}
