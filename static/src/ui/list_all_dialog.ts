import { html, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { escapeInvisible } from "../format/names";
import type { ErrorInfo } from "../live/protocol";
import { Dialog } from "./dialog";
import type { DialogManager } from "./dialog_manager";
import { closeButton, note } from "./form";

/** The code of a refusal to list more than 100,000 children without consent. */
export const MANY_CHILDREN = "many-children";

const OTHER_LISTS = "Your consent also covers any other long list that this operation meets.";

/** Asks on top of any open dialog, and returns whether the user consents. */
export function askToListAll(dialogs: DialogManager, refusal: ErrorInfo, detail = OTHER_LISTS): Promise<boolean> {
  return new Promise((resolve) => dialogs.openOverlay(new ListAllDialog(refusal, detail, resolve)));
}

@customElement("zs-list-all-dialog")
class ListAllDialog extends Dialog {
  readonly kind = "list-all";
  override readonly titleId = "list-all-title";

  constructor(
    private readonly refusal: ErrorInfo,
    private readonly detail: string,
    private readonly onAnswer: (hasConsented: boolean) => void,
  ) {
    super();
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback();
    this.onAnswer(false);
  }

  protected override render(): TemplateResult {
    const confirm = (): void => {
      this.onAnswer(true);
      this.close();
    };
    return html`<h2 id=${this.titleId}>List all children?</h2>
      ${note("unknown", `${escapeInvisible(this.refusal.message)} If the servers have less free heap, raise it first.`)}
      <p>ZooKeeper sends all their names in one response, which can also delay other clients. ${this.detail}</p>
      <div class="button-row">
        ${closeButton(this.close, "Cancel")}
        <button type="button" class="btn-danger" @click=${confirm}>List children</button>
      </div>`;
  }
}
