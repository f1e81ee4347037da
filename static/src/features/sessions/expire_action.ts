import { html, nothing, type TemplateResult } from "lit";
import type { Node } from "../../live/protocol";
import { icon, severityMeter } from "../../ui/icons";
import type { ViewState } from "../../live/view";

/** The highest level of the meter that shows how disruptive an action is. */
const MAX_SEVERITY = 3;

/** Renders the "Expire session" action in the panel with the details of a node, which is a client process. */
export function renderExpireAction(view: ViewState, node: Node): TemplateResult | typeof nothing {
  const { session } = node;
  if (!view.permissions.has("session.expire") || !session) return nothing;
  const disabledReason = getDisabledReason(view, node);
  const isDisabled = disabledReason !== "";
  return html`<div class="action-group" data-impact="destructive">
    <h3>${severityMeter(MAX_SEVERITY)}Bypasses the session timeout</h3>
    <div class="action-row" aria-disabled=${isDisabled}>
      <button
        class="btn-line"
        aria-label="Expire the session of ${node.id}"
        ?disabled=${isDisabled}
        @click=${() => view.dispatch({ type: "expire-session", sessionId: session })}
      >
        ${icon("i-bolt")}Expire…
      </button>
      <span>${disabledReason || describeEffect(node)}</span>
    </div>
  </div>`;
}

/** Returns why the action is unavailable, or "" if it is available. */
function getDisabledReason(view: ViewState, node: Node): string {
  if (node.state === "dead") return "Its session has ended.";
  if (view.diagram?.leaderless) return "Sessions cannot expire while there is no quorum.";
  return view.connection.stale ? "Unavailable while disconnected." : "";
}

function describeEffect(node: Node): string {
  const effect = "Closes its session and deletes its ephemeral znodes immediately.";
  const isRunning = node.ended_at === undefined && node.state !== "unresponsive";
  return isRunning ? `${effect} Its process keeps running.` : effect;
}
