// Explains what an action would do to a node, and dismisses exited nodes, which otherwise stay in the diagram.
//
// `diagram.leaderless` means that the ensemble has no leader, so no session can expire.
import { html, nothing, type TemplateResult } from "lit";
import type { ApiClient } from "../../api/client";
import { reportOutcome } from "../../api/outcomes";
import { formatDuration, formatDurationRange } from "../../format/times";
import { isPausedWithoutSession, isRunningWithoutSession } from "../../live/nodes";
import { hasApplicationList } from "../../live/overview";
import type { Diagram, Node } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import type { ToastQueue } from "../../ui/toasts";
import { icon } from "../../ui/icons";
import { renderActionButton } from "./action_button";
import { type Action, isAvailable, KILL_NODE } from "./actions";

/** Returns what an available action would do. */
export function describeNodeAction(action: Action, node: Node, diagram: Diagram): string {
  switch (action.method) {
    case "node.pause":
      if (isRunningWithoutSession(node)) return "Pauses the process. Its session has already expired.";
      return node.timeout_ms
        ? `Pauses the process. After ${formatDuration(node.timeout_ms)} its session expires.`
        : "Pauses the process. Its session expires after its timeout.";
    case "node.resume":
      return isPausedWithSession(node, diagram)
        ? "Resumes the process. Its session is still alive."
        : "Resumes the process. It will find that its session has expired.";
    case "node.start":
      return "Restarts it with the same name and a new session.";
    case "node.stop":
      if (node.state === "dead") return "Stops the process. Its znodes are already deleted.";
      if (diagram.leaderless) return "Stops the process. Its session and its znodes stay until there is a quorum.";
      return "Closes its session. Its znodes are deleted immediately.";
    case "node.kill": {
      if (isPausedWithoutSession(node)) return "Kills the paused process. Its znodes are already deleted.";
      if (node.state === "dead") return "Kills the process. Its znodes are already deleted.";
      if (diagram.leaderless) return "Its session and its znodes stay until there is a quorum.";
      const expiryRange = formatExpiryRange(diagram);
      return `Its znodes are deleted when its session expires${expiryRange ? `, after ${expiryRange}` : ""}.`;
    }
    case "node.dismiss":
      return "Removes it from the diagram for all users.";
    default:
      return "";
  }
}

/** Returns how long the session of a killed node survives, such as "2.7–6 s", or "" if that is unknown. */
function formatExpiryRange(diagram: Diagram): string {
  return diagram.max_detection_ms ? formatDurationRange(diagram.min_detection_ms ?? 0, diagram.max_detection_ms) : "";
}

/** Returns whether a paused node still has its session: either the expiry is pending, or no session can expire. */
function isPausedWithSession(node: Node, diagram: Diagram): boolean {
  return node.state === "paused" && (node.expires_at !== undefined || Boolean(diagram.leaderless));
}

/** Renders the button that kills the diagram's leader. It stays in place during a failover, but is disabled. */
export function renderKillLeaderButton(view: ViewState): TemplateResult | typeof nothing {
  const { method } = KILL_NODE;
  const nodes = Object.values(view.diagram?.nodes ?? {});
  if (!view.permissions.has(method) || !nodes.some((node) => node.lab?.is_managed)) return nothing;
  if (view.diagram?.group?.startsWith("/lab/service_registry")) return nothing; // A registry has no leader.
  const leader = nodes.find((node) => node.is_leader && isAvailable(KILL_NODE, node.lab?.actions));
  return renderActionButton(
    view,
    {
      method,
      id: leader?.id ?? "",
      className: "btn-line is-destructive kill-leader",
      tooltip: leader ? `Kills ${leader.id}, the application’s leader` : "No running node of the lab is the leader",
      disabled: !leader,
    },
    html`${icon(KILL_NODE.icon)}Kill leader`,
  );
}

/** Returns the nodes whose session has ended (the state "dead"), except paused ones, which can still be resumed. */
export function getDismissibleNodeIds(nodes: Readonly<Record<string, Node>>): string[] {
  return Object.values(nodes)
    .filter((node) => node.state === "dead" && node.lab?.actions?.includes("dismiss") && !isPausedWithoutSession(node))
    .map(({ id }) => id);
}

/** Renders the button that removes all exited nodes from the diagram. It appears only if there are at least two. */
export function renderDismissButton(view: ViewState): TemplateResult | typeof nothing {
  if (!view.permissions.has("node.dismiss") || hasApplicationList(view)) return nothing;
  const ids = getDismissibleNodeIds(view.diagram?.nodes ?? {});
  if (ids.length < 2) return nothing;
  const isBusy = ids.some((id) => view.runningActions.has(`node.dismiss ${id}`));
  return html`<button
    class="dismiss-all"
    data-tooltip="Removes exited nodes from the diagram for all users"
    ?disabled=${view.connection.stale}
    aria-busy=${isBusy}
    @click=${() => isBusy || view.dispatch({ type: "dismiss-nodes", ids })}
  >
    Dismiss ${ids.length} exited nodes
  </button>`;
}

/** Dismisses nodes one at a time, and stops at the first failure. Returns the ids of the dismissed nodes. */
export async function dismissNodes(api: ApiClient, toasts: ToastQueue, ids: readonly string[]): Promise<string[]> {
  const dismissedIds: string[] = [];
  for (const id of ids) {
    const outcome = await api.run("node.dismiss", id);
    if (!outcome) continue; // This node is already being dismissed.
    reportOutcome(toasts, "Dismiss", outcome);
    if (!outcome.ok) break;
    dismissedIds.push(id);
  }
  return dismissedIds;
}
