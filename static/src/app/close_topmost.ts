import type { Services } from "../ui/services";
import type { Navigation } from "./navigation";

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
