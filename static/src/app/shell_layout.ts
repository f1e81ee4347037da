// Decides which panels surround the current page: the inspector, the znode tree, the banner and the time bar.
import { isOnDemand } from "../live/on_demand";
import { hasApplicationList, overviewHooks, showsApplicationPage } from "../live/overview";
import type { PageName, ViewState } from "../live/view";

/**
 * A layout has the name of its page, except that the overview page has four:
 * - "overview": the diagram.
 * - "production": the list of the applications that use the ensemble.
 * - "application": one of those applications.
 * - "scenario": a step of one of the lab's scenarios.
 */
type Layout = PageName | "production" | "application" | "scenario";

export function getLayout(view: ViewState): Layout {
  if (overviewHooks.showsScenario(view)) return "scenario";
  if (showsApplicationPage(view)) return "application";
  return view.page === "overview" && hasApplicationList(view) ? "production" : view.page;
}

export function isDiagramLayout(view: ViewState): boolean {
  return getLayout(view) === "overview";
}

export function isApplicationListLayout(view: ViewState): boolean {
  return getLayout(view) === "production";
}

function isForProjector(view: ViewState): boolean {
  return view.presentationMode || ["classroom", "scenario"].includes(getLayout(view));
}

/** The inspector opens for a selected item, or for an application that was opened from the list. */
export function showsInspector(view: ViewState): boolean {
  if (isForProjector(view)) return false;
  return view.selection !== null || (isApplicationListLayout(view) && view.group !== "");
}

export function showsTree(view: ViewState): boolean {
  // Other pages only hide the tree, which would keep the ensemble busy with reads that nobody sees.
  if (isOnDemand(view) && view.page !== "znodes") return false;
  return !isForProjector(view) && !isApplicationListLayout(view);
}

/**
 * The time bar holds the controls for time travel, so it needs a recorded history. It is always shown during playback.
 * In the live view, it is hidden on the screens that are meant for a projector.
 */
export function showsTimeBar(view: ViewState): boolean {
  return view.recording !== null && (view.playback !== null || !isForProjector(view));
}
