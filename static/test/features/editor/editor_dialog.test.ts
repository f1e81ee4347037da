// Saving takes two steps. The first Ctrl+S opens the "review", a diff that labels the stored value "Current: version
// N". The second Ctrl+S writes the value. `page.writes` lists the requests other than GET.
import { EditorView } from "@codemirror/view";
import { afterEach, beforeEach, expect, it } from "vitest";
import { EditorDialog } from "../../../src/features/editor/editor_dialog";
import type { Znode } from "../../../src/live/protocol";
import { OperatorPage } from "../jobs/support";
import { waitFor } from "../../support/clock";

// happy-dom throws instead of returning null if the focus is in another shadow root.
const { get: getActiveElement } = Object.getOwnPropertyDescriptor(ShadowRoot.prototype, "activeElement") as {
  get: () => Element | null;
};
Object.defineProperty(ShadowRoot.prototype, "activeElement", {
  get(this: ShadowRoot) {
    try {
      return getActiveElement.call(this);
    } catch {
      return null;
    }
  },
});

/** The stat of /a when the editor opens. Each write increases `version` and `mzxid`, and leaves `czxid` unchanged. */
const STAT_V0 = { version: 0, mzxid: "0x600000010", czxid: "0x1" };
const STAT_V1 = { ...STAT_V0, version: 1, mzxid: "0x600000020" };
const STAT_V2 = { ...STAT_V0, version: 2, mzxid: "0x600000030" };
type Stat = typeof STAT_V0;

let page: OperatorPage;
let dialog: EditorDialog;
/** What the fake API returns for /a. */
let storedZnode: { text: string; stat: Stat };

beforeEach(async () => {
  sessionStorage.clear();
  storedZnode = { text: "first", stat: STAT_V0 };
  page = await OperatorPage.create(({ method, pathname }) => {
    if (pathname !== "/api/znodes") return undefined;
    return method === "GET"
      ? { exists: true, kind: "persistent", data: btoa(storedZnode.text), stat: storedZnode.stat }
      : { result: "ok", stat: { ...STAT_V0, version: 9, mzxid: "0x600000099" } };
  });
  // The znode must also exist in the fake tree, which serves subscriptions.
  page.forest.add("/a");
  await openEditor();
  page.server.requests.length = 0;
});
afterEach(async () => {
  dialog.close();
  await page.settle();
});

/** Opens the editor for /a. `earlierData` is a value from the history that the user wants to revert to. */
async function openEditor(earlierData?: Uint8Array): Promise<void> {
  dialog = new EditorDialog(page.services, "/a", earlierData);
  page.services.dialogs.openOverlay(dialog);
  await waitFor(() => expect(dialog.editor.codeEditor).not.toBeNull());
  await page.settle();
}

const editorView = (): EditorView =>
  EditorView.findFromDOM(dialog.editor.container.shadowRoot?.querySelector(".cm-editor") as HTMLElement) as EditorView;
const typeAtEnd = (text: string): void =>
  editorView().dispatch({ changes: { from: editorView().state.doc.length, insert: text }, userEvent: "input.type" });
async function press(key: string, init: KeyboardEventInit = {}): Promise<void> {
  const event = new KeyboardEvent("keydown", { key, bubbles: true, cancelable: true, ...init });
  dialog.closest("dialog")!.dispatchEvent(event);
  await page.settle();
}
const dialogText = (): string => (dialog.textContent ?? "").replace(/\s+/g, " ");
const pressSave = (): Promise<void> => press("s", { ctrlKey: true });

/** Notifies the editor of a change, as its subscription to the znode would. */
function publishUpdate(fields: { exists: boolean; stat?: Stat }): void {
  dialog.editor.session.handleUpdate({ path: "/a", ...fields } as Znode, Date.now());
}

/** Simulates a write by another client, and opens the review of the resulting conflict. */
async function writeConcurrently(text: string, newStat: Stat): Promise<void> {
  storedZnode = { text, stat: newStat };
  publishUpdate({ exists: true, stat: newStat });
  await dialog.editor.session.loadConflict();
  await waitFor(() => expect(dialog.editor.review).not.toBeNull());
  await dialog.updateComplete;
}

it("does not save unchanged text", async () => {
  await pressSave();
  expect(page.writes).toEqual([]);
  expect(dialogText()).toContain("There are no changes to save.");
});

it("does not save text that was changed back", async () => {
  typeAtEnd("x");
  editorView().dispatch({ changes: { from: "first".length, to: "firstx".length } });
  await pressSave();
  expect(page.writes).toEqual([]);
});

it("does not confirm the review while the save shortcut is held down", async () => {
  typeAtEnd("x");
  await pressSave();
  await waitFor(() => expect(dialogText()).toContain("Current: version 0"));
  await press("s", { ctrlKey: true, repeat: true });
  expect(page.writes).toEqual([]);
});

it("saves the edits that were made after leaving an earlier review", async () => {
  typeAtEnd("x");
  await pressSave();
  await waitFor(() => expect(dialogText()).toContain("Current: version 0"));
  await press("Escape");
  expect(dialogText()).not.toContain("Current: version 0");
  typeAtEnd("y");
  await pressSave();
  await waitFor(() => expect(dialog.editor.review).not.toBeNull());
  await pressSave();
  await waitFor(() => expect(page.writes).toEqual(["PUT /api/znodes"]));
  expect(page.server.requests.findLast(({ method }) => method === "PUT")?.body).toMatchObject({
    data: { value: btoa("firstxy") },
    version: STAT_V0.version,
    mzxid: STAT_V0.mzxid,
  });
});

it("closes the review when the draft is discarded", async () => {
  typeAtEnd("x");
  // The unsaved edit is kept as a draft, which the next editor restores.
  dialog.close();
  await openEditor();
  await pressSave();
  await waitFor(() => expect(dialogText()).toContain("Current: version 0"));
  expect(dialogText()).toContain("Discard draft");
  await dialog.editor.discardDraft();
  await page.settle();
  expect(dialogText()).not.toContain("Current: version 0");
  expect(dialog.editor.text).toBe("first");
});

it("updates the age of another client's change", async () => {
  typeAtEnd("x");
  publishUpdate({ exists: true, stat: STAT_V1 });
  await page.settle();
  const elapsedMs = 20_000;
  await page.settle(elapsedMs);
  expect(dialogText()).toMatch(/Changed to version 1, 20\ss ago/);
});

/** The user appends lines to "first" while another client changes it to "FIRST". Adjacent changes are a conflict. */
async function causeConflictAtLine1(): Promise<void> {
  typeAtEnd("\nlast\nmine");
  await writeConcurrently("FIRST", STAT_V1);
}

it("does not overwrite a conflicting change with the save shortcut", async () => {
  await causeConflictAtLine1();
  expect(dialogText()).toContain("Conflict at line 1:");
  await pressSave();
  expect(page.writes).not.toContain("PUT /api/znodes");
});

it("merges a second concurrent change after the first conflict was resolved", async () => {
  await causeConflictAtLine1();
  // Escape accepts the merge and resumes editing, now based on version 1 ("FIRST").
  await press("Escape");
  await writeConcurrently("zero\nFIRST", STAT_V2);
  expect(dialog.editor.review).toMatchObject({ isMerged: true });
});

it("does not save a deleted znode", async () => {
  typeAtEnd("x");
  publishUpdate({ exists: false });
  await pressSave();
  expect(page.writes).toEqual([]);
});

it("returns from the review with Escape, without asking to close", async () => {
  typeAtEnd(" mine");
  await writeConcurrently("theirs", STAT_V1);
  expect(dialogText()).toContain("Conflict at line 1:");
  await press("Escape");
  expect(dialog.editor.session.conflict).toBeNull();
  expect(dialogText()).toContain("Merged the changes from version 1.");
  expect(dialogText()).not.toContain("Close without saving?");
  // Both sides changed the only line. The user's edit wins such a conflict, so nothing of "theirs" remains.
  expect(dialog.editor.text).toBe("first mine");
  await press("Escape");
  expect(dialogText()).toContain("Close without saving?");
});

it("keeps the close prompt open when a conflict arrives", async () => {
  typeAtEnd(" mine");
  await press("Escape");
  await writeConcurrently("theirs", STAT_V1);
  expect(dialogText()).toContain("Close without saving?");
  await press("Escape");
  // Dismissing the prompt reveals the review of the conflict.
  expect(dialogText()).toContain("Use version 1");
});

it("reports that the znode was deleted and re-created", async () => {
  // A different czxid shows that this is a new znode, although its version is 0 again.
  storedZnode = { text: "re-created", stat: { version: 0, mzxid: "0x600000030", czxid: "0x600000030" } };
  publishUpdate({ exists: true, stat: storedZnode.stat });
  await dialog.updateComplete;
  expect(dialogText()).toContain("Deleted and re-created, now at version 0");
  // The review of a conflict must report the re-creation too.
  typeAtEnd("!");
  await writeConcurrently("re-created", storedZnode.stat);
  expect(dialogText()).toContain("The znode was deleted and re-created. It is now at version 0");
});

async function openEarlierValue(): Promise<void> {
  dialog.close();
  await openEditor(new TextEncoder().encode("earlier"));
}

it("opens an earlier value in the review", async () => {
  await openEarlierValue();
  expect(dialogText()).toContain("Current: version 0 Earlier value (unsaved)");
});

it("closes without asking if the earlier value was not edited", async () => {
  await openEarlierValue();
  await press("Escape");
  expect(document.contains(dialog)).toBe(false);
});

it("asks before closing if the earlier value was edited", async () => {
  await openEarlierValue();
  dialog.editor.resumeEditing();
  typeAtEnd("!");
  await press("Escape");
  expect(dialogText()).toContain("Close without saving?");
});

it("keeps a draft if the browser closes the dialog", async () => {
  typeAtEnd("x");
  dialog.closest("dialog")!.close();
  await page.settle();
  expect(page.services.dialogs.topmost).toBeNull();
  await openEditor();
  expect(dialog.editor.text).toBe("firstx");
});
