import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { Dialog } from "../ui/dialog";
import { messageDialog } from "../ui/form";
import { getShortcutSections, type ShortcutSection } from "./shortcuts";

/** Lists the keyboard shortcuts that are available to the user. */
@customElement("zs-shortcuts-dialog")
export class ShortcutsDialog extends Dialog {
  readonly kind = "keys";

  protected override render(): TemplateResult {
    // The first section has the global shortcuts, and fills the left column. The other sections share the right column.
    const [global, ...contextual] = getShortcutSections(this.view).map(renderSection);
    const columns = html`<div class="shortcut-columns">
      <section>${global}</section>
      ${contextual.length ? html`<section>${contextual}</section>` : nothing}
    </div>`;
    return messageDialog("Keyboard shortcuts", columns, this.close);
  }
}

function renderSection({ title, shortcuts }: ShortcutSection): TemplateResult {
  const rows = shortcuts.map(
    ({ keys, description }) =>
      html`<dt>${keys.map((key) => html`<kbd>${key}</kbd>`)}</dt>
        <dd>${description}</dd>`,
  );
  return html`${title ? html`<h3 class="shortcut-heading">${title}</h3>` : nothing}
    <dl class="shortcut-list">${rows}</dl>`;
}
