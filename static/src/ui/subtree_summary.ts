import { html, nothing, type TemplateResult } from "lit";
import type { SubtreeCount } from "../api/endpoints";
import { escapeInvisible } from "../format/names";
import { formatBytes, formatCount, pluralize } from "../format/numbers";
import type { ViewState } from "../live/view";

export type SubtreeSize = Required<Omit<SubtreeCount, "path" | "largest" | "deepest" | "stale_since" | "zxid">>;

const MAX_LISTED_SESSIONS = 6;

/** Renders the size of a subtree and the sessions that own its ephemeral znodes. */
export function subtreeSummary(size: SubtreeSize, view: ViewState): TemplateResult {
  const unreadable = size.unreadable > 0 ? `; ${size.unreadable} unreadable` : "";
  // `unlisted` counts the children that are missing from the totals, because their parent is unreadable.
  const unlisted = `The totals omit ${pluralize(size.unlisted, "znode")} that Zooscope is not allowed to list.`;
  return html`<div class="subtree-size">
    <p><b>${pluralize(size.znodes, "znode")}</b> with ${formatBytes(size.bytes)} of data${unreadable}.</p>
    ${size.unlisted > 0 ? html`<p>${unlisted}</p>` : nothing} ${renderOwners(size, view)}
  </div>`;
}

/** Returns the name of the client that has this session, or "" if that client is not in the diagram. */
export function findNodeName(view: ViewState, sessionId: string): string {
  return Object.values(view.diagram?.nodes ?? {}).find((node) => node.session === sessionId)?.name ?? "";
}

function renderOwners({ sessions, ephemerals }: SubtreeSize, view: ViewState): TemplateResult | typeof nothing {
  const owners = Object.entries(sessions).sort(([, leftCount], [, rightCount]) => rightCount - leftCount);
  if (!owners.length) return nothing;
  const items = owners.slice(0, MAX_LISTED_SESSIONS).map(([sessionId, count]) => {
    const name = escapeInvisible(findNodeName(view, sessionId)) || `session ${sessionId}`;
    return html`<li><b>${name}</b> ${pluralize(count, "znode")}</li>`;
  });
  const omittedCount = owners.length - items.length;
  return html`<p>${ephemerals === 1 ? "1 is" : `${formatCount(ephemerals)} are`} ephemeral, owned by these sessions:</p>
    <ul>
      ${items} ${omittedCount > 0 ? html`<li>and ${pluralize(omittedCount, "more session")}</li>` : nothing}
    </ul>`;
}
