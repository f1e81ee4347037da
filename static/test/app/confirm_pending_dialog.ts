import type { App } from "../../src/app/app";
import type { ConfirmDialog } from "../../src/app/confirm_dialog";
import { provideServices } from "../../src/app/services";
import type { Services } from "../../src/ui/services";

/** Renders the pending confirmation dialog, and confirms it. */
export async function confirmPendingDialog(app: App, services: Services): Promise<void> {
  const root = document.body.appendChild(document.createElement("div"));
  provideServices(root, services)(app.view());
  const dialog = root.appendChild(services.dialogs.current as ConfirmDialog);
  await dialog.updateComplete;
  root.querySelector("form")!.dispatchEvent(new Event("submit", { cancelable: true }));
  root.remove();
}
