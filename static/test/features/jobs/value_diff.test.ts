// Tests the report of a diff job. Clicking a path in the report shows both values, with buttons to copy either one.
import { beforeEach, expect, it } from "vitest";
import type { FakeRequest } from "../../../gallery/fake_api";
import type { Job } from "../../../src/api/endpoints";
import { DiffDialog } from "../../../src/features/jobs";
import { createJob, OperatorPage } from "./support";

const OPEN_ACL = [{ scheme: "world", id: "anyone", perms: "cdrwa" }];

let page: OperatorPage;
let znodes: Record<string, { data: string; version: number; acl?: object[] }>;

/** Returns a finished job that compares /a (left) with /b (right). Like the server, it reports relative paths. */
function diffJob(id: string): Job {
  const pairs = ["x", "new"].map((path) => ({ path, left: znodes[`/a/${path}`]!, right: znodes[`/b/${path}`] }));
  const differences = pairs.flatMap(({ path, left, right }) => {
    if (!right) return [{ path, status: "only-left", differs: [] }];
    return left.data === right.data ? [] : [{ path, status: "differs", differs: ["data"] }];
  });
  const countStatus = (kind: string): number => differences.filter(({ status }) => status === kind).length;
  const report = {
    counts: { differs: countStatus("differs"), "only-left": countStatus("only-left"), same: 2 - differences.length },
    differences,
    truncated: false,
  };
  return createJob({
    id,
    kind: "subtree.diff",
    path: "/a",
    state: "done",
    message: "",
    parameters: { left: "/a", right: "/b" },
    report,
    problem: null,
    done: 2,
    total: 2,
  });
}

function readZnode(path: string): object {
  const znode = znodes[path];
  if (!znode) return { exists: false };
  const stat = { version: znode.version, mzxid: "0x9", aversion: 0 };
  return { exists: true, data: btoa(znode.data), acl: znode.acl ?? OPEN_ACL, stat };
}

function writeZnode({ path, body }: FakeRequest): object {
  const znode = znodes[path]!;
  const { version, data } = body as { version: number; data: { value: string } };
  if (version !== znode.version) {
    const problem = { code: "wrong-version", message: "The data was modified after you loaded it.", hint: "" };
    return [409, { problem }];
  }
  znode.data = atob(data.value);
  znode.version += 1;
  return { result: "ok" };
}

/** A fake REST API that reads and writes `znodes`. */
function handleRequest(request: FakeRequest): object | undefined {
  switch (request.pathname) {
    case "/api/znodes":
      return request.method === "GET" ? readZnode(request.path) : writeZnode(request);
    case "/api/acl":
      znodes[request.path]!.acl = (request.body as { acl: object[] }).acl;
      return { result: "ok" };
    case "/api/jobs/copy": {
      const { path, to } = request.body as { path: string; to: string };
      znodes[to] = znodes[path]!;
      return { job: createJob({ id: "copy", kind: "subtree.copy" }) };
    }
    case "/api/jobs/diff":
      return { job: diffJob("rerun") };
    default:
      return undefined;
  }
}

beforeEach(async () => {
  // The data of x differs, and "new" exists only on the left.
  znodes = {
    "/a/x": { data: "left", version: 3 },
    "/b/x": { data: "right", version: 7 },
    "/a/new": { data: "", version: 0 },
  };
  page = await OperatorPage.create(handleRequest);
  await page.openJob(diffJob("initial"));
});

it("names both sides and counts the differences", () => {
  expect(page.text(".dialog")).toMatch(/^Diff Left: \/a Right: \/b/);
  expect(page.texts(".report-counts > *")).toEqual(["1 differ", "1 only on the left", "0 identical"]);
});

it("labels a last known value, and does not offer to write it", async () => {
  // During an outage, the server returns its last known value, marked with `stale_since` and without a stat or ACL.
  page.server.handlers.unshift(({ path }) =>
    path === "/a/x" ? { exists: true, data: btoa("old"), stale_since: 1_000 } : undefined,
  );
  await page.click("/a/x");
  expect(page.text(".value-diff-sides")).toBe("/a/x version unknown (last known state) /b/x version 7");
  expect(page.root.querySelector(".value-diff-acls"), "an unknown ACL must not be shown as a difference").toBeNull();
});

it("writes with a version check, reruns the diff and offers to undo", async () => {
  const edits: string[] = [];
  page.services.editor.open = (path, value) => void edits.push(`${path} ${new TextDecoder().decode(value)}`);
  await page.click("/a/x");
  expect(page.text(".value-diff-sides")).toContain("/a/x version 3");
  // Another client writes first, so the first attempt fails its version check.
  znodes["/b/x"] = { data: "newer", version: 8 };
  await page.click("Write to /b/x");
  expect(page.text(".value-diff")).toContain("The data was modified after");
  expect(page.text(".value-diff"), "the current version must be loaded after the conflict").toContain("version 8");
  await page.click("Write to /b/x");
  expect(znodes["/b/x"]).toMatchObject({ data: "left", version: 9 });
  expect(page.texts(".report-counts > *")).toEqual(["0 differ", "1 only on the left", "1 identical"]);
  expect(page.text(".report")).not.toContain("/a/x");
  expect(page.root.querySelector(".value-diff")).toBeNull();
  expect(page.text(".report")).toContain("Saved /b/x. Undo…");
  // Undo opens the editor with the value that was overwritten.
  await page.click("Undo…");
  expect(edits).toEqual(["/b/x newer"]);
});

it("copies an ACL unless it has masked digests", async () => {
  // The server replaces password digests with "•••", so the browser cannot copy them.
  znodes["/a/x"]!.acl = [{ scheme: "digest", id: "bob:•••", perms: "r" }];
  await page.click("/a/x");
  await page.click("Write to /b/x");
  expect(page.text(".value-diff")).toContain("Its ACL contains password digests");
  expect(page.writes, "only the data must be written").toEqual(["PUT /api/znodes"]);
  // The open ACL of /b/x can be copied in the other direction.
  await page.click("Write to /a/x");
  expect(znodes["/a/x"]!.acl).toEqual(OPEN_ACL);
  expect(page.text(".report")).toContain("0 differ");
});

it("trusts the report that two ACLs differ, although they look equal with their digests masked", async () => {
  znodes["/a/x"]!.acl = znodes["/b/x"]!.acl = [{ scheme: "digest", id: "bob:•••", perms: "r" }];
  // Make the report say that x differs in its ACL too.
  page.services.jobs.all[0]!.report!.differences[0]!.differs = ["data", "acl"];
  await page.click("/a/x");
  await page.click("Write to /b/x");
  expect(znodes["/b/x"]).toMatchObject({ data: "left" });
  expect(page.text(".value-diff")).toContain("Its ACL contains password digests");
  // The row still counts as a difference, because its ACL was not copied.
  expect(page.text(".report")).toContain("1 differ");
});

it("recursively copies a znode that exists on one side only", async () => {
  await page.click("/a/new");
  expect(page.text(".value-diff-sides")).toContain("/b/new does not exist");
  await page.click("Copy recursively to /b/new");
  expect(page.writes).toEqual(["POST /api/jobs/copy", "POST /api/jobs/diff"]);
  expect(page.text(".report")).toContain("0 only on the left");
});

it("copies all differences after a dry run", async () => {
  const copies: unknown[] = [];
  page.server.handlers.unshift(({ pathname, body }) => {
    if (pathname === "/api/subtree") return { exists: true, znodes: 2 };
    if (pathname !== "/api/jobs/copy") return undefined;
    copies.push(body);
    const { path, dry_run } = body as { path: string; dry_run: boolean };
    return {
      job: {
        id: `copy${copies.length}`,
        kind: "subtree.copy",
        path,
        state: "done",
        parameters: { to: "/b", dry_run },
        report: { counts: { create: 1, overwrite: 1 }, differences: [] },
      },
    };
  });
  // The dialog looks up the other path in the fake znode tree.
  page.forest.add("/b");
  await page.open(new DiffDialog("/a"));
  await page.fill("Other path", "/b");
  await page.click("Diff");
  expect(page.text(".button-row")).toContain("Copy all to the left…");
  await page.click("Copy all to the right…");
  // "Copy all" overwrites the data and ACLs of the right side. An empty `cluster` means the current one.
  const body = {
    path: "/a",
    to: "/b",
    cluster: "",
    existing: "overwrite",
    ephemerals: "skip",
    acl: true,
    parents: true,
  };
  expect(copies).toEqual([{ ...body, dry_run: true }]);
  await page.click("Create 1, overwrite 1");
  expect(copies.slice(1)).toEqual([{ ...body, dry_run: false }]);
});

it("shows the values from an export file only while the page still has the file", async () => {
  const line = (path: string, text: string) => `${JSON.stringify({ path, text })}\n`;
  const file = new File(
    [
      '{"zooscope":"export","format":2,"path":"/old"}\n',
      // The data of the root resembles the entry for x, and must not be mistaken for it.
      line("", '{"path":"x"}'),
      line("x", "exported"),
      '{"end":true,"znodes":2}\n',
    ],
    "a.ndjson",
  );
  // A diff against a file has no `right` parameter.
  const fileDiffJob = (id: string) => ({ ...diffJob(id), parameters: { left: "/a" } });
  page.server.handlers.unshift(({ pathname }) =>
    pathname === "/api/jobs/diff-file" ? { job: fileDiffJob("rerun") } : undefined,
  );
  await page.openJob(fileDiffJob("file-diff"));
  expect(
    page.root.querySelector("[data-status=differs] [aria-expanded]"),
    "without the file, as after a reload, the row must not be expandable",
  ).toBeNull();
  page.services.jobs.uploads.set("file-diff", file);
  await page.openJob(fileDiffJob("file-diff"));
  await page.click("/a/x");
  expect(page.text(".value-diff-sides")).toMatch(/^\/a\/x version 3 Export file\s*Write to \/a\/x$/);
  await page.click("Write to /a/x");
  expect(znodes["/a/x"]).toMatchObject({ data: "exported", version: 4 });
  expect(page.writes).toEqual(["PUT /api/znodes", "POST /api/jobs/diff-file"]);
});

it("offers to revert an existing znode and to restore a deleted one", async () => {
  // The job compares /a at two times in the history, 1 and 2 ms after the Unix epoch. It reports that x and "old" were
  // deleted in between. Since then, /a/x has been re-created, but /a/old has not.
  page.server.handlers.unshift(({ pathname, query }) => {
    // This endpoint returns a znode as it was at the time `at`.
    if (pathname !== "/api/recording/topic") return undefined;
    const isBeforeDeletion = query.get("at") === "1";
    if (!isBeforeDeletion) return { value: { exists: false } };
    const path = query.get("topic") ?? "";
    return { value: { path, exists: true, data: btoa("was"), preview: 3, stat: { version: 1, data_length: 3 } } };
  });
  const job = { ...diffJob("history-diff"), parameters: { left: "/a", from: 1, to: 2 } };
  job.report!.differences = ["x", "old"].map((path) => ({
    path,
    status: "deleted",
    differs: [],
  }));
  // Reverting is offered only if an editor is available.
  page.services.editor.open = () => {};
  await page.openJob(job);
  // The dates are in 1969 or 1970, depending on the time zone.
  expect(page.text(".dialog")).toMatch(/^Diff \/a ?From .* 19\d\d [\d:]+ to .* 19\d\d [\d:]+/);
  await page.click("/a/x");
  expect(page.text(".value-diff-sides")).toContain("Revert…");
  await page.click("/a/old");
  expect(page.text(".value-diff-sides")).not.toContain("Revert…");
  await page.click("Restore…");
  expect(page.text("#dialog-title")).toBe("Restore /a/old");
});
