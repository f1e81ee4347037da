// Names and health of applications, such as Kafka. A group's `kind` is a category such as "election", or "" if no
// pattern was recognized.
import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import { nameOf } from "../../format/paths";
import { formatTimeOfDay } from "../../format/times";
import { renderTruncatedSentence } from "../../format/truncated_names";
import { getLeaderQualifier } from "../../live/nodes";
import type { Group, Member } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import "./application.css";

const MAX_READABLE_NAME_LENGTH = 24;
/** A sequence number has ten digits, but a negative one can have as few as nine. */
const SEQUENCE_SUFFIX = /\d{9}$/;

export type ApplicationState = NonNullable<Group["state"]>;

interface HasState {
  state?: ApplicationState | "healthy";
}

export function getApplicationState(group: HasState): ApplicationState {
  // "healthy" is the state of a table's row without a problem.
  return group.state === "healthy" ? "detected" : (group.state ?? "unknown");
}

export function canHaveLeader({ kind, leader }: Group): boolean {
  return Boolean(leader) || kind === "election" || kind === "lock";
}

export type LeaderNoun = "leader" | "holder";

/** The protocol calls the holder of a lock its leader, but the UI does not. */
export function getLeaderNoun({ kind }: Group): LeaderNoun {
  return kind === "lock" ? "holder" : "leader";
}

export function needsAttention(group: Group): boolean {
  return group.state === "warning" || group.state === "critical";
}

/** Returns whether the applications' states are current. Without a connection or a quorum, they may be outdated. */
export function areStatesCurrent({ connection }: ViewState): boolean {
  return ["LIVE", "READ-ONLY", "CATCHING UP", "ON DEMAND", "DATA DIRECTORY"].includes(connection.state);
}

/** Returns the display name. A group with an unrecognized layout is named after its path. */
export function getApplicationName(group: Group): string {
  return group.kind ? group.name || nameOf(group.path) || group.layout : group.path;
}

/** Names the group's layout. `is_layout_certain` is false if the znodes would also fit another layout. */
export function formatLayout(group: Group): string {
  if (!group.kind) return "unrecognized layout";
  return `${group.is_layout_certain === false ? "possibly " : ""}${escapeInvisible(group.layout)}`;
}

/**
 * Returns a member's display name: its label, or else a short sequential znode name, or else its session ID.
 *
 * The result must match the name that the backend uses in `Group.message`. See `Member` in zkbridge/protocol/groups.py.
 */
export function getMemberName({ path, label, session }: Member): string {
  if (label) return label;
  const znodeName = nameOf(path);
  const isReadable = znodeName.length <= MAX_READABLE_NAME_LENGTH && SEQUENCE_SUFFIX.test(znodeName);
  return isReadable || !session ? znodeName : `session ${session}`;
}

/** Returns a sentence such as "9 applications, 2 need attention." */
export function formatApplicationSummary(view: ViewState, groups: readonly Group[]): string {
  const recognized = groups.filter(({ kind }) => kind);
  const isTruncated = Boolean(view.groups?.omitted_count);
  const count = `${isTruncated ? "The first " : ""}${pluralize(recognized.length, "application")}`;
  if (!areStatesCurrent(view)) return `${count}, as of ${formatTimeOfDay(view.connection.since)}.`;
  const unhealthyCount = recognized.filter(needsAttention).length;
  if (unhealthyCount > 0) return `${count}, ${unhealthyCount} ${unhealthyCount === 1 ? "needs" : "need"} attention.`;
  return `${count}.`;
}

const STATE_ICONS: Record<ApplicationState, { symbolId: string; label: string }> = {
  warning: { symbolId: "s-warn", label: "Warning" },
  critical: { symbolId: "s-bad", label: "Critical" },
  changing: { symbolId: "s-changing", label: "Changing" },
  detected: { symbolId: "s-detected", label: "Detected" },
  unknown: { symbolId: "s-unknown", label: "Unknown" },
};

/** Renders the state as an icon. The state is shown as unknown while there is no connection or no quorum. */
export function renderStateIcon(view: ViewState, group: HasState): TemplateResult {
  const state = areStatesCurrent(view) ? getApplicationState(group) : "unknown";
  const { symbolId, label } = STATE_ICONS[state];
  return html`<svg class="state-icon" data-state=${state} role="img" aria-label=${label} data-tooltip=${label}>
    <use href="#${symbolId}"></use>
  </svg>`;
}

/** Renders the state as an icon and a label. */
export function renderState(view: ViewState, group: Group): TemplateResult {
  const state = areStatesCurrent(view) ? getApplicationState(group) : "unknown";
  const label = group.is_unconfirmed ? "Unconfirmed" : STATE_ICONS[state].label;
  return html`<span class="application-state" data-state=${state}>
    <span aria-hidden="true">${renderStateIcon(view, group)}</span>${label}
  </span>`;
}

/** The backend lists at most this many problems of an application. */
const MAX_LISTED_PROBLEMS = 20;

/** Returns the most severe problem, and counts the others. */
function summarizeProblems({ problems: [first, ...others] = [] }: Group): string {
  if (!first || !others.length) return first?.message ?? "";
  const atLeast = others.length + 1 >= MAX_LISTED_PROBLEMS ? "at least " : "";
  return `${first.message.replace(/\.$/, "")}; and ${atLeast}${pluralize(others.length, "more problem")}.`;
}

/** The backend's messages are in the present tense, but ZooKeeper cannot confirm them without a quorum. */
function getStalePrefix(view: ViewState): string {
  return getLeaderQualifier(view) ? "Last known: " : "";
}

/** Removes "2 members." from the status, for a place that shows the number anyway. */
export function omitMemberCount(group: Group): Group {
  return { ...group, description: (group.description ?? "").replace(/^[\d,]+ members?\.\s*/, "") };
}

/** Renders only the problems if the application is degraded, and the whole status message otherwise. */
export function renderProblemsOrStatus(view: ViewState, group: Group): TemplateResult {
  if (group.state !== "warning" || !group.problems?.length) return renderStatusMessage(view, omitMemberCount(group));
  return html`${getStalePrefix(view)}<b>${renderTruncatedSentence(summarizeProblems(group))}</b>`;
}

/** Renders the backend's description of the application, with the leader and the problems in bold. */
export function renderStatusMessage(view: ViewState, group: Group): TemplateResult {
  const problems = summarizeProblems(group);
  const description = renderTruncatedSentence(group.description ?? "");
  // `message_subject` is the leader's name, which begins the sentence: "pg3" is followed by "is the primary."
  const summaryHtml = group.message_subject
    ? html`<b>${renderTruncatedSentence(group.message_subject)}</b> ${description}`
    : description;
  const problemsHtml = problems ? renderTruncatedSentence(problems) : nothing;
  const prefix = group.description || group.message_subject || problems ? getStalePrefix(view) : "";
  if (group.state === "critical") return html`${prefix}<b class="is-critical">${summaryHtml} ${problemsHtml}</b>`;
  return html`${prefix}${summaryHtml} ${problems ? html`<b>${problemsHtml}</b>` : nothing}`;
}
