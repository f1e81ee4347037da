import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible, renderZnodePath } from "../../format/names";
import { formatCount, pluralize } from "../../format/numbers";
import { parseSequentialName } from "../../format/sequential_names";
import type { ExpiryPreview } from "../../live/protocol";
import { glyph } from "../../ui/icons";
import { renderImpactList } from "./impact_list";
import { formatServer } from "./labels";

const MAX_LISTED_ITEMS = 8;

/** Renders what expiring a session would do: the znodes that it deletes, and the groups that it affects. */
export function renderPreview(sessionId: string, preview: ExpiryPreview): TemplateResult {
  const { warnings = [], close_bytes_is_lower_bound: isTreePartial } = preview;
  const partialTreeNote = html`<p>
    Part of the tree is not visible, so it may own more. Zooscope checks the full size with the server before closing
    the session.
  </p>`;
  // The backend's first warning always states the number of ephemeral znodes, which `renderDeletions` already shows.
  const otherWarnings = warnings.slice(1);
  return html`<p class="dialog-subject">${describeSession(sessionId, preview)}</p>
    <p>Zooscope takes over the session and closes it. You cannot undo this.</p>
    ${renderDeletions(preview)} ${isTreePartial ? partialTreeNote : nothing} ${renderImpacts(preview)}
    ${otherWarnings.length ? html`<p class="sessions-warnings">${otherWarnings.join(" ")}</p>` : nothing}`;
}

/** Returns the session's ID, followed by its client and its server if they are known. */
function describeSession(sessionId: string, { session }: ExpiryPreview): string {
  const details = [
    escapeInvisible(sessionId),
    session?.client && `client ${escapeInvisible(session.client)}`,
    session?.server && `on ${formatServer(session.server)}`,
  ];
  return details.filter(Boolean).join(", ");
}

/** Lists the session's ephemeral znodes, and the size of the transaction that deletes them. */
function renderDeletions(preview: ExpiryPreview): TemplateResult {
  // If Zooscope cannot see the whole tree, the count and the size are only lower bounds.
  const { ephemerals = [], close_bytes: transactionBytes = 0, close_bytes_is_lower_bound: isTreePartial } = preview;
  const count = preview.session?.ephemeral_count ?? ephemerals.length;
  if (count === 0 && isTreePartial) return html`<p>It owns no visible ephemeral znodes.</p>`;
  if (count === 0) return html`<p>It owns no ephemeral znodes, so the tree does not change.</p>`;
  const items = ephemerals
    .slice(0, MAX_LISTED_ITEMS)
    .map(
      (path) =>
        html`<li>
          ${glyph("ephemeral", { sequential: parseSequentialName(path) !== null })}${renderZnodePath(path)}
        </li>`,
    );
  return html`<h3 class="sessions-subheading">${pluralize(count, "ephemeral znode")} will be deleted</h3>
    <ul class="sessions-deletions">
      ${items}${renderOverflowItem({ total: count, listed: items.length })}
    </ul>
    <p>Transaction size: ${isTreePartial ? "at least " : ""}${formatCount(transactionBytes)} bytes.</p>`;
}

/** Lists the effects on the groups (elections, locks and registries) in which the session takes part. */
function renderImpacts({ impacts = [], group_count: groupCount = 0 }: ExpiryPreview): unknown {
  if (!impacts.length) return nothing;
  const listedImpacts = impacts.slice(0, MAX_LISTED_ITEMS);
  const overflowItem = renderOverflowItem({ total: groupCount, listed: listedImpacts.length });
  return html`<h3 class="sessions-subheading">${pluralize(groupCount, "group")} affected</h3>
    ${renderImpactList(listedImpacts, overflowItem)}`;
}

/** Renders the last item of a list that was too long to show in full. */
function renderOverflowItem({ total, listed }: { total: number; listed: number }): unknown {
  return total > listed ? html`<li class="more">and ${formatCount(total - listed)} more</li>` : nothing;
}
