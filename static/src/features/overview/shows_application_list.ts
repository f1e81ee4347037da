import type { ViewState } from "../../live/view";

/**
 * Returns whether the overview shows the list of applications instead of the diagram. The diagram is shown in the lab,
 * and in presentation mode once an application is selected.
 */
export function showsApplicationList(view: ViewState): boolean {
  // `view.group` is the path of the selected application, or "" if none is selected.
  return view.status !== null && !view.status.lab && !(view.presentationMode && view.group !== "");
}

/** Returns whether an application with tables is open. Its page then takes the place of the overview. */
export function showsApplicationPage(view: ViewState): boolean {
  const group = view.groups?.groups[view.group];
  return view.page === "overview" && showsApplicationList(view) && group?.has_tables === true;
}
