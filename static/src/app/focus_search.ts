import { hasApplicationList } from "../features/overview";
import { focusTreeSearch } from "../features/tree";
import type { ViewState } from "../live/view";
import { BREAKPOINTS } from "../ui/breakpoints";

/** Focuses the search field of the znode tree. If the tree is not visible, opens the znodes page first. */
export function focusSearch(view: ViewState): void {
  const { page, presentationMode } = view;
  const hasTree = page === "znodes" || (page === "overview" && !hasApplicationList(view));
  const isTreeVisible = hasTree && !presentationMode && !matchMedia(BREAKPOINTS["up-to-tablet"]).matches;
  // Focus synchronously if possible, because the next key press is meant for the field.
  if (isTreeVisible) return focusTreeSearch();
  view.dispatch({ type: "navigate", page: "znodes" });
  requestAnimationFrame(focusTreeSearch);
}
