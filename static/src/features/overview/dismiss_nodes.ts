// A node (a ZooKeeper client process) stays in the diagram after it has exited. Dismissing the node removes it.
import { html, nothing, type TemplateResult } from "lit";
import type { ApiClient } from "../../api/client";
import { reportOutcome } from "../../api/outcomes";
import type { Node } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import type { ToastQueue } from "../../ui/toasts";
import { hasApplicationList } from "./has_application_list";
import { isPausedWithoutSession } from "./node_state";

/** Returns the nodes whose session has ended (the state "dead"), except paused ones, which can still be resumed. */
export function getDismissibleNodeIds(nodes: Readonly<Record<string, Node>>): string[] {
  return Object.values(nodes)
    .filter((node) => node.state === "dead" && node.actions?.includes("dismiss") && !isPausedWithoutSession(node))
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
    reportOutcome(toasts, `Dismiss ${id}`, outcome);
    if (!outcome.ok) break;
    dismissedIds.push(id);
  }
  return dismissedIds;
}
