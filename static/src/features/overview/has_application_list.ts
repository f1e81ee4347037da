import type { ViewState } from "../../live/view";

/**
 * Returns whether the overview has a list of the applications that use ZooKeeper, instead of the diagram. The list is
 * the default. The diagram is shown in the demo lab, and for the selected application in presentation mode.
 * The result does not depend on whether the list is currently on screen.
 */
export function hasApplicationList(view: ViewState): boolean {
  // `view.group` is the path of the selected application, or "" if none is selected.
  const isPresentingApplication = view.presentationMode && view.group !== "";
  return view.status !== null && !view.status.lab && !isPresentingApplication;
}

/**
 * Returns whether the page of the selected application takes the place of the overview. Only an application with tables
 * of details, such as its members, has a page.
 */
export function showsApplicationPage(view: ViewState): boolean {
  const group = view.groups?.groups[view.group];
  return view.page === "overview" && hasApplicationList(view) && group?.has_tables === true;
}
