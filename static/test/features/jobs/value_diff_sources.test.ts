// Tests diffs in which /a is compared with an export file or with its own history, rather than with another path.
import { expect, it } from "vitest";
import { createDiffJob, openDiff, type Znodes } from "./fake_diff_api";

it("shows the values from an export file only while the page still has the file", async () => {
  const znodes: Znodes = { "/a/x": { data: "current", version: 3 } };
  const page = await openDiff(znodes);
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
  // The report says that x differs. A diff against a file has no `right` parameter.
  const report = {
    counts: { differs: 1 },
    differences: [{ path: "x", status: "differs", differs: ["data"] }],
    truncated: false,
  };
  const fileDiffJob = (id: string) => ({ ...createDiffJob(id, znodes), parameters: { left: "/a" }, report });
  page.server.handlers.unshift(({ pathname }) =>
    pathname === "/api/jobs/diff-file" ? { job: fileDiffJob("rerun") } : undefined,
  );
  await page.openJob(fileDiffJob("file-diff"));
  expect(
    page.root.querySelector("[data-status=differs] [aria-expanded]"),
    "without the file, as after a reload, the row must not be expandable",
  ).toBeNull();

  // The page keeps the uploaded file in memory, under the ID of its job.
  page.services.jobs.uploads.set("file-diff", file);
  await page.openJob(fileDiffJob("file-diff"));
  await page.click("/a/x");
  expect(page.text(".value-diff-sides")).toMatch(/^\/a\/x version 3 Export file\s*Write to \/a\/x$/);
  await page.click("Write to /a/x");
  expect(znodes["/a/x"]).toMatchObject({ data: "exported", version: 4 });
  expect(page.writes).toEqual(["PUT /api/znodes", "POST /api/jobs/diff-file"]);
});

it("offers to revert an existing znode and to restore a deleted one", async () => {
  const znodes: Znodes = { "/a/x": { data: "current", version: 3 } };
  const page = await openDiff(znodes);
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
  const job = { ...createDiffJob("history-diff", znodes), parameters: { left: "/a", from: 1, to: 2 } };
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
