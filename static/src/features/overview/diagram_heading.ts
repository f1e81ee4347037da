// Renders the heading above the diagram. The diagram shows one group, such as an election or a lock, and a failover is
// a change of that group's leader.
import { html, nothing, type TemplateResult } from "lit";
import { formatTimeOfDay } from "../../format/times";
import type { Group, SummaryEntry } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { type Size, sized } from "../../ui/sized";
import { type CaptionOptions, describeGroup } from "./group_captions";
import { overviewHooks } from "./extensions";
import { describeWorkload, getActiveWorkload } from "./workload_status";
import { renderFailoverBar } from "./failover_bar";
import { renderGroupSelector } from "./group_selector";
import { getRelevantFailover } from "./relevant_failover";

/** In a narrower heading, the full failover bar does not fit next to the group selector. */
const MIN_UNCROWDED_WIDTH_PX = 1012;
/** The same limit for presentation mode, which uses larger text. */
const MIN_UNCROWDED_PRESENTATION_WIDTH_PX = 1604;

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
  const hasSelector = countSelectableGroups(view, groups) > 1;
  const minUncrowdedWidth = view.presentationMode ? MIN_UNCROWDED_PRESENTATION_WIDTH_PX : MIN_UNCROWDED_WIDTH_PX;
  const isCrowded = hasSelector && width < minUncrowdedWidth;

  // While the user reads about earlier events in the summary above, the heading omits the last failover.
  const earlierEntry = getEarlierSummaryEntry(view);
  const failover = earlierEntry ? null : getRelevantFailover(view);
  // A brief caption leaves space for the failover bar.
  const captionOptions: CaptionOptions = { brief: failover !== null, now: view.now };
  // While the demo lab runs a workload, the caption reports its progress. In a crowded heading, that caption takes the
  // place of the failover bar.
  const captionReplacesFailover = isCrowded && Boolean(getActiveWorkload(view));
  const hasShortLabel = isCrowded;
  return html`<h2>The application</h2>
    ${renderCaption(view, earlierEntry, captionOptions)}
    ${failover && !captionReplacesFailover ? renderFailoverBar(failover, hasShortLabel) : nothing}
    ${diagram && hasSelector ? renderGroupSelector(view, diagram.group ?? "", groups) : nothing}`;
}

/** If the displayed group has been removed, the selector still lists it. */
function countSelectableGroups(view: ViewState, groups: readonly Group[]): number {
  const isDisplayedGroupRemoved = Boolean(view.diagram?.group) && !getDisplayedGroup(view);
  return groups.length + (isDisplayedGroupRemoved ? 1 : 0);
}

function getDisplayedGroup({ diagram, groups }: ViewState): Group | undefined {
  return diagram?.group ? groups?.groups[diagram.group] : undefined;
}

/** Returns the entry that the user has selected in the summary of events, or null if that is the latest entry. */
function getEarlierSummaryEntry({ summary, eventChainId: selectedId }: ViewState): SummaryEntry | null {
  const latestId = summary?.order.at(-1);
  if (selectedId === null || selectedId === latestId) return null;
  return summary?.entries[selectedId] ?? null;
}

function renderCaption(
  view: ViewState,
  earlierEntry: SummaryEntry | null,
  options: CaptionOptions,
): TemplateResult | typeof nothing {
  const text = getCaptionText(view, earlierEntry, options);
  if (!text) return nothing;
  // This class emphasizes the notice "The diagram shows the current state".
  const noticeClass = earlierEntry ? "is-current" : "";
  return html`<p class="diagram-caption ${noticeClass}"><bdi>${text}</bdi></p>`;
}

/** Returns the text next to the title, or "" if there is none. */
function getCaptionText(view: ViewState, earlierEntry: SummaryEntry | null, options: CaptionOptions): string {
  // The caption is hidden while a class votes on a question, because it could reveal the answer.
  if (overviewHooks.hidesExplanations(view)) return "";
  if (earlierEntry) return `The diagram shows the current state, not ${formatTimeOfDay(earlierEntry.at)}.`;
  const workload = getActiveWorkload(view);
  if (workload) return describeWorkload(workload);
  return view.diagram ? describeGroup(view.diagram, getDisplayedGroup(view), options) : "";
}
