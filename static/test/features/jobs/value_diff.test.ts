// Tests the report of a diff between /a (left) and /b (right). The first changed value is open, and has
// buttons to copy either one. The diff is rerun when a copy has made both znodes equal.
import { expect, it } from "vitest";
import { OPEN_ACL, openDiff, type Znodes } from "./fake_diff_api";

/** The server replaces password digests with "•••", so the browser cannot copy them. */
const MASKED_ACL = [{ scheme: "digest", id: "bob:•••", perms: "r" }];

it("names both sides and counts the differences", async () => {
  const page = await openDiff({
    "/a/x": { data: "left", version: 3 },
    "/b/x": { data: "right", version: 7 },
    "/a/new": { data: "", version: 0 },
  });
  expect(page.text(".dialog")).toMatch(/^Diff Left: \/a Right: \/b/);
  expect(page.texts(".report-counts > *")).toEqual(["1 differ", "1 only on the left"]);
});

it("labels a last known value, and does not offer to write it", async () => {
  const page = await openDiff({ "/a/x": { data: "left", version: 3 }, "/b/x": { data: "right", version: 7 } });
  // During an outage, the server returns its last known value, marked with `stale_since` and without a stat or ACL.
  page.server.handlers.unshift(({ path }) =>
    path === "/a/x" ? { exists: true, data: btoa("old"), stale_since: 1_000 } : undefined,
  );
  await page.click("/a/x"); // The diff has opened on this row, so close it and load it again.
  await page.click("/a/x");
  expect(page.text(".value-diff-sides")).toBe("/a/x version unknown (last known state) /b/x version 7");
  expect(page.root.querySelector(".value-diff-acls"), "an unknown ACL must not be shown as a difference").toBeNull();
});

it("writes with a version check, reruns the diff and offers to undo", async () => {
  const znodes: Znodes = {
    "/a/x": { data: "left", version: 3 },
    "/b/x": { data: "right", version: 7 },
    "/a/new": { data: "", version: 0 },
  };
  const page = await openDiff(znodes);
  const edits: string[] = [];
  page.services.editor.open = (path, value) => void edits.push(`${path} ${new TextDecoder().decode(value)}`);
  expect(page.text(".value-diff-sides")).toContain("/a/x version 3");
  await page.click("Write to /b/x");
  await page.click("Cancel");
  expect(page.writes).toEqual([]);
  // Another client writes first, so the first attempt fails its version check.
  znodes["/b/x"] = { data: "newer", version: 8 };
  await page.click("Write to /b/x");
  await page.click("Overwrite");
  expect(page.text(".value-diff")).toContain("The data was modified after");
  expect(page.text(".value-diff"), "the current version must be loaded after the conflict").toContain("version 8");
  await page.click("Write to /b/x");
  await page.click("Overwrite");
  expect(znodes["/b/x"]).toMatchObject({ data: "left", version: 9 });
  expect(page.texts(".report-counts > *")).toEqual(["1 only on the left", "1 identical"]);
  expect(page.text(".report")).not.toContain("/a/x");
  expect(page.root.querySelector(".value-diff")).toBeNull();
  expect(page.text(".report")).toContain("Saved /b/x. Undo…");
  // Undo opens the editor with the value that was overwritten.
  await page.click("Undo…");
  expect(edits).toEqual(["/b/x newer"]);
});

it("copies an ACL, but writes no private data under a different one", async () => {
  const znodes: Znodes = {
    "/a/x": { data: "left", version: 3, acl: MASKED_ACL },
    "/b/x": { data: "right", version: 7, acl: OPEN_ACL },
  };
  const page = await openDiff(znodes);
  await page.click("Write with its ACL to /b/x");
  await page.click("Overwrite");
  expect(page.text(".value-diff")).toContain("This data is private");
  expect(page.writes).toEqual([]);
  // The open ACL of /b/x can be copied in the other direction.
  await page.click("Write with its ACL to /a/x");
  await page.click("Overwrite");
  expect(znodes["/a/x"]!.acl).toEqual(OPEN_ACL);
  expect(page.text(".report")).not.toContain("differ");
});

it("trusts the report that two ACLs differ, although they look equal with their digests masked", async () => {
  const znodes: Znodes = {
    "/a/x": { data: "left", version: 3, acl: MASKED_ACL },
    "/b/x": { data: "right", version: 7, acl: MASKED_ACL },
  };
  const page = await openDiff(znodes);
  // Make the report say that x differs in its ACL too.
  page.services.jobs.all[0]!.report!.differences[0]!.differs = ["data", "acl"];
  await page.click("/a/x");
  await page.click("/a/x");
  await page.click("Write with its ACL to /b/x");
  await page.click("Overwrite");
  expect(znodes["/b/x"]).toMatchObject({ data: "right" });
  expect(page.text(".value-diff")).toContain("This data is private");
  // The row still counts as a difference, because its ACL was not copied.
  expect(page.text(".report")).toContain("1 differ");
});

it("recursively copies a znode that exists on one side only", async () => {
  const page = await openDiff({ "/a/new": { data: "", version: 0 } });
  await page.click("/a/new");
  expect(page.text(".value-diff-sides")).toContain("/b/new does not exist");
  await page.click("Copy recursively to /b/new");
  await page.click("Copy 1 znode to /b/new");
  expect(page.writes).toEqual(["POST /api/jobs/copy", "POST /api/jobs/copy", "POST /api/jobs/diff"]);
  expect(page.text(".report")).not.toContain("only on the left");
});
