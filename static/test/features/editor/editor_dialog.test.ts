// Saving takes two steps. The first Ctrl+S opens the "review", a diff of the stored and edited values. The second
// Ctrl+S writes the value. `page.writes` lists the requests other than GET.
import { afterEach, beforeEach, expect, it } from "vitest";
import { openEditor } from "../../../src/features/editor";
import { waitFor } from "../../support/clock";
import { EditorDialogHarness } from "./editor_dialog_harness";

const STAT_V0 = { version: 0, mzxid: "0x600000010", czxid: "0x1" };
/** The label of the stored value in the review. It is visible only while the review is open. */
const REVIEW_LABEL = "Current: version 0";

let harness: EditorDialogHarness;
beforeEach(async () => {
  // Stores "first" in the znode /a, and opens the editor for it.
  harness = await EditorDialogHarness.create({ text: "first", stat: STAT_V0 });
});
afterEach(() => harness.close());

it("does not save unchanged text", async () => {
  await harness.pressCtrlS();
  expect(harness.page.writes).toEqual([]);
  expect(harness.dialogText).toContain("no changes");
});

it("does not save text that was changed back", async () => {
  harness.typeAtEnd("x");
  const deleteLastCharacter = { from: "first".length, to: "firstx".length };
  harness.codeMirror.dispatch({ changes: deleteLastCharacter });
  await harness.pressCtrlS();
  expect(harness.page.writes).toEqual([]);
});

it("does not confirm the review while the save shortcut is held down", async () => {
  harness.typeAtEnd("x");
  await harness.pressCtrlS();
  await waitFor(() => expect(harness.dialogText).toContain(REVIEW_LABEL));
  await harness.press("s", { ctrlKey: true, repeat: true });
  expect(harness.page.writes).toEqual([]);
});

it("saves the edits that were made after leaving an earlier review", async () => {
  harness.typeAtEnd("x");
  await harness.pressCtrlS();
  await waitFor(() => expect(harness.dialogText).toContain(REVIEW_LABEL));
  await harness.press("Escape");
  expect(harness.dialogText).not.toContain(REVIEW_LABEL);
  harness.typeAtEnd("y");
  await harness.pressCtrlS();
  await waitFor(() => expect(harness.dialog.editor.saveWorkflow.review).not.toBeNull());
  await harness.pressCtrlS();
  await waitFor(() => expect(harness.page.writes).toEqual(["PUT /api/znodes"]));
  expect(harness.page.server.requests.findLast(({ method }) => method === "PUT")?.body).toMatchObject({
    data: { value: btoa("firstxy") },
    version: STAT_V0.version,
    mzxid: STAT_V0.mzxid,
  });
});

it("closes the review when the draft is discarded", async () => {
  harness.typeAtEnd("x");
  // The unsaved edit is kept as a draft, which the next editor restores.
  harness.dialog.close();
  await harness.open();
  await harness.pressCtrlS();
  await waitFor(() => expect(harness.dialogText).toContain(REVIEW_LABEL));
  expect(harness.dialogText).toContain("Discard draft");
  await harness.dialog.editor.discardDraft();
  await harness.page.settle();
  expect(harness.dialogText).not.toContain(REVIEW_LABEL);
  expect(harness.dialog.editor.text).toBe("first");
});

/** Reopens the dialog as "Use this value" in the znode's history does, with an earlier value to save. */
async function openEarlierValue(): Promise<void> {
  harness.dialog.close();
  await harness.open(new TextEncoder().encode("earlier"));
}

it("opens an earlier value in the review, next to the stored value", async () => {
  await openEarlierValue();
  expect(harness.dialogText).toContain(`${REVIEW_LABEL} Value of version 0 (unsaved)`);
});

it("closes without asking if the earlier value was not edited", async () => {
  await openEarlierValue();
  await harness.press("Escape");
  expect(document.contains(harness.dialog)).toBe(false);
});

it("asks before closing if the earlier value was edited", async () => {
  await openEarlierValue();
  harness.dialog.editor.saveWorkflow.resumeEditing();
  harness.typeAtEnd("!");
  await harness.press("Escape");
  expect(harness.dialogText).toContain("Close without saving?");
});

it("keeps a draft if the browser closes the dialog", async () => {
  harness.typeAtEnd("x");
  harness.dialog.closest("dialog")!.close();
  await harness.page.settle();
  expect(harness.page.services.dialogs.topmost).toBeNull();
  await harness.open();
  expect(harness.dialog.editor.text).toBe("firstx");
});

it("refuses a revert while an editor is open, and offers it again in a toast", async () => {
  const { dialogs, toasts } = harness.page.services;
  // The editor from `beforeEach` is still open, so no second one opens.
  openEditor(harness.page.services, "/a", { data: new TextEncoder().encode("earlier"), label: "Value of version 0" });
  expect(dialogs.overlays).toHaveLength(1);

  await harness.close();
  // The toast says "Cannot revert /a yet." Its Undo button repeats the `openEditor` call.
  const retryRevert = toasts.items.at(-1)!.undo!;
  retryRevert();
  const unsavedSideLabel = ".is-mine";
  await waitFor(() => expect(harness.page.texts(unsavedSideLabel)).toEqual(["Value of version 0 (unsaved)"]));

  // The harness did not open this editor, so `afterEach` would not close it.
  dialogs.close(dialogs.topmost);
});

it("closes and keeps a draft if it is removed from the page", async () => {
  harness.typeAtEnd("x");
  harness.dialog.remove();
  expect(harness.page.services.dialogs.overlays).toHaveLength(0);
  await harness.open();
  expect(harness.dialog.editor.text).toBe("firstx");
});

it("marks the whitespace at the end of a line", () => {
  harness.typeAtEnd(" \t");
  expect(harness.codeMirror.dom.querySelector(".cm-trailingSpace")?.textContent).toBe(" \t");
});
