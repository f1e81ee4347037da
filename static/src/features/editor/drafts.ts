// Keeps unsaved edits in session storage, so that they survive a reload.
import { draftStorageKey } from "../../ui/editor_launcher";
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
