import { html, nothing } from "lit";
import { customElement } from "lit/decorators.js";
import type { ViewState } from "../../live/view";
import { AppComponent } from "../../ui/app_component";
import { icon } from "../../ui/icons";
import { ReconfigDialog } from "./reconfig_dialog";

export function canReconfigure(view: ViewState): boolean {
  return view.permissions.has("ensemble.reconfig") && !view.readOnly;
}

/** The button that opens the reconfiguration dialog. It renders nothing if the user cannot reconfigure. */
@customElement("zs-reconfig-button")
export class ReconfigButton extends AppComponent {
  protected override render(): unknown {
    if (!canReconfigure(this.view)) return nothing;
    const open = () => this.services.dialogs.open(new ReconfigDialog());
    return html`<button class="btn-small" ?disabled=${this.view.connection.stale} @click=${open}>
      ${icon("i-servers")}Reconfigure…
    </button>`;
  }
}
