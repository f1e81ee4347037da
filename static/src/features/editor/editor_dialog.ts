import { html, nothing, type TemplateResult } from "lit";
import { customElement, query } from "lit/decorators.js";
import { ClockController } from "../../ui/clock_controller";
import { Dialog } from "../../ui/dialog";
import type { Services } from "../../ui/services";
import { createDiffView, type DiffView } from "./diff_view";
import { EditorController } from "./editor_controller";
import { renderEditorFooter } from "./editor_footer";
import { renderEditorHeader } from "./editor_header";
import { renderEditorNotices } from "./editor_notices";
import type { Review } from "./review";
import "./editor.css";

/**
 * The dialog for editing the data of a znode. Before saving, it shows a review: a diff between the current data and the
 * edited data. Open it as an overlay, so that other dialogs cannot replace it.
 */
@customElement("zs-editor-dialog")
export class EditorDialog extends Dialog {
  readonly kind = "editor";
  override readonly titleId = "edit-title";
  readonly editor: EditorController;
  @query(".edit-body") private body!: HTMLElement;
  @query(".edit-diff") private diffContainer!: HTMLElement;
  private displayedReview: Review | null = null;
  private diffView: DiffView | null = null;

  constructor(
    services: Services,
    path: string,
    /** An old value to revert to. If it is given, the dialog starts with a review of that value. */
    earlierData?: Uint8Array,
  ) {
    super();
    this.editor = new EditorController(this, services, path, earlierData);
    // The notice of another client's change shows its age, so render every second while there is one (0 is never).
    new ClockController(this, () => (this.editor.session.remoteChange ? 1_000 : 0));
  }

  override connectedCallback(): void {
    super.connectedCallback();
    window.addEventListener("beforeunload", this.handleBeforeUnload);
    // The `<dialog>` itself can have the focus, so listen there. It is removed together with this element.
    this.closest("dialog")?.addEventListener("keydown", this.handleKeyDown);
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback();
    window.removeEventListener("beforeunload", this.handleBeforeUnload);
    this.diffView?.destroy();
    // This element is also removed, without being closed, if an ancestor fails to render. Close it, so that the next
    // render does not show it again with a destroyed editor.
    this.close();
  }

  override handleCloseRequest(): void {
    this.editor.cancel();
  }

  protected override render(): TemplateResult {
    const { editor } = this;
    const { review } = editor.saveWorkflow;
    const isLoading = !editor.metadata && !editor.session.problem;
    // The first pane holds the code editor, and the second holds the diff. At most one of them is visible.
    return html`${renderEditorHeader(editor)} ${renderEditorNotices(editor)}
      <div class="edit-body">
        ${isLoading ? html`<p class="edit-loading">Loading…</p>` : nothing}
        <div class="edit-pane" ?hidden=${review !== null}>${editor.container}</div>
        <div class="edit-pane" ?hidden=${!review || review.isIdentical}>
          ${review ? this.renderDiffLabels(review) : nothing}
          <div class="edit-host edit-diff"></div>
        </div>
      </div>
      <footer class="edit-foot">${renderEditorFooter(editor)}</footer>`;
  }

  /** Replaces the diff and moves the focus when a review starts, changes or ends. */
  protected override updated(): void {
    const { review } = this.editor.saveWorkflow;
    if (review === this.displayedReview) return;
    this.displayedReview = review;
    this.diffView?.destroy();
    this.diffView = review && !review.isIdentical ? this.createDiffView(review) : null;
    this.focusReviewButton();
  }

  /**
   * Focuses the main button in the footer of a review, which is usually Save. If saving would overwrite another
   * client's changes, focuses the first button instead, so that pressing Enter does not overwrite them by accident.
   */
  private focusReviewButton(): void {
    const { overwritesChanges } = this.editor.saveWorkflow;
    const buttonSelector = overwritesChanges ? ".edit-choices button" : ".edit-choices .btn-main";
    this.querySelector<HTMLElement>(buttonSelector)?.focus();
  }

  /** `target` is the version that saving would replace. `isMerged` means that the edits include another client's. */
  private renderDiffLabels({ target, isMerged }: Review): TemplateResult {
    const editedLabel = isMerged ? "Merged" : "Your version";
    return html`<div class="edit-sides">
      <span class="is-theirs">Current: version ${target.version}</span>
      <span class="is-mine">${this.editor.isUnmodifiedRevert ? "Earlier value" : editedLabel} (unsaved)</span>
    </div>`;
  }

  private createDiffView(review: Review): DiffView {
    return createDiffView(this.diffContainer, review, {
      widthPx: this.body.clientWidth,
      // `incomingLines` are the lines that were merged from another client's concurrent change. They are equal on both
      // sides of the diff, so collapsing unchanged lines would hide them.
      collapseUnchanged: !review.incomingLines.length,
      leftLabel: "Current version in ZooKeeper",
      rightLabel: "Your version",
    });
  }

  private readonly handleKeyDown = (event: KeyboardEvent): void => {
    const isSaveShortcut = event.key === "s" && (event.ctrlKey || event.metaKey) && !event.altKey;
    if (!isSaveShortcut || event.isComposing) return;
    event.preventDefault();
    // Holding the shortcut must not confirm a review that the user has not read.
    if (!event.repeat) void this.editor.saveWorkflow.handleSaveShortcut();
  };

  private readonly handleBeforeUnload = (event: BeforeUnloadEvent): void => {
    if (!this.editor.changes.isDirty) return;
    this.editor.changes.saveDraft();
    event.preventDefault();
  };
}
