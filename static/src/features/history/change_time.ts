import { html, nothing, type TemplateResult } from "lit";
import type { RecordedChange } from "../../api/endpoints";
import { formatZxid } from "../../format/numbers";
import { formatTimestamp } from "../../format/times";
import type { ViewState } from "../../live/view";
import { formatChangeTime, timeTravelLink } from "../../playback/point_in_time";

/** Renders the time of a change as a link that shows the page as it was at that time. */
export function renderChangeTime(view: ViewState, change: RecordedChange): TemplateResult {
  const tooltip = `${formatTimestamp(change.at)}, zxid ${formatZxid(change.zxid)}`;
  const link = timeTravelLink(view, change.at, formatChangeTime(change, view.serverNow), {
    exact: true,
    tooltip: `Time travel to ${tooltip}`,
  });
  // If `certain` is false, the zxid is only an upper bound, so it is omitted.
  const zxid = showsZxids(view) && change.certain ? `zxid ${formatZxid(change.zxid)}, ` : nothing;
  return html`<time datetime=${new Date(change.at).toISOString()} data-tooltip=${tooltip}>${zxid}${link}</time>`;
}

/** Renders "OLDEST to NEWEST", or one time if both look the same. */
export function renderChangeTimeRange(view: ViewState, oldest: RecordedChange, newest: RecordedChange): TemplateResult {
  const { serverNow } = view;
  const looksSame = !showsZxids(view) && formatChangeTime(oldest, serverNow) === formatChangeTime(newest, serverNow);
  return html`${looksSame ? nothing : html`${renderChangeTime(view, oldest)} to `}${renderChangeTime(view, newest)}`;
}

/**
 * Times include their zxid if Zooscope shows a ZooKeeper data directory instead of a live cluster, because the command
 * `zooscope datadir recover` takes a zxid as its argument.
 */
function showsZxids(view: ViewState): boolean {
  return Boolean(view.status?.data_directory);
}
