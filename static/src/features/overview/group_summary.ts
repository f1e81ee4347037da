// The summary lists recent events above the diagram. The diagram displays one group, such as an election: a znode whose
// children represent an application's processes, which are called nodes.
import type { Diagram, Summary, SummaryEntry, Timeline } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { hasApplicationList } from "./has_application_list";
import { overviewHooks } from "./extensions";
import { anchorSteps } from "./step_anchors";

/**
 * The backend's summary is about one main group, but the user can display any other group in the diagram. In that case,
 * this returns a copy of the view whose summary fits the displayed group.
 */
export function withGroupSummary<View extends ViewState>(view: View): View {
  const { diagram, summary, timeline } = view;
  if (!diagram?.group || !summary) return view;
  const { group: displayedGroup, followed: mainGroup } = diagram;
  if (displayedGroup === mainGroup) return view;
  // The list of all applications takes the place of the diagram, so no single group is displayed.
  if (hasApplicationList(view)) return view;
  // Another feature, such as the classroom, can supply its own summary.
  return { ...view, summary: overviewHooks.getGroupSummary(view) ?? filterSummary(summary, diagram, timeline) };
}

/** Keeps the entries that involve a node in the diagram, and those that involve only servers. */
function filterSummary(summary: Summary, diagram: Diagram, timeline: Timeline | null): Summary {
  const order = summary.order.filter((id) => {
    const entry = summary.entries[id]!;
    return involvesOnlyServers(entry) || involvesDisplayedNode(entry, diagram, timeline);
  });
  return { ...summary, order };
}

function involvesOnlyServers(entry: SummaryEntry): boolean {
  const steps = entry.marks ?? [];
  return steps.length > 0 && steps.every((step) => step.on === "server");
}

function involvesDisplayedNode(entry: SummaryEntry, diagram: Diagram, timeline: Timeline | null): boolean {
  // `anchorSteps` sets each step's `targetId` to the node or server at which it happened. Given no servers, it finds
  // only nodes.
  const steps = anchorSteps(entry, diagram, timeline, /* serverIds */ []);
  return steps.some(({ targetId }) => targetId);
}
