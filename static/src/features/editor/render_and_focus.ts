import type { ReactiveControllerHost } from "lit";
import type { EditBuffer } from "./edit_buffer";

/** Renders the dialog and then focuses the code editor, which may be hidden until that render. */
export async function renderAndFocus(host: ReactiveControllerHost, buffer: EditBuffer): Promise<void> {
  host.requestUpdate();
  await host.updateComplete;
  buffer.codeEditor?.focus();
}
