import type { ViewState } from "../live/view";
import type { Recording } from "../playback/recording";
import type { Services } from "../ui/services";
import { reportLoadError } from "./report_load_error";
import { ShortcutsDialog } from "./shortcuts_dialog";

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
