// Narrows the summary of recent events to one group, such as an election. A group is a znode whose children represent
// an application's processes, which are called nodes.
import type { Diagram, Summary, Timeline } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { showsApplicationList } from "./shows_application_list";
import { overviewHooks } from "./extensions";
import { anchorSteps } from "./step_anchors";

/** Narrows the view's summary to the group in the diagram. The summary of the main group is left as it is. */
export function withGroupSummary<View extends ViewState>(view: View): View {
  const { diagram, summary, timeline } = view;
  if (!diagram?.group || !summary) return view;
  const { group: displayedGroup, followed: mainGroup } = diagram;
  if (displayedGroup === mainGroup || showsApplicationList(view)) return view;
  // Another feature, such as the classroom, can supply its own summary.
  return { ...view, summary: overviewHooks.getGroupSummary(view) ?? filterSummary(summary, diagram, timeline) };
}

/** Keeps the entries that involve a node in the diagram, and those that involve only servers. */
function filterSummary(summary: Summary, diagram: Diagram, timeline: Timeline | null): Summary {
  const order = summary.order.filter((id) => {
    const entry = summary.entries[id]!;
    const steps = entry.marks ?? [];
    const involvesOnlyServers = steps.length > 0 && steps.every((step) => step.on === "server");
    if (involvesOnlyServers) return true;
    // `anchorSteps` locates each step in the diagram. Without server IDs, only a step at a node gets a `targetId`.
    return anchorSteps(entry, diagram, timeline, /* serverIds */ []).some(({ targetId }) => targetId);
  });
  return { ...summary, order };
}
