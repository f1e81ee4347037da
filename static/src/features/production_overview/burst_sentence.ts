// Describes a burst, which is a series of changes of the same kind to one znode or subtree.
import { html, nothing, type TemplateResult } from "lit";
import { pluralize } from "../../format/numbers";
import { formatDuration } from "../../format/times";
import { renderTruncatedName } from "../../format/render_truncated";
import type { Burst } from "../../live/protocol";
import type { AppComponent } from "../../ui/app_component";

type Navigation = AppComponent["services"]["navigation"];

const MIN_DISPLAYED_DURATION_MS = 1_000;
/**
 * Widens the time range of a link to the History tab. The history uses the servers' timestamps, which differ slightly
 * from the times at which Zooscope received the changes.
 */
const HISTORY_MARGIN_MS = 5_000;

const BURST_VERBS: Record<Burst["kind"], string> = {
  created: "created",
  data: "changed",
  deleted: "deleted",
  acl: "changed",
};

export function renderBurstSentence(burst: Burst, navigation: Navigation): TemplateResult {
  // If a burst is `incomplete`, its count is only a lower bound.
  const isSingleChange = burst.count === 1 && !burst.incomplete;
  return isSingleChange ? renderSingleChange(burst, navigation) : renderSeveralChanges(burst, navigation);
}

/** Renders a sentence such as "/config was changed.", followed by a link to the change. */
function renderSingleChange(burst: Burst, navigation: Navigation): TemplateResult {
  const { kind } = burst;
  const pathLink = renderPathLink(burst.path, navigation);
  const subject = kind === "acl" ? html`The ACL of ${pathLink}` : pathLink;
  const historyLink = renderHistoryLink(kind === "data" ? "Diff" : "History", burst, navigation);
  return html`${subject} was ${BURST_VERBS[kind]}. ${historyLink}`;
}

/** Renders a sentence such as "3 writes to /config." or "12 znodes created under /tasks by worker-1 in 3 s." */
function renderSeveralChanges(burst: Burst, navigation: Navigation): TemplateResult {
  const { kind, path, start, end } = burst;
  const amount = renderHistoryLink(`${burst.incomplete ? "At least " : ""}${formatAmount(burst)}`, burst, navigation);
  // "3 writes" and "3 ACL changes" need no verb.
  const verb = kind === "created" || kind === "deleted" ? BURST_VERBS[kind] : "";
  const owner = burst.owner_name ? html` by <b>${renderTruncatedName(burst.owner_name)}</b>` : nothing;
  const duration = end - start >= MIN_DISPLAYED_DURATION_MS ? ` in ${formatDuration(end - start)}` : "";
  return html`${amount} ${verb} ${choosePreposition(burst)} ${renderPathLink(path, navigation)}${owner}${duration}.`;
}

function formatAmount({ kind, count, ephemeral }: Burst): string {
  if (kind === "data") return pluralize(count, "write");
  if (kind === "acl") return pluralize(count, "ACL change");
  return pluralize(count, ephemeral ? "ephemeral znode" : "znode");
}

function choosePreposition({ kind, recursive }: Burst): string {
  if (recursive) return "under";
  return kind === "data" ? "to" : "at";
}

function renderPathLink(path: string, navigation: Navigation): TemplateResult {
  const showZnode = () => navigation.showZnode(path);
  return html`<button class="event-path" @click=${showZnode}>${renderTruncatedName(path)}</button>`;
}

function renderHistoryLink(label: string, { path, start, end }: Burst, navigation: Navigation): TemplateResult {
  const range = { from: start - HISTORY_MARGIN_MS, to: end + HISTORY_MARGIN_MS };
  return html`<button class="overview-action" @click=${() => navigation.showChanges(path, range)}>${label}</button>`;
}
