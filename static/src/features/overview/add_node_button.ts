import { html, nothing, type TemplateResult } from "lit";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import { ADD_NODE } from "./actions";
import { overviewHooks } from "./extensions";

/** Renders the button that starts another node (a client process). It exists only in the demo lab. */
export function renderAddNodeButton(view: ViewState): TemplateResult | typeof nothing {
  const { method } = ADD_NODE;
  if (!view.permissions.has(method) || !view.status?.lab || overviewHooks.hidesAddButton(view)) return nothing;
  // A running action is listed as "method id". This action has no target, so the key ends with the space.
  const isBusy = view.runningActions.has(`${method} `);
  return html`<button
    class="add-node"
    data-tooltip="Starts a new node, which joins at the end of the line (a)"
    ?disabled=${view.connection.stale}
    aria-busy=${isBusy}
    @click=${() => isBusy || view.dispatch({ type: "run-action", method, id: "" })}
  >
    ${icon(ADD_NODE.icon)}<span>${isBusy ? "Adding" : "Add node"}</span>
  </button>`;
}
