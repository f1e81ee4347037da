// Tracks unsaved edits, and keeps them in session storage so that they survive a reload.
import type { ReactiveControllerHost } from "lit";
import { toBase64 } from "../../format/bytes";
import { draftStorageKey } from "../../ui/editor_launcher";
import type { EditBuffer } from "./edit_buffer";
import type { EditSession } from "./edit_session";
import { toContentBytes } from "./editable_value";
import type { Syntax } from "./syntax";

export interface EditorDraft {
  /** The znode as it was before the edits. */
  base: { version: number; mzxid: string; base64Data: string };
  editedText: string;
  syntax: Syntax;
  /** Whether saving compacts the text, which is JSON, to one line. */
  savesOnOneLine: boolean;
  /** The JSON whose spacing is reused when compacting, or "" if there is none. */
  originalLine: string;
  /** Whether saving reapplies the encodings, such as gzip, that were removed for editing. */
  keepsEncodings: boolean;
  editedAtMs: number;
}

/** Returns null if there is no valid draft. */
export function readDraft(path: string): EditorDraft | null {
  try {
    const draft = JSON.parse(sessionStorage.getItem(draftStorageKey(path)) ?? "null") as EditorDraft | null;
    if (!draft?.base) return null;
    const { base, editedText, syntax, editedAtMs } = draft;
    const hasStrings = [base.mzxid, base.base64Data, syntax, editedText].every((field) => typeof field === "string");
    return hasStrings && typeof base.version === "number" && typeof editedAtMs === "number" ? draft : null;
  } catch {
    return null;
  }
}

/** Stores the draft. If the storage is full, deletes any older draft and returns false. */
export function writeDraft(path: string, draft: EditorDraft): boolean {
  try {
    sessionStorage.setItem(draftStorageKey(path), JSON.stringify(draft));
    return true;
  } catch {
    deleteDraft(path);
    return false;
  }
}

export function deleteDraft(path: string): void {
  try {
    sessionStorage.removeItem(draftStorageKey(path));
  } catch {
    // Storage is disabled, so there is no draft.
  }
}

/** Refreshing is slow for large values, so it is delayed while the user types. */
const REFRESH_DELAY_MS = 300;

/** Tracks whether the editor has unsaved changes, and keeps them as a draft in the browser's storage. */
export class ChangeTracker {
  isDirty = false;
  /** The size before encodings such as gzip are applied, or null if the text cannot be converted to bytes. */
  byteLength: number | null = 0;
  isDraftStorageFull = false;
  private refreshTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(
    private readonly host: ReactiveControllerHost,
    private readonly path: string,
    private readonly session: EditSession,
    private readonly buffer: EditBuffer,
  ) {}

  get isRefreshPending(): boolean {
    return this.refreshTimer !== undefined;
  }

  handleTextChange(): void {
    const wasDirty = this.isDirty;
    // Assume a change until `refresh` has compared the text, so that closing cannot lose the edit.
    this.isDirty = true;
    this.refreshTimer ??= setTimeout(() => this.refresh(), REFRESH_DELAY_MS);
    if (!wasDirty) this.host.requestUpdate();
  }

  /** Updates `isDirty`, `byteLength` and the draft from the current text. */
  refresh(): void {
    this.cancelRefresh();
    const { editedValue } = this.buffer;
    if (!editedValue) return;
    this.isDirty = this.buffer.hasChanges;
    this.byteLength = toContentBytes(editedValue)?.length ?? null;
    if (this.isDirty) this.saveDraft();
    else deleteDraft(this.path);
    this.host.requestUpdate();
  }

  cancelRefresh(): void {
    clearTimeout(this.refreshTimer);
    this.refreshTimer = undefined;
  }

  /** Stores the text, its formatting options and the version of the znode on which the edits are based. */
  saveDraft(): void {
    const { base } = this.session;
    const { codeEditor, metadata, keepsEncodings } = this.buffer;
    if (!base || !codeEditor) return;
    const wasStored = writeDraft(this.path, {
      base: { version: base.version, mzxid: base.mzxid, base64Data: toBase64(base.data) },
      editedText: codeEditor.text,
      syntax: codeEditor.syntax,
      savesOnOneLine: metadata?.layout?.savesOnOneLine ?? false,
      originalLine: metadata?.layout?.originalLine ?? "",
      keepsEncodings,
      editedAtMs: Date.now(),
    });
    this.isDraftStorageFull = !wasStored;
  }
}
