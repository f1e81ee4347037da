// Tests diffs in which /a is compared with an export file or with its own history, rather than with another path.
// `openDiff(znodes)` returns a page whose fake backend reads and writes `znodes`. `page.openJob` shows a job's report.
import { expect, it } from "vitest";
import type { Job } from "../../../src/api/endpoints";
import { createDiffJob, openDiff, type Znodes } from "./fake_diff_api";

/** Returns a finished job that has compared /a with an uploaded file, and found that the data of /a/x differs. */
function createFileDiffJob(id: string): Job {
  return {
    ...createDiffJob(id, {}),
    kind: "subtree.diff-file",
    parameters: { left: "/a" },
    report: {
      counts: { differs: 1 },
      differences: [{ path: "x", status: "differs", differs: ["data"] }],
      truncated: false,
    },
  };
}

/** Returns an export with a header line, one line per znode, and a footer line. Paths are relative to its root. */
function createExportFile(znodes: { path: string; text: string }[]): File {
  const lines = [{ zooscope: "export", format: 2, path: "/old" }, ...znodes, { end: true, znodes: znodes.length }];
  return new File(
    lines.map((line) => `${JSON.stringify(line)}\n`),
    "a.ndjson",
  );
}

it("cannot expand a difference if the page no longer has the export file, as after a reload", async () => {
  const page = await openDiff({ "/a/x": { data: "current", version: 3 } });
  await page.openJob(createFileDiffJob("file-diff"));
  expect(page.root.querySelector("[data-status=differs] [aria-expanded]")).toBeNull();
});

it("writes a value from the export file to the znode, and then reruns the diff", async () => {
  const znodes: Znodes = { "/a/x": { data: "current", version: 3 } };
  const page = await openDiff(znodes);
  page.server.handlers.unshift(({ pathname }) =>
    pathname === "/api/jobs/diff-file" ? { job: createFileDiffJob("rerun") } : undefined,
  );
  const file = createExportFile([
    { path: "", text: '{"path":"x"}' }, // The root's data resembles the line for x, and must not be mistaken for it.
    { path: "x", text: "exported" },
  ]);
  // The page keeps the uploaded file in memory, under the ID of its job.
  page.services.jobs.uploads.set("file-diff", file);
  await page.openJob(createFileDiffJob("file-diff"));

  // The caption of the left side, the caption of the right side, and a button.
  expect(page.text(".value-diff-sides")).toMatch(/^\/a\/x version 3 Export file\s*Write to \/a\/x$/);
  await page.click("Write to /a/x");
  await page.click("Overwrite");
  expect(znodes["/a/x"]).toMatchObject({ data: "exported", version: 4 });
  expect(page.writes).toEqual(["PUT /api/znodes", "POST /api/jobs/diff-file"]);
});

it("offers to revert an existing znode and to restore a deleted one", async () => {
  // /a/x and /a/old were both deleted between these two times, which are in ms since the Unix epoch.
  const beforeDeletion = 1;
  const afterDeletion = 2;
  // Since then, only /a/x has been re-created.
  const znodes: Znodes = { "/a/x": { data: "current", version: 3 } };
  const page = await openDiff(znodes);
  page.server.handlers.unshift(({ pathname, query }) => {
    // This endpoint returns a znode as it was at the time `at`.
    if (pathname !== "/api/recording/topic") return undefined;
    if (query.get("at") !== String(beforeDeletion)) return { value: { exists: false } };
    // The topic has the form "znode?path=…".
    const path = new URLSearchParams(query.get("topic")!.split("?")[1]).get("path");
    const oldData = "was";
    const stat = { version: 1, data_length: oldData.length };
    return { value: { path, exists: true, data: btoa(oldData), preview_bytes: oldData.length, stat } };
  });
  const job = {
    ...createDiffJob("history-diff", znodes),
    kind: "subtree.diff-history" as const,
    parameters: { left: "/a", from: beforeDeletion, to: afterDeletion },
  };
  job.report!.differences = [
    { path: "x", status: "deleted", differs: [] },
    { path: "old", status: "deleted", differs: [] },
  ];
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
