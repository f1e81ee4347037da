// One row in the table of znode changes.
import { html, nothing, type TemplateResult } from "lit";
import { formatZxid } from "../../format/numbers";
import { formatDuration, formatPointInTime, formatTimeOfDay } from "../../format/times";
import { renderTruncatedName } from "../../format/truncated_names";
import type { Change } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { timeTravelLink } from "../../playback/point_in_time";
import { describeChange } from "./describe_change";

const MILLISECOND_DIGITS = 3;

/** Recent changes have positive IDs, and those loaded from the recorded history have negative ones. */
function isRecent(change: Change): boolean {
  return change.id > 0;
}

/** A change that was not observed, but inferred from a znode's modification time, always has the ID 0. */
function isInferred(change: Change): boolean {
  return change.id === 0;
}

/** Returns a row's unique key. Inferred changes share an ID, but there is at most one per path. */
export function getRowKey(change: Change): number | string {
  return isInferred(change) ? change.path : change.id;
}

/** A long path is truncated so that it remains distinguishable from the other `visiblePaths`. */
export function renderChangeRow(
  view: ViewState,
  change: Change,
  visiblePaths: readonly string[],
  rowIndex: number,
): TemplateResult {
  const isReadFromLogFiles = Boolean(view.status?.data_directory);
  const { symbol, action, details } = describeChange(change, isReadFromLogFiles);
  const time = isRecent(change)
    ? formatTimeOfDay(change.at, MILLISECOND_DIGITS)
    : formatPointInTime(change.at, view.now);
  const select = () => view.dispatch({ type: "select", selection: { kind: "znode", path: change.path } });
  // A "gap" row stands for a period in which changes were not observed, so it has no znode to select.
  const pathButton =
    change.path && change.kind !== "gap"
      ? html`<button @click=${select}>${renderTruncatedName(change.path, visiblePaths)}</button>`
      : nothing;
  // prettier-ignore
  return html`<tr class="is-${change.kind}" aria-rowindex=${rowIndex}>
      <td class="log-time">${timeTravelLink(view, change.at, time, { exact: true })}</td>
      <td class="log-delta">${change.delta === undefined ? "" : `+${formatDuration(change.delta)}`}</td>
      ${renderZxidCell(change)}
      <td>
        <div class="log-description">
          <b aria-hidden="true">${symbol}</b> ${pathButton} <span>${action}</span>
          ${details ? html`<i>${details}</i>` : nothing}
        </div>
      </td>
    </tr>`;
}

/** Renders a change's zxid. If `certain` is false, the zxid is only an upper bound. */
function renderZxidCell({ zxid, certain = true }: Change): TemplateResult {
  if (!zxid) return html`<td class="log-zxid"></td>`;
  return html`<td class="log-zxid" data-tooltip=${certain ? zxid : `${zxid}, at most`}>
    ${certain ? "" : "≤ "}${formatZxid(zxid)}
  </td>`;
}
