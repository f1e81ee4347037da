import { html, nothing } from "lit";
import { customElement } from "lit/decorators.js";
import { clusterUrl } from "../api/urls";
import { Component } from "../ui/component";
import { icon } from "../ui/icons";
import { Preference } from "../ui/preference";
import "./account.css";

/** Suggests an account to an admin who has only a login link. The server then sets `data-suggest-account`. */
@customElement("zs-account-notice")
export class AccountNotice extends Component {
  private readonly dismissed = new Preference("zooscope-account-notice-dismissed");

  protected override render(): unknown {
    if (this.dismissed.value || !this.closest("[data-suggest-account]")) return nothing;
    return html`<div class="account-notice">
      <p>
        Your login link works only once.
        <a href=${clusterUrl("/users?add=admin")}>Create an admin account</a> to sign in again without a terminal.
      </p>
      <button type="button" class="icon-btn" aria-label="Dismiss this suggestion" @click=${this.dismiss}>
        ${icon("i-x")}
      </button>
    </div>`;
  }

  private readonly dismiss = (): void => {
    this.dismissed.save("true");
    this.requestUpdate();
  };
}
