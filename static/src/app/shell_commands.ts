// The commands that act on the shell rather than on the cluster: opening a dialog, Escape, and focusing the search.
import { focusTreeSearch } from "../features/tree";
import type { ViewState } from "../live/view";
import type { Recording } from "../playback/recording";
import { BREAKPOINTS } from "../ui/breakpoints";
import type { Services } from "../ui/services";
import type { Navigation } from "./navigation";
import { isDiagramLayout } from "./shell_layout";
import { ShortcutsDialog } from "./shortcuts";

/** Reports that code which is loaded on demand, with `import()`, has failed to load. */
export function reportLoadError(error: unknown, toasts: Services["toasts"]): void {
  console.error(error);
  const hint = "Check that Zooscope is running, and reload the page.";
  toasts.add("problem", "Part of the page could not be loaded.", hint);
}

/** Opens the dialog that lists the keyboard shortcuts, saves the recording or shares the page. */
export function openDialog(
  name: "keys" | "save" | "share",
  { services, recording }: { services: Services; recording: Recording },
  getView: () => ViewState,
): void {
  const { dialogs, toasts } = services;
  const onLoadError = (error: unknown): void => reportLoadError(error, toasts);
  switch (name) {
    case "keys":
      return dialogs.open(new ShortcutsDialog());
    case "save":
      return void import("../playback/save_dialog").then(
        ({ SaveDialog }) => dialogs.open(new SaveDialog(recording, getView())),
        onLoadError,
      );
    case "share":
      return void import("./share_dialog").then(({ ShareDialog }) => dialogs.open(new ShareDialog()), onLoadError);
  }
}

interface TimeTravelExit {
  /** Whether the page shows a past time and has a live view to return to. */
  canGoLive: boolean;
  goLive: () => void;
}

/** Handles the Escape key by closing one thing: a menu, a selection, the inspector or the current mode. */
export function closeTopmost(services: Services, navigation: Navigation, { canGoLive, goLive }: TimeTravelExit): void {
  const { znodeActions, jobs, znodeSelection } = services;
  const { selection } = navigation;
  // Presentation mode ends only after the page has returned to the live view.
  if (navigation.presentationMode && !canGoLive) {
    // Presentation mode shows a selected client or server in a bar, which closes first. A znode has no such bar.
    const hasSelectionBar = selection && selection.kind !== "znode";
    if (hasSelectionBar) navigation.select(null);
    else navigation.setPresentationMode(false);
    return;
  }
  if (znodeActions.menu) znodeActions.closeMenu();
  else if (jobs.isTrayOpen) jobs.setTrayOpen(false);
  else if (znodeSelection.size > 0) znodeSelection.clear();
  else if (canGoLive) goLive();
  else if (selection || navigation.isApplicationOpen) navigation.closeInspector();
  else navigation.eventChainId = null; // Deselects the chain of events in the overview's summary.
}

/** Focuses the search field of the znode tree. If the tree is not visible, opens the znodes page first. */
export function focusSearch(view: ViewState): void {
  const { page, presentationMode } = view;
  const hasTree = page === "znodes" || isDiagramLayout(view);
  const isTreeVisible = hasTree && !presentationMode && !matchMedia(BREAKPOINTS["up-to-tablet"]).matches;
  // Focus synchronously if possible, because the next key press is meant for the field.
  if (isTreeVisible) return focusTreeSearch();
  view.dispatch({ type: "navigate", page: "znodes" });
  requestAnimationFrame(focusTreeSearch);
}
