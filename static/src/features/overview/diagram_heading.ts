// Renders the heading above the diagram. The diagram shows one group, such as an election or a lock, and a failover is
// a change of that group's leader. The summary above the heading has one entry for each chain of related events, and
// the user can select an earlier entry.

import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible, truncateName } from "../../format/names";
import { formatDuration, formatTimeOfDay } from "../../format/times";
import type { Failover, Group, SummaryEntry } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { type Size, sized } from "../../ui/sized";
import { describeGroup } from "./captions";
import { overviewHooks } from "./extensions";
import { formatGroupKind } from "./labels";
import { getSelectedEntry } from "./summary_entries";
import { describeWorkload, getActiveWorkload } from "./workload_bar";

const RECENT_FAILOVER_MS = 60_000;
/** In a narrower heading, the full failover bar does not fit next to the group selector. */
const WIDE_HEADING_PX = 1012;
/** Presentation mode uses larger text. */
const WIDE_PRESENTATION_HEADING_PX = 1604;
const MAX_OPTION_PATH_LENGTH = 17;

type MeasuredFailover = Failover & { detection_ms: number; election_ms: number };

// A summary entry also covers a failover that happened this long before its start or after its end.
const ENTRY_START_TOLERANCE_MS = 1;
const ENTRY_END_TOLERANCE_MS = 1_000;

const MIN_ELECTION_WIDTH_PX = 2;
/** The combined width of the bar's two parts. Its SVG element is 2 px wider, so that nothing is clipped. */
const FAILOVER_BAR_WIDTH_PX = 96;
const MAX_REMOVED_PATH_LENGTH = 60;

/** Renders the title of the diagram with a caption, the timing of the last failover, and the group selector. */
export function renderDiagramHeading(view: ViewState, initialSize: Size): TemplateResult {
  // `sized` renders the content again whenever the heading is resized. It needs no state here.
  const createEmptyState = () => ({});
  const content = sized(initialSize, createEmptyState, ({ width }) => renderContent(view, width));
  return html`<header class="diagram-header">${content}</header>`;
}

function renderContent(view: ViewState, width: number): TemplateResult {
  const { diagram } = view;
  const groups = Object.values(view.groups?.groups ?? {});
  const isGroupRemoved = Boolean(diagram?.group) && !getDisplayedGroup(view);
  // If the displayed group has been removed, the selector still lists it.
  const optionCount = groups.length + (isGroupRemoved ? 1 : 0);
  const hasSelector = optionCount > 1;
  const minUncrowdedWidth = view.presentationMode ? WIDE_PRESENTATION_HEADING_PX : WIDE_HEADING_PX;
  const isCrowded = hasSelector && width < minUncrowdedWidth;
  const earlierEntry = getEarlierEntry(view);
  const failover = earlierEntry ? null : getRelevantFailover(view);
  const caption = getCaption(view, earlierEntry, { brief: failover !== null });
  // While the demo lab runs a workload, the caption reports its progress. In a crowded heading, that caption takes the
  // place of the failover bar.
  const showsFailover = failover !== null && !(isCrowded && getActiveWorkload(view));
  // The class "is-current" emphasizes the notice that the diagram shows the current state, not the earlier entry.
  return html`<h2>The application</h2>
    ${
      caption ? html`<p class="diagram-caption ${earlierEntry ? "is-current" : ""}"><bdi>${caption}</bdi></p>` : nothing
    }
    ${showsFailover ? renderFailoverBar(failover, isCrowded) : nothing}
    ${diagram && hasSelector ? renderGroupSelector(view, diagram.group ?? "", groups) : nothing}`;
}

function getDisplayedGroup({ diagram, groups }: ViewState): Group | undefined {
  return diagram?.group ? groups?.groups[diagram.group] : undefined;
}

/** Returns the selected summary entry, unless it is the latest. */
function getEarlierEntry({ summary, eventChainId }: ViewState): SummaryEntry | null {
  if (eventChainId === null || eventChainId === summary?.order.at(-1)) return null;
  return summary?.entries[eventChainId] ?? null;
}

/** Returns the text next to the title, or "" if there is none. A `brief` caption leaves space for the failover bar. */
function getCaption(view: ViewState, earlierEntry: SummaryEntry | null, { brief }: { brief: boolean }): string {
  // The caption is hidden while a class votes on a question, because it could reveal the answer.
  if (overviewHooks.hidesExplanations(view)) return "";
  if (earlierEntry) return `The diagram shows the current state, not ${formatTimeOfDay(earlierEntry.at)}.`;
  const workload = getActiveWorkload(view);
  if (workload) return describeWorkload(workload);
  return view.diagram ? describeGroup(view.diagram, getDisplayedGroup(view), brief, view.now) : "";
}

/** Returns the last failover if it is recent, or if the selected summary entry describes it. */
function getRelevantFailover(view: ViewState): MeasuredFailover | null {
  const failover = view.diagram?.failover;
  if (!failover || !isMeasured(failover)) return null;
  const entry = getSelectedEntry(view.summary, view.eventChainId);
  const isInSummary =
    entry &&
    failover.at >= entry.at - ENTRY_START_TOLERANCE_MS &&
    failover.at <= (entry.end ?? entry.at) + ENTRY_END_TOLERANCE_MS;
  return isInSummary || view.now - failover.at < RECENT_FAILOVER_MS ? failover : null;
}

function isMeasured(failover: Failover): failover is MeasuredFailover {
  return failover.detection_ms !== undefined && failover.election_ms !== undefined;
}

/** Returns why the previous leader was lost, or "" if that is unknown. */
function formatCause({ cause }: Failover): string {
  // "ended" means that a user expired the session. The other causes read as verbs, such as "killed" or "paused".
  if (cause === "ended") return "session expired";
  return cause ? `leader ${cause}` : "";
}

/** Renders a bar that compares the time to detect the failure with the time to elect a successor. */
function renderFailoverBar(failover: MeasuredFailover, isCrowded: boolean): TemplateResult {
  const totalMs = Math.max(1, failover.detection_ms + failover.election_ms);
  // An election takes milliseconds, so its part of the bar needs a minimum width to be visible.
  const electionWidth = Math.max(MIN_ELECTION_WIDTH_PX, (failover.election_ms / totalMs) * FAILOVER_BAR_WIDTH_PX);
  const detection = formatDuration(failover.detection_ms);
  const election = formatDuration(failover.election_ms);
  const cause = formatCause(failover);
  const title = `Last failover, ${formatTimeOfDay(failover.at)}`;
  const label = isCrowded ? cause || "failover" : [title, cause].filter(Boolean).join(", ");
  const description =
    `${title}: ${cause || "leader lost"}. It took ${formatDuration(totalMs)}: ` +
    `${detection} until its znode was deleted, ${election} to elect a new leader`;
  // If the leader stopped cleanly or a user expired its session, there was no failure to detect.
  const wasReleased = failover.cause === "stopped" || failover.cause === "ended";
  return html`<p class="failover" data-tooltip=${description}>
    <span class="visually-hidden">${description}</span>
    <span class="failover-name" aria-hidden="true">${label}</span>
    <span aria-hidden="true"><b>${detection}</b> ${wasReleased ? "to release" : "to detect"}</span>
    <svg width="98" height="10" viewBox="0 0 98 10" aria-hidden="true">
      <rect class="detection-time" x="0.5" y="0.5" width=${FAILOVER_BAR_WIDTH_PX - electionWidth} height="9"></rect>
      <rect
        class="election-time"
        x=${FAILOVER_BAR_WIDTH_PX + 1 - electionWidth}
        y="0.5"
        width=${electionWidth}
        height="9"
      ></rect>
    </svg>
    <span aria-hidden="true"><b>${election}</b> to elect</span>
  </p>`;
}

function renderGroupSelector(view: ViewState, selectedPath: string, groups: readonly Group[]): TemplateResult {
  const paths = groups.map(({ path }) => path);
  const handleChange = (event: Event): void =>
    view.dispatch({ type: "open-group", path: (event.target as HTMLSelectElement).value });
  const removedLabel = `${escapeInvisible(selectedPath).slice(0, MAX_REMOVED_PATH_LENGTH)} (removed)`;
  const renderOption = (group: Group): TemplateResult => {
    const { path } = group;
    // The path comes first, because the closed menu may cut off the end.
    const label = `${truncateName(path, MAX_OPTION_PATH_LENGTH, paths)} (${formatGroupKind(group)})`;
    // The browser draws the open menu, so only a native tooltip works here.
    const title = escapeInvisible(path);
    return html`<option value=${path} title=${title} .selected=${path === selectedPath}>${label}</option>`;
  };
  const removedOption = html`<option value=${selectedPath} .selected=${true}>${removedLabel}</option>`;
  return html`<label class="diagram-group-select">
    <span class="visually-hidden">Group shown in the diagram</span>
    <select @change=${handleChange}>
      ${paths.includes(selectedPath) ? nothing : removedOption} ${groups.map(renderOption)}
    </select>
  </label>`;
}
