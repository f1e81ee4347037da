// The editor for znode data. Load this module with a dynamic import, to keep CodeMirror out of the main bundle.
import type { Services } from "../../ui/services";
import { EditorDialog } from "./editor_dialog";

export { renderSideBySideDiff } from "./side_by_side";

/** Opens the editor. To revert the znode, pass an earlier value as `earlierData`. */
export function openEditor(services: Services, path: string, earlierData?: Uint8Array): void {
  services.dialogs.openOverlay(new EditorDialog(services, path, earlierData));
}
