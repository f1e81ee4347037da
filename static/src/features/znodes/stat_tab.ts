import { html, nothing, type TemplateResult } from "lit";
import { renderEscaped } from "../../format/names";
import { formatTimestamp } from "../../format/times";
import type { Znode } from "../../live/protocol";

/**
 * These fields are hidden for a deleted znode. Its children had to be deleted first, so the fields' last values
 * describe that cleanup and not the znode's normal state.
 */
const CHILD_FIELDS: ReadonlySet<string> = new Set(["numChildren", "cversion", "pzxid"]);

/** Later times are treated as invalid. */
const MAX_TIMESTAMP_MS = Date.UTC(9999, 0);

/** Lists the fields of a znode's Stat with their explanations. */
export function renderStatTab(znode: Znode, isDeleted: boolean): TemplateResult {
  const fields = (znode.stat_fields ?? []).filter(({ field }) => !(isDeleted && CHILD_FIELDS.has(field)));
  const rows = fields.map(
    ({ field, value, description }) =>
      html`<div>
        <dt>${field}</dt>
        <dd>${renderEscaped(formatTimeField(znode, field) ?? value)}</dd>
        ${description ? html`<dd class="znode-stat-description">${renderEscaped(description)}</dd>` : nothing}
      </div>`,
  );
  return html`<dl class="znode-stat">${rows}</dl>`;
}

/**
 * Formats ctime or mtime in the user's time zone, to replace the UTC text in `stat_fields`. Returns undefined for other
 * fields, and for unset or invalid times.
 */
function formatTimeField(znode: Znode, field: string): string | undefined {
  const timeMs = field === "ctime" || field === "mtime" ? znode.stat?.[field] : undefined;
  return timeMs && timeMs > 0 && timeMs < MAX_TIMESTAMP_MS ? formatTimestamp(timeMs, 3) : undefined;
}
