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
  const { session, warnings = [] } = preview;
  const identity = [
    escapeInvisible(sessionId),
    session?.client && `client ${escapeInvisible(session.client)}`,
    session?.server && `on ${formatServer(session.server)}`,
  ];
  // If Zooscope cannot see the whole tree, it knows only a lower bound for what the session owns.
  const isTreePartial = preview.close_bytes_is_lower_bound;
  const partialTreeNote = html`<p>
    Part of the tree is not visible, so it may own more. Zooscope checks the full size with the server before closing
    the session.
  </p>`;
  // The first warning is omitted, because it counts the ephemeral znodes, which `renderDeletions` already does.
  const otherWarnings = warnings.slice(1);
  return html`<p class="dialog-subject">${identity.filter(Boolean).join(", ")}</p>
    <p>Zooscope takes over the session and closes it. You cannot undo this.</p>
    ${renderDeletions(preview)} ${isTreePartial ? partialTreeNote : nothing} ${renderImpacts(preview)}
    ${warnings.length ? html`<p class="sessions-warnings">${otherWarnings.join(" ")}</p>` : nothing}`;
}

/** Lists the ephemeral znodes. `close_bytes` is the size of the transaction that closes the session. */
function renderDeletions(preview: ExpiryPreview): TemplateResult {
  const { ephemerals = [], close_bytes: closeBytes = 0, close_bytes_is_lower_bound: isLowerBound } = preview;
  const count = preview.session?.ephemeral_count ?? ephemerals.length;
  if (count === 0 && isLowerBound) return html`<p>It owns no visible ephemeral znodes.</p>`;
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
      ${items}${renderOverflowItem(count, items.length)}
    </ul>
    <p>Transaction size: ${isLowerBound ? "at least " : ""}${formatCount(closeBytes)} bytes.</p>`;
}

/** Lists the effects on the groups (elections, locks and registries) in which the session takes part. */
function renderImpacts({ impacts = [], group_count: groupCount = 0 }: ExpiryPreview): unknown {
  if (!impacts.length) return nothing;
  return html`<h3 class="sessions-subheading">${pluralize(groupCount, "group")} affected</h3>
    ${renderImpactList(impacts.slice(0, MAX_LISTED_ITEMS), renderOverflowItem(groupCount, MAX_LISTED_ITEMS))}`;
}

/** Renders the last item of a list that was too long to show in full. */
function renderOverflowItem(total: number, listedCount: number): unknown {
  return total > MAX_LISTED_ITEMS ? html`<li class="more">and ${formatCount(total - listedCount)} more</li>` : nothing;
}
