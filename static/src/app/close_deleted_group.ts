import { hasApplicationList } from "../features/overview";
import type { ViewState } from "../live/view";
import type { Services } from "../ui/services";
import { DEFAULT_GROUP, type Navigation } from "./navigation";

/**
 * Closes the open group if it has been deleted, and notifies the user. A group is a znode whose children represent an
 * application's processes.
 */
export function closeDeletedGroup(navigation: Navigation, toasts: Services["toasts"], getView: () => ViewState): void {
  const { path, isDeleted } = navigation.group;
  if (!isDeleted) return;
  navigation.switchGroup(DEFAULT_GROUP);
  // The overview now shows either the list of applications or the default group, which the UI calls the main group.
  const hint = hasApplicationList(getView()) ? "" : "Showing the main group instead.";
  toasts.add("done", `${path} no longer exists.`, hint);
}
