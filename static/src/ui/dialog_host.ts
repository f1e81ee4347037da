import { html, nothing, type TemplateResult } from "lit";
import { customElement, query } from "lit/decorators.js";
import { escapeInvisible } from "../format/names";
import { AppComponent } from "./app_component";
import type { DialogContent } from "./dialog_manager";
import { icon } from "./icons";
import { toastList } from "./toasts";
import "./dialog.css";

/**
 * Displays the open dialog in a native modal `<dialog>`.
 *
 * This component also displays the toasts. While a dialog is open, they move inside it, because a modal dialog makes
 * everything outside of it inert.
 */
@customElement("zs-dialog-host")
export class DialogHost extends AppComponent {
  @query("dialog") private element!: HTMLDialogElement;
  /** The dialog for which the element was last opened. It lags behind `dialogs.current` until `syncElement` runs. */
  private displayed: DialogContent | null = null;

  constructor() {
    super();
    this.observe(() => this.services.dialogs);
    this.observe(() => this.services.toasts);
  }

  protected override render(): TemplateResult {
    const { current, isConfirmingClose, dismissClosePrompt } = this.services.dialogs;
    const toasts = toastList(this.services.toasts);
    return html`<div class="toasts" role="status">${current ? nothing : toasts}</div>
      <dialog
        class="dialog"
        data-kind=${current?.kind ?? nothing}
        aria-labelledby="dialog-title"
        tabindex="-1"
        @keydown=${this.handleKeyDown}
        @cancel=${this.handleCancel}
        @close=${this.handleClose}
        @click=${this.handleClick}
        @input=${dismissClosePrompt}
        @change=${dismissClosePrompt}
      >
        ${current ? this.renderClusterName() : nothing}${current}
        ${isConfirmingClose ? this.renderCloseConfirmation() : nothing}
        ${current ? html`<div class="toasts" role="status">${toasts}</div>` : nothing}
      </dialog>`;
  }

  protected override updated(): void {
    void this.syncElement();
  }

  /** Names the cluster if there are several, so that nobody changes the wrong one. */
  private renderClusterName(): TemplateResult | typeof nothing {
    const { clusters, label: clusterLabel } = this.view;
    const title = clusters.find((cluster) => cluster.isCurrent)?.title;
    if (!title || clusters.length < 2) return nothing;
    return html`<p class="dialog-cluster">
      ${escapeInvisible(title)}${clusterLabel ? html`<span class="dialog-label">${clusterLabel}</span>` : nothing}
    </p>`;
  }

  private renderCloseConfirmation(): TemplateResult {
    return html`<div class="note discard-prompt" data-tone="unknown" role="alert">
      ${icon("i-warn")}<span><b>Close without saving?</b> Your changes will be lost.</span>
      <button type="button" class="btn-quiet" @click=${this.services.dialogs.close}>Close <kbd>Esc</kbd></button>
    </div>`;
  }

  /** Opens or closes the `<dialog>` element to match the dialog manager, and keeps the focus inside the element. */
  private async syncElement(): Promise<void> {
    const { element } = this;
    const { current } = this.services.dialogs;
    // The content must exist before `showModal` looks for the autofocus element.
    if (current) await current.updateComplete;
    const changedWhileWaiting = current !== this.services.dialogs.current;
    if (changedWhileWaiting || !this.isConnected) return;
    const isReplacement = current !== this.displayed;
    this.displayed = current;
    // Close the element instead of removing it, so that the browser restores the previous focus.
    if (!current) {
      if (element.open) element.close();
      return;
    }
    if (!element.open) element.showModal();
    else if (isReplacement) {
      element.scrollTop = 0;
      element.querySelector<HTMLElement>("[autofocus]")?.focus();
    }
    // A render may have removed the focused element.
    if (!element.contains(document.activeElement)) element.focus({ preventScroll: true });
  }

  /**
   * Handles Escape directly. The `cancel` event is not enough, because on a second press of Escape, browsers close the
   * dialog even if that event is prevented.
   */
  private handleKeyDown(event: KeyboardEvent): void {
    if (event.key === "Escape" && !event.defaultPrevented && !event.isComposing) this.handleCancel(event);
  }

  /** Handles a close request: Escape, or the back gesture on a phone. */
  private handleCancel(event: Event): void {
    event.preventDefault();
    this.services.dialogs.requestClose();
  }

  /**
   * Tells the manager that the browser has closed the element. The `close` event arrives asynchronously, so it is
   * ignored if another dialog has opened in the meantime.
   */
  private handleClose(): void {
    const { dialogs } = this.services;
    const hasAnotherOpened = this.element.open || dialogs.current !== this.displayed;
    if (!hasAnotherOpened) dialogs.close();
  }

  /** A click on the backdrop closes a dialog that has no fields. */
  private handleClick({ target }: MouseEvent): void {
    const isOnBackdrop = target === this.element;
    if (isOnBackdrop && !this.element.querySelector("input, textarea, select")) this.services.dialogs.close();
  }
}
