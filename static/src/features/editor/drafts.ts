// Keeps unsaved edits in session storage, so that they survive a reload.
import { draftStorageKey } from "../../ui/editor_launcher";
import type { Syntax } from "./syntax";

export interface EditorDraft {
  /** `version`, `mzxid` and `data` describe the znode as it was before the edits. `data` is base64. */
  version: number;
  mzxid: string;
  data: string;
  syntax: Syntax;
  text: string;
  /**
   * Null unless the text is JSON that is indented for editing but saved on one line. It is then the original line, or
   * "" if the original had several lines.
   */
  singleLine: string | null;
  /** Whether saving reapplies the encodings, such as gzip, that were removed for editing. */
  keepsEncodings: boolean;
  editedAtMs: number;
}

/** Returns null if there is no valid draft. */
export function readDraft(path: string): EditorDraft | null {
  try {
    const draft = JSON.parse(sessionStorage.getItem(draftStorageKey(path)) ?? "{}") as EditorDraft;
    const hasStrings = [draft.mzxid, draft.data, draft.syntax, draft.text].every((field) => typeof field === "string");
    return hasStrings && typeof draft.version === "number" && typeof draft.editedAtMs === "number" ? draft : null;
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
