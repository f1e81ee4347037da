import { html, nothing, type TemplateResult } from "lit";
import { customElement, query } from "lit/decorators.js";
import { repeat } from "lit/directives/repeat.js";
import { escapeInvisible } from "../format/names";
import { AppComponent } from "./app_component";
import type { DialogContent } from "./dialog_manager";
import { icon } from "./icons";
import { toastList } from "./toasts";
import "./dialog.css";

/**
 * Wraps each open dialog, which is a component, in a native modal `<dialog>` element.
 *
 * Regular dialogs replace each other, so they share one permanent element. An overlay, such as the data editor, is a
 * dialog that is stacked on top of the open ones, so each overlay gets an element of its own.
 *
 * This component also displays the toasts. They move inside the topmost dialog, because a modal dialog makes
 * everything outside of it inert.
 */
@customElement("zs-dialog-host")
export class DialogHost extends AppComponent {
  @query("dialog") private regularElement!: HTMLDialogElement;
  /** The dialog that each open element shows. This lags behind `services.dialogs` until `showTopmost` has run. */
  private readonly dialogsByElement = new Map<HTMLDialogElement, DialogContent>();

  constructor() {
    super();
    this.observe(() => this.services.dialogs);
    this.observe(() => this.services.toasts);
  }

  /** Closes the elements of closed overlays before rendering removes them, so that the browser restores the focus. */
  protected override willUpdate(): void {
    const { overlays } = this.services.dialogs;
    for (const [element, dialog] of this.dialogsByElement)
      if (element !== this.regularElement && !overlays.includes(dialog)) this.closeElement(element);
  }

  protected override render(): TemplateResult {
    const { current, overlays, topmost } = this.services.dialogs;
    const overlayElements = repeat(
      overlays,
      (overlay) => overlay,
      (overlay) => this.renderElement(overlay),
    );
    return html`<div class="toasts" role="status">${topmost ? nothing : toastList(this.services.toasts)}</div>
      ${this.renderElement(current)} ${overlayElements}`;
  }

  protected override updated(): void {
    void this.showTopmost();
  }

  private renderElement(dialog: DialogContent | null): TemplateResult {
    const { topmost, isConfirmingClose, dismissClosePrompt } = this.services.dialogs;
    const isTopmost = dialog !== null && dialog === topmost;
    return html`<dialog
      class="dialog"
      data-kind=${dialog?.kind ?? nothing}
      aria-labelledby=${dialog?.titleId ?? nothing}
      tabindex="-1"
      @keydown=${this.handleKeyDown}
      @cancel=${this.handleCancel}
      @close=${this.handleClose}
      @click=${this.handleClick}
      @input=${dismissClosePrompt}
      @change=${dismissClosePrompt}
    >
      ${dialog ? this.renderClusterName(dialog) : nothing}${dialog}
      ${isTopmost && isConfirmingClose ? this.renderCloseConfirmation() : nothing}
      ${isTopmost ? html`<div class="toasts" role="status">${toastList(this.services.toasts)}</div>` : nothing}
    </dialog>`;
  }

  /** Names the cluster if there are several, so that nobody changes the wrong one. */
  private renderClusterName({ targetCluster }: DialogContent): TemplateResult | typeof nothing {
    const { clusters, label } = this.view;
    const cluster = clusters.find(({ name, isCurrent }) => (targetCluster ? name === targetCluster : isCurrent));
    if (!cluster || clusters.length < 2) return nothing;
    const clusterLabel = targetCluster ? cluster.label : label;
    return html`<p class="dialog-cluster">
      ${escapeInvisible(cluster.title)}${clusterLabel ? html`<span class="dialog-label">${clusterLabel}</span>` : nothing}
    </p>`;
  }

  private renderCloseConfirmation(): TemplateResult {
    return html`<div class="note discard-prompt" data-tone="unknown" role="alert">
      ${icon("i-warn")}<span><b>Close without saving?</b> Your changes will be lost.</span>
      <button type="button" class="btn-quiet" @click=${this.services.dialogs.requestClose}>Close <kbd>Esc</kbd></button>
    </div>`;
  }

  /**
   * Opens the element of the topmost dialog, and keeps the focus inside it.
   *
   * If a regular dialog is opened underneath an overlay, its element stays closed until the overlay is gone. Browsers
   * stack elements in the order in which they were opened, so it would otherwise cover the overlay.
   */
  private async showTopmost(): Promise<void> {
    const { topmost } = this.services.dialogs;
    if (!topmost) return this.closeElement(this.regularElement);
    // The content must exist before `showModal` looks for the autofocus element.
    await topmost.updateComplete;
    const element = topmost.closest("dialog");
    const changedWhileWaiting = topmost !== this.services.dialogs.topmost;
    if (changedWhileWaiting || !element?.isConnected) return;
    const isReplacement = topmost !== this.dialogsByElement.get(element);
    this.dialogsByElement.set(element, topmost);
    if (!element.open) showModalAndKeepSelection(element);
    else if (isReplacement) {
      // The element is already open, but with a new dialog in it, so reset the scroll position and the focus.
      element.scrollTop = 0;
      element.querySelector<HTMLElement>("[autofocus]")?.focus();
    }
    // A render may have removed the focused element.
    if (!element.contains(document.activeElement)) element.focus({ preventScroll: true });
  }

  private closeElement(element: HTMLDialogElement): void {
    this.dialogsByElement.delete(element);
    if (element.open) element.close();
  }

  /**
   * Handles Escape directly. The `cancel` event is not enough, because on a second press of Escape, browsers close the
   * dialog even if that event is prevented.
   */
  private handleKeyDown(event: KeyboardEvent): void {
    if (event.key === "Escape" && !event.defaultPrevented) this.handleCancel(event);
  }

  /** Handles a close request: Escape, or the back gesture on a phone. */
  private handleCancel(event: Event): void {
    // A file input also fires `cancel`, when the user closes its picker.
    if (event.type === "cancel" && event.target !== event.currentTarget) return;
    event.preventDefault();
    this.services.dialogs.topmost?.handleCloseRequest();
  }

  /**
   * Tells `services.dialogs` that the browser has closed the element. The `close` event arrives asynchronously, so it
   * is ignored if another dialog has opened in the meantime.
   */
  private handleClose({ target }: Event): void {
    const element = target as HTMLDialogElement;
    const dialog = this.dialogsByElement.get(element);
    if (dialog && !element.open) this.services.dialogs.close(dialog);
  }

  /** A click on the backdrop closes a regular dialog that has no fields. It never closes an overlay. */
  private readonly handleClick = ({ target }: MouseEvent): void => {
    const element = this.regularElement;
    // The backdrop is a pseudo-element, so a click on it targets the `<dialog>` itself.
    if (target === element && !element.querySelector("input, textarea, select")) this.services.dialogs.close();
  };
}

/** Opens a dialog. WebKit would otherwise move the caret to the start of the field that gets the focus. */
function showModalAndKeepSelection(element: HTMLDialogElement): void {
  const field = element.querySelector<HTMLInputElement>("input[autofocus], textarea[autofocus]");
  // These are null for an input without text, such as a file input.
  const start = field?.selectionStart ?? null;
  const end = field?.selectionEnd ?? null;
  element.showModal();
  if (start !== null) field?.setSelectionRange(start, end);
}
