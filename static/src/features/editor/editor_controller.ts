import type { ReactiveController, ReactiveControllerHost } from "lit";
import { fromBase64, toBase64 } from "../../format/bytes";
import { truncateName } from "../../format/truncated_names";
import { znodeTopic } from "../../live/topics";
import type { Services } from "../../ui/services";
import type { CodeEditor, LocatedIssue } from "./code_editor";
import { deleteDraft, type EditorDraft, readDraft, writeDraft } from "./drafts";
import { EditBuffer } from "./edit_buffer";
import { EditSession } from "./edit_session";
import type { VersionedData } from "./versioned_data";
import { type EditableValue, toContentBytes } from "./editable_value";
import type { OpenedValue } from "./open_value";
import { applyEncodings, EncodeError } from "./encodings";
import { formatText } from "./format_text";
import { loadValue } from "./load_value";
import { createReview, type Review } from "./review";
import type { Syntax } from "./syntax";

/** How long after a keystroke the draft and the byte count are updated. */
const REFRESH_DELAY_MS = 300;

interface EditorHost extends ReactiveControllerHost {
  close(): void;
}

/**
 * The state and the commands of the editor dialog.
 *
 * Saving takes two steps. `startReview` shows a diff, called the review, and `confirmSave` writes exactly what the diff
 * showed. Until then, the edits are kept as a draft in the browser's storage.
 */
export class EditorController implements ReactiveController {
  /**
   * Reads and writes the znode. `session.base` is the version that the user is editing. `session.conflict` is a newer
   * version by another client, if there is one. A save replaces `session.target`, the later of the two.
   */
  readonly session: EditSession;
  /** CodeMirror owns the content of this element. */
  readonly container = Object.assign(document.createElement("div"), { className: "edit-host" });
  /** The diff on display. It compares `theirs`, the value in ZooKeeper, with `mine`, the value to save. */
  review: Review | null = null;
  /** The syntax errors in the text. */
  issues: readonly LocatedIssue[] = [];
  /** The size before encoding, or null if the text cannot be converted to bytes. */
  byteLength: number | null = 0;
  /** The confirmation that the footer is currently asking for. */
  prompt: "close" | "syntax-error" | null = null;
  /** The footer's feedback on the last command, or "" if there is none. */
  message = "";
  /** The draft from which the text was restored on opening, if there was one. */
  restoredDraft: EditorDraft | null = null;
  isDirty = false;
  isFormatting = false;
  isDraftStorageFull = false;

  /** Holds the text and converts it between syntaxes. */
  private readonly buffer = new EditBuffer();
  /** The text of the old value that `revertTo` has put in the editor, or null. */
  private earlierText: string | null = null;
  /** Set from a keystroke until `refreshEditState` has run. */
  private refreshTimer: ReturnType<typeof setTimeout> | undefined;
  private unsubscribe: (() => void) | undefined;
  private isClosed = false;

  /** `earlierData` is an old value to revert to. If it is given, it replaces the text and the review opens at once. */
  constructor(
    private readonly host: EditorHost,
    readonly services: Services,
    readonly path: string,
    private readonly earlierData?: Uint8Array,
  ) {
    this.session = new EditSession(services.api, path, () => this.handleSessionChange());
    host.addController(this);
  }

  hostConnected(): void {
    const { live } = this.services.store;
    this.unsubscribe = live.subscribe(znodeTopic(this.path), (znode) => this.session.handleUpdate(znode, Date.now()));
    void this.load();
  }

  /** Saves any edits as a draft, because the browser can close the dialog without asking the user. */
  hostDisconnected(): void {
    if (this.isDirty) this.saveDraft();
    this.isClosed = true;
    this.cancelRefresh();
    this.unsubscribe?.();
    this.codeEditor?.destroy();
  }

  get codeEditor(): CodeEditor | null {
    return this.buffer.codeEditor;
  }

  /** Describes how the znode's data is stored, such as its line endings and encodings. Null while loading. */
  get openedValue(): OpenedValue | null {
    return this.buffer.openedValue;
  }

  /** Whether saving reapplies the encodings, such as gzip, that were removed for editing. */
  get keepsEncodings(): boolean {
    return this.buffer.keepsEncodings;
  }

  get text(): string {
    return this.codeEditor?.text ?? "";
  }

  /** Whether the text is an unmodified earlier value, so that closing loses no input. */
  get isUnmodifiedRevert(): boolean {
    return this.earlierText === this.text;
  }

  /**
   * Whether saving would discard another client's changes. Such a save cannot be confirmed with the keyboard shortcut.
   */
  get overwritesChanges(): boolean {
    const { review, session } = this;
    if (!review || !session.conflict) return false;
    const isMergedCleanly = review.isMerged && review.conflictLines.length === 0;
    return !isMergedCleanly;
  }

  async handleSaveShortcut(): Promise<void> {
    if (!this.review) await this.startReview();
    else if (!this.overwritesChanges) await this.confirmSave();
  }

  /** Opens the review, unless nothing has changed or a syntax error needs the user's attention first. */
  async startReview({ ignoreIssues = false } = {}): Promise<void> {
    const { session } = this;
    if (!this.codeEditor || this.review || session.phase !== "editing" || session.isDeleted) return;
    if (this.refreshTimer !== undefined) this.refreshEditState();
    if (!this.isDirty) return this.showMessage("There are no changes to save.");
    const isInvalid = this.byteLength === null || (this.issues.length > 0 && !ignoreIssues);
    this.prompt = isInvalid ? "syntax-error" : null;
    this.showMessage("");
    if (isInvalid) return;
    // `remoteChange` announces a write by another client whose data has not been loaded yet.
    if (session.remoteChange) await session.loadConflict();
    // If there is a conflict, `handleSessionChange` opens the review instead.
    if (!session.conflict && session.base) await this.showReview(session.base);
  }

  async confirmSave(): Promise<void> {
    const { review, session } = this;
    if (!review || review.isIdentical) return;
    // If a newer version has arrived, the review shows an outdated diff.
    if (review.target === session.target) await session.save(review.data);
  }

  /** Replaces the user's edits with the other client's conflicting version. */
  useTheirVersion(): void {
    const { review } = this;
    const conflict = this.session.acknowledgeConflict();
    if (!review || !conflict) return;
    this.buffer.replaceValue(review.theirs);
    this.closeReview({
      baseValue: review.theirs,
      message: `Loaded version ${conflict.version}. Undo restores your edits.`,
    });
  }

  /** Returns from the review. After a conflict, editing continues with the value that would have been saved. */
  resumeEditing(): void {
    const { review } = this;
    const conflict = this.session.acknowledgeConflict();
    if (!review) return;
    if (!conflict) return this.closeReview({ baseValue: this.buffer.baseValue, message: "" });
    this.buffer.replaceValue(review.mine);
    const action = review.isMerged ? "Merged the changes from" : "Saving will overwrite";
    this.closeReview({ baseValue: review.theirs, message: `${action} version ${conflict.version}.` });
  }

  /** Creates the znode again with the edited value, after another client has deleted it. */
  async recreate(): Promise<void> {
    const { editedValue } = this.buffer;
    const content = editedValue && toContentBytes(editedValue);
    const data = content && (await this.catchEncodeError(applyEncodings(content, editedValue.encodings)));
    if (data) await this.session.recreate(data);
  }

  async format(): Promise<void> {
    const { codeEditor, text } = this;
    if (!codeEditor || this.isFormatting) return;
    this.isFormatting = true;
    this.host.requestUpdate();
    const result = await formatText(text, codeEditor.syntax, this.services.api);
    this.isFormatting = false;
    if (result.text === undefined) {
      this.message = `Cannot format: ${result.error}`;
    } else if (codeEditor.text !== text) {
      // The user typed while the text was being formatted. Drop the result, so that the new input is not lost.
      this.message = "";
    } else if (result.text === text) {
      this.message = "Already formatted.";
    } else {
      codeEditor.replace(result.text);
    }
    void this.renderAndFocus();
  }

  setSyntax(syntax: Syntax): void {
    const { codeEditor } = this;
    if (!codeEditor || syntax === codeEditor.syntax) return;
    if (this.buffer.trySetSyntax(syntax)) this.issues = [];
    else this.message = codeEditor.syntax === "hex" ? "These bytes are not valid UTF-8 text." : "";
    this.refreshEditState();
    void this.renderAndFocus();
  }

  /** Whether JSON that is indented for editing is saved on one line. */
  get savesOnOneLine(): boolean {
    return this.openedValue?.layout?.savesOnOneLine ?? false;
  }

  setSavesOnOneLine(isEnabled: boolean): void {
    this.buffer.setSavesOnOneLine(isEnabled);
    this.refreshEditState();
  }

  setKeepsEncodings(isEnabled: boolean): void {
    this.buffer.keepsEncodings = isEnabled;
    this.refreshEditState();
  }

  /** Handles Escape and Cancel: leaves the review, toggles the close prompt, or closes the dialog. */
  cancel(): void {
    const { review, session } = this;
    if (session.phase === "saving") return;
    if (this.isUnmodifiedRevert) return this.close();
    const isClosePromptOpen = this.prompt === "close";
    const hasUnsavedEdits = this.isDirty && session.phase === "editing";
    if (review && !isClosePromptOpen) {
      // If both sides of the diff are identical, there are no edits to return to.
      if (review.isIdentical) this.close();
      else this.resumeEditing();
    } else if (!hasUnsavedEdits) {
      this.close();
    } else if (isClosePromptOpen) {
      this.dismissPrompt();
    } else {
      this.prompt = "close";
      this.host.requestUpdate();
    }
  }

  close({ keepDraft = false } = {}): void {
    this.cancelRefresh();
    if (keepDraft) this.saveDraft();
    else deleteDraft(this.path);
    this.isDirty = false;
    this.host.close();
  }

  dismissPrompt(): void {
    this.prompt = null;
    void this.renderAndFocus();
  }

  showMessage(message: string): void {
    this.message = message;
    this.host.requestUpdate();
  }

  saveDraft(): void {
    const { base } = this.session;
    if (!base || !this.codeEditor) return;
    const wasStored = writeDraft(this.path, {
      base: { version: base.version, mzxid: base.mzxid, base64Data: toBase64(base.data) },
      editedText: this.text,
      syntax: this.codeEditor.syntax,
      savesOnOneLine: this.savesOnOneLine,
      originalLine: this.openedValue?.layout?.originalLine ?? "",
      keepsEncodings: this.keepsEncodings,
      editedAtMs: Date.now(),
    });
    this.isDraftStorageFull = !wasStored;
  }

  /** Deletes the draft and reloads the current version of the znode. */
  async discardDraft(): Promise<void> {
    deleteDraft(this.path);
    this.cancelRefresh();
    this.buffer.reset();
    this.review = null;
    await this.load();
  }

  /** Creates the code editor from the draft if there is one, and otherwise from the znode's current data. */
  private async load(): Promise<void> {
    const { session } = this;
    const draft = readDraft(this.path);
    this.restoredDraft = draft;
    this.host.requestUpdate();
    if (draft) {
      const { version, mzxid, base64Data } = draft.base;
      session.resume({ version, mzxid, data: fromBase64(base64Data) });
      await session.checkForChanges();
    } else {
      const didOpen = await session.open();
      if (!didOpen) return this.host.requestUpdate();
    }
    const value = await this.decode(session.base!.data);
    if (this.isClosed) return;
    this.buffer.open(this.container, value, {
      onChange: () => this.handleTextChange(),
      onValidate: (issues) => this.handleValidation(issues),
    });
    void this.renderAndFocus();
    if (draft) this.applyDraft(draft);
    if (this.earlierData) await this.revertTo(this.earlierData);
    else this.refreshEditState();
  }

  private decode(data: Uint8Array): Promise<OpenedValue> {
    return loadValue(this.services.api, this.path, data);
  }

  private handleValidation(issues: readonly LocatedIssue[]): void {
    this.issues = issues;
    if (!issues.length && this.prompt === "syntax-error") this.prompt = null;
    this.host.requestUpdate();
  }

  private applyDraft(draft: EditorDraft): void {
    this.buffer.keepsEncodings = draft.keepsEncodings;
    this.setSyntax(draft.syntax);
    this.buffer.updateLayout({ savesOnOneLine: draft.savesOnOneLine, originalLine: draft.originalLine });
    if (draft.editedText !== this.text) this.codeEditor?.replace(draft.editedText);
  }

  private async revertTo(data: Uint8Array): Promise<void> {
    this.buffer.replaceValue(await this.decode(data));
    // An unmodified revert closes without asking and deletes the draft, so do not count it as one if a draft exists.
    if (!this.restoredDraft) this.earlierText = this.text;
    this.refreshEditState();
    await this.startReview({ ignoreIssues: true });
  }

  private handleTextChange(): void {
    const needsRender = !this.isDirty;
    this.message = "";
    this.prompt = null;
    // Assume a change until `refreshEditState` has compared the text, so that closing cannot lose the edit.
    this.isDirty = true;
    this.refreshTimer ??= setTimeout(() => this.refreshEditState(), REFRESH_DELAY_MS);
    if (needsRender) this.host.requestUpdate();
  }

  /** Updates `isDirty`, `byteLength` and the draft. This is slow for large values, so it is delayed while typing. */
  private refreshEditState(): void {
    this.cancelRefresh();
    const { editedValue } = this.buffer;
    if (!editedValue) return;
    this.isDirty = this.buffer.hasChanges;
    this.byteLength = toContentBytes(editedValue)?.length ?? null;
    if (this.isDirty) this.saveDraft();
    else deleteDraft(this.path);
    this.host.requestUpdate();
  }

  private cancelRefresh(): void {
    clearTimeout(this.refreshTimer);
    this.refreshTimer = undefined;
  }

  private handleSessionChange(): void {
    const { session } = this;
    if (session.phase === "saved") return this.handleSaved();
    this.codeEditor?.setReadOnly(session.phase === "saving");
    const { conflict } = session;
    const isNewConflict = conflict !== null && conflict !== this.review?.target;
    if (isNewConflict) void this.showReview(conflict);
    else if (session.isDeleted) this.review = null;
    this.host.requestUpdate();
  }

  private handleSaved(): void {
    const { toasts, editor } = this.services;
    const { base, replacedData } = this.session;
    const undo = replacedData ? () => editor.open?.(this.path, replacedData) : undefined;
    toasts.add("done", `Saved ${truncateName(this.path)}.`, `Now at version ${base?.version ?? 0}.`, { undo });
    this.close();
  }

  /** Shows the diff for saving over `target`. If that is a conflict, the other client's changes are merged first. */
  private async showReview(target: VersionedData): Promise<void> {
    const { session } = this;
    const { editedValue, baseValue } = this.buffer;
    const isConflict = target !== session.base;
    const theirs = isConflict ? await this.decode(target.data) : baseValue;
    if (!editedValue || !theirs) return;
    const mergeBase = isConflict ? baseValue : null;
    const review = await this.catchEncodeError(createReview(target, theirs, editedValue, mergeBase));
    if (!review || this.isClosed || target !== session.target) return;
    // The review must include anything that the user typed while it was being prepared.
    if (this.text !== editedValue.text) return this.showReview(target);
    this.review = review;
    this.host.requestUpdate();
  }

  private closeReview({ baseValue, message }: { baseValue: EditableValue | null; message: string }): void {
    this.review = null;
    this.prompt = null;
    this.message = message;
    this.buffer.setBaseValue(baseValue);
    this.refreshEditState();
    void this.renderAndFocus();
  }

  /** Returns the promise's result. If it throws `EncodeError`, shows the message and returns null. */
  private async catchEncodeError<Result>(promise: Promise<Result>): Promise<Result | null> {
    try {
      return await promise;
    } catch (error) {
      if (!(error instanceof EncodeError)) throw error;
      this.message = `Cannot save: ${error.message}`;
      void this.renderAndFocus();
      return null;
    }
  }

  /** Focuses the editor after the next render, because it may be hidden until then. */
  private async renderAndFocus(): Promise<void> {
    this.host.requestUpdate();
    await this.host.updateComplete;
    this.codeEditor?.focus();
  }
}
