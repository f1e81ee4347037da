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
const WIDE_HEADING_PX = 1012;
/** The same limit for presentation mode, which uses larger text. */
const WIDE_PRESENTATION_HEADING_PX = 1604;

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
  const minUncrowdedWidth = view.presentationMode ? WIDE_PRESENTATION_HEADING_PX : WIDE_HEADING_PX;
  const isCrowded = hasSelector && width < minUncrowdedWidth;

  const earlierEntry = getEarlierEntry(view);
  const failover = earlierEntry ? null : getRelevantFailover(view);
  // A brief caption leaves space for the failover bar.
  const caption = getCaption(view, earlierEntry, { brief: failover !== null, now: view.now });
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

/** If the displayed group has been removed, the selector still lists it. */
function countSelectableGroups(view: ViewState, groups: readonly Group[]): number {
  const isDisplayedGroupRemoved = Boolean(view.diagram?.group) && !getDisplayedGroup(view);
  return groups.length + (isDisplayedGroupRemoved ? 1 : 0);
}

function getDisplayedGroup({ diagram, groups }: ViewState): Group | undefined {
  return diagram?.group ? groups?.groups[diagram.group] : undefined;
}

/**
 * The summary above the heading has one entry for each chain of related events. Returns the entry that the user has
 * selected (`eventChainId`), unless it is the latest.
 */
function getEarlierEntry({ summary, eventChainId }: ViewState): SummaryEntry | null {
  if (eventChainId === null || eventChainId === summary?.order.at(-1)) return null;
  return summary?.entries[eventChainId] ?? null;
}

/** Returns the text next to the title, or "" if there is none. */
function getCaption(view: ViewState, earlierEntry: SummaryEntry | null, options: CaptionOptions): string {
  // The caption is hidden while a class votes on a question, because it could reveal the answer.
  if (overviewHooks.hidesExplanations(view)) return "";
  if (earlierEntry) return `The diagram shows the current state, not ${formatTimeOfDay(earlierEntry.at)}.`;
  const workload = getActiveWorkload(view);
  if (workload) return describeWorkload(workload);
  return view.diagram ? describeGroup(view.diagram, getDisplayedGroup(view), options) : "";
}
