import { html } from "lit";
import { expect, it } from "vitest";
import type { RecordedChange } from "../../../src/api/endpoints";
import "../../../src/features/history";
import { mayBeTruncated } from "../../../src/features/history/history_controller";
import type { Znode } from "../../../src/live/protocol";
import { createJob, OperatorPage, respond } from "../jobs/support";
import { waitFor } from "../../support/clock";

const PATH = "/app/config";

/** Returns a recorded write to PATH. A higher `sequence` makes it more recent. */
function change(sequence: number, overrides: Partial<RecordedChange> = {}): RecordedChange {
  return {
    id: `${sequence}-0`,
    zxid: `0x${sequence}`,
    at: 1_700_000_000_000 + sequence,
    kind: "data",
    path: PATH,
    session: "",
    author: "",
    client: "",
    version: 1,
    writes: 1,
    certain: true,
    data: null,
    missing_reason: "",
    acl: null,
    from: null,
    ...overrides,
  };
}

/** Mounts the history of PATH. `changes` are oldest first, as in the API, but the tab lists the newest first. */
async function mountHistory(changes: RecordedChange[], znode: Znode | null = null): Promise<OperatorPage> {
  const page = await OperatorPage.create(({ pathname, query }) => {
    if (pathname !== "/api/history") return undefined;
    const matches = changes.filter(({ path }) => path === PATH || query.has("recursive"));
    return [200, matches.slice(-Number(query.get("limit")))];
  });
  // The Revert buttons appear only if an editor is available.
  page.services.editor.open = () => {};
  await page.render(html`<zs-history-tab .path=${PATH} .znode=${znode}></zs-history-tab>`);
  return page;
}

it("lists each change with its author and a button to revert to it", async () => {
  const changes = [
    change(1, { kind: "created", version: 0, data: btoa("one") }),
    change(2, { author: "anna", version: 1, data: btoa("two") }),
    change(3, { session: "0x7", version: 2, missing_reason: "expired" }),
  ];
  const page = await mountHistory(changes, { path: PATH, exists: true });
  expect(page.texts(".history li")).toEqual([
    // This change has no Revert button, because its value has expired.
    expect.stringMatching(/^Version 2.*session 0x7 from an unknown address This value was removed by .* limits\.$/),
    // "onetwo" is the text of a diff: the removed line "one", followed by the added line "two".
    expect.stringMatching(/^Version 1.*anna onetwo Revert…$/),
    expect.stringMatching(/^Created.*The author is unknown\. one Revert…$/),
  ]);
  const edits: string[] = [];
  page.services.editor.open = (path, value) => void edits.push(`${path} ${new TextDecoder().decode(value)}`);
  const oldestRevertButton = page.find(".history li:last-child .btn-quiet");
  oldestRevertButton.click();
  expect(edits).toEqual([`${PATH} one`]);
});

it("shows the last value of a deleted znode and the time range of the deletion", async () => {
  const atMs = new Date(2026, 2, 3, 3, 12).getTime();
  const page = await mountHistory([
    change(1, { kind: "created", data: btoa("one\ntwo") }),
    change(2, { data: btoa("one\nthree") }),
    // The exact time is unknown: the deletion happened between `from` and `at`.
    change(3, { kind: "deleted", from: atMs, at: atMs + 60_000 }),
  ]);
  // Each line of the value is a separate element, so "one" and "three" run together.
  expect(page.text(".history li")).toMatch(/^Deleted between .*03:12.* and .*03:1.*Last value:\s*onethree/);
});

it("includes descendants on request and keeps that in the URL", async () => {
  const page = await mountHistory([change(1, { kind: "created" }), change(2, { kind: "created", path: `${PATH}/a` })]);
  expect(page.texts(".history-path")).toEqual([]);
  await page.click("Include descendants");
  // Only the changes of descendants are labeled with a path.
  expect(page.texts(".history-path")).toEqual([`${PATH}/a`]);
  expect(page.services.query.getParam("history")).toBe("subtree");
});

it("applies a requested time range only to its own znode", async () => {
  const page = await mountHistory([]);
  const range = { from: 10, to: 20 };
  const tab = (path: string) => html`<zs-history-tab .path=${path} .requestedRange=${range}></zs-history-tab>`;
  const lastQuery = () => Object.fromEntries(page.server.requests.at(-1)!.query);
  await page.render(tab(PATH));
  expect(lastQuery()).toMatchObject({ recursive: "true", from: "10", to: "20" });
  await page.render(tab("/other"));
  expect(lastQuery()).not.toHaveProperty("from");
});

/** Returns the deletions of the children "0", "1" and so on by session 0x7. */
const childDeletions = ({ count, firstSequence }: { count: number; firstSequence: number }) =>
  Array.from({ length: count }, (_, index) =>
    change(firstSequence + index, { kind: "deleted", path: `${PATH}/${index}`, session: "0x7" }),
  );

it("groups consecutive deletions by one session", async () => {
  const page = await mountHistory([
    change(0, { kind: "created" }),
    change(1, { kind: "deleted", path: `${PATH}/other`, session: "0x6" }),
    ...childDeletions({ count: 40, firstSequence: 2 }),
    change(42, { kind: "deleted", session: "0x7" }),
  ]);
  await page.click("Include descendants");
  // Session 0x7 deleted 40 children and then the znode itself. The deletion by session 0x6 is listed separately.
  expect(page.texts(".history li")).toEqual([
    expect.stringMatching(/^41 znodes deleted.* session 0x7 .*\/config and 40 more Restore…$/),
    expect.stringMatching(/^Deleted.*\/config\/other.* session 0x6/),
    expect.stringMatching(/^Created/),
  ]);
  await page.click("and 40 more");
  // The expanded group lists the children from the last one deleted to the first.
  expect(page.text(".history li")).toMatch(/^41 znodes deleted.*\/config\/39 .*\/config\/0 /);
});

it("says that a group of deletions may continue on the next page", async () => {
  // A page holds 50 changes.
  const page = await mountHistory(childDeletions({ count: 60, firstSequence: 2 }));
  await page.click("Include descendants");
  expect(page.text(".history li")).toMatch(/^At least 50 znodes deleted/);
});

/**
 * Opens the dialog that restores PATH, whose parent /app does not exist yet. The deleted subtree has three znodes, and
 * their ACLs were not recorded. Returns the page and the list of restore requests, which grows as the dialog sends them.
 */
async function openRestoreDialog(deletion = change(1, { kind: "deleted" })) {
  const page = await mountHistory([deletion]);
  const requests: { acl: boolean; dry_run: boolean }[] = [];
  page.server.handlers.unshift(({ pathname, body }) => {
    if (pathname !== "/api/jobs/restore") return undefined;
    const request = body as (typeof requests)[number];
    requests.push(request);
    const counts = request.acl ? { "no-acl": 3 } : { create: 3 };
    return { job: createJob({ id: `job-${requests.length}`, report: { counts, differences: [], truncated: false } }) };
  });
  await page.click("Restore…");
  return { page, requests };
}

it("does not restore a deleted znode while its parent is missing", async () => {
  const { page, requests } = await openRestoreDialog();
  expect(page.text(".dialog")).toContain("/app does not exist. Restore it first");
  expect(page.find<HTMLButtonElement>('[type="submit"]').disabled).toBe(true);
  expect(requests).toEqual([]);
});

it("restores a deleted znode once its parent exists, without ACLs if they were not recorded", async () => {
  const deletion = change(9, { kind: "deleted" });
  const { page, requests } = await openRestoreDialog(deletion);
  // `forest` is the fake znode tree.
  page.forest.create("/app");
  await waitFor(() => expect(page.text(".dialog")).toContain("Restore 3 znodes"));
  expect(page.text(".dialog")).toContain("Any client can modify these znodes until you set their ACLs");
  // The dialog previews the result with dry runs, but must not expose that to the user.
  expect(page.text(".dialog")).not.toMatch(/import|dry run/i);
  await page.click("Restore 3 znodes");
  expect(requests.pop()).toEqual({
    path: PATH,
    before: deletion.id,
    // By default, existing znodes are not overwritten and ephemeral znodes are not restored.
    existing: "fail",
    ephemerals: "skip",
    acl: false,
    dry_run: false,
  });
  // All earlier requests were previews.
  expect(requests.every((request) => request.dry_run)).toBe(true);
});

it("links to the history of the session that made a change", async () => {
  const page = await mountHistory([change(5, { session: "0x7", client: "10.0.0.7:50122" })]);
  expect(page.text(".history-author")).toBe("session 0x7 from 10.0.0.7:50122");
  await page.click("session 0x7");
  expect(page.commands).toContainEqual({ type: "navigate", page: "sessions" });
  expect(page.services.navigation.takeSessionRequest()).toEqual({ id: "0x7", history: true });
});

it("names the author in the deletion notice", async () => {
  const page = await OperatorPage.create(respond("/api/history", [change(9, { kind: "deleted", author: "anna" })]));
  // Any `recording` object indicates that the history is enabled.
  await page.setView({ recording: {} as NonNullable<typeof page.view.recording> });
  await page.render(html`<zs-deletion-notice .path=${PATH} .deletedAtMs=${1}></zs-deletion-notice>`);
  expect(page.text(".znode-deleted")).toMatch(/^Deleted .* by anna\. Showing its last value\. Restore…$/);
});

it("treats a short page as possibly truncated if its values reach the byte limit", () => {
  const fiveWritesOf = (valueBytes: number) =>
    [1, 2, 3, 4, 5].map((sequence) => change(sequence, { data: btoa("x".repeat(valueBytes)) }));
  // The server ends a page once its values total 4 MB. These pages total 4.5 MB and 0.21 MB.
  expect(mayBeTruncated(fiveWritesOf(900_000))).toBe(true);
  expect(mayBeTruncated(fiveWritesOf(42_000))).toBe(false);
});
