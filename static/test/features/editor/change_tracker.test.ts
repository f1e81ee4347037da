// A draft is an unsaved edit of a znode's data, which the editor keeps in session storage.
import { describe, expect, test } from "vitest";
import { deleteDraft, type EditorDraft, readDraft, writeDraft } from "../../../src/features/editor/change_tracker";
import { hasDraft } from "../../../src/ui/editor_launcher";

describe("a draft", () => {
  const draft: EditorDraft = {
    base: { version: 3, mzxid: "0x10", base64Data: btoa("old") },
    editedText: "new",
    syntax: "text",
    savesOnOneLine: false,
    originalLine: "",
    keepsEncodings: true,
    editedAtMs: 5,
  };
  test("is stored by path until it is deleted", () => {
    expect(writeDraft("/a", draft)).toBe(true);
    expect([hasDraft("/a"), hasDraft("/b"), readDraft("/a")]).toEqual([true, false, draft]);
    deleteDraft("/a");
    expect([hasDraft("/a"), readDraft("/a")]).toEqual([false, null]);
  });
  test("is ignored if it is malformed", () => {
    for (const stored of ["{", "[]", '{"base":{},"editedText":1}', "null"]) {
      // The key is "zooscope-draft:CLUSTER:PATH". The cluster's part is empty in tests.
      sessionStorage.setItem("zooscope-draft::/a", stored);
      expect(readDraft("/a")).toBeNull();
    }
  });
});
