// Tests the dialog that shows a job, which is a background operation on a subtree.
//
// By default, `createJob` builds a finished job on /app with a `total` of 500 znodes. `done` is the number that it has
// processed. `page.selectedPaths` lists the znodes that the page was told to select.
import { html, nothing } from "lit";
import { expect, it } from "vitest";
import type { Job } from "../../../src/api/endpoints";
import { JobDialog } from "../../../src/features/jobs";
import { renderJobProgress } from "../../../src/features/jobs/job_progress";
import { jobTitle } from "../../../src/features/jobs/job_summary";
import { createJob, OperatorPage, respond } from "./support";

const RENAME = createJob({ kind: "subtree.move", path: "/app/old", parameters: { to: "/app/new" } });

it.each([
  ["/app/new", "Rename /app/old"],
  ["/new", "Move /app/old"],
  ["/app/x/new", "Move /app/old"],
])("titles a move of /app/old to %s as %s, depending on whether the parent changes", (to, title) => {
  expect(jobTitle({ ...RENAME, parameters: { to } })).toBe(title);
});

it("shows no progress bar for an ended job that changed nothing", () => {
  const hasBar = (job: Partial<Job>) => renderJobProgress(createJob(job)) !== nothing;
  expect(hasBar({ state: "running", total: null })).toBe(true);
  expect(hasBar({ state: "done", done: 500 })).toBe(true);
  expect(hasBar({ state: "canceled", done: 20 })).toBe(true);
  expect(hasBar({ state: "done", done: 0 })).toBe(false);
  expect(hasBar({ state: "done", done: 500, parameters: { dry_run: true } })).toBe(false);
});

/** Opens the dialog as if the user had just started the rename, which is now in `state`. */
async function openRename(state: Job["state"]): Promise<OperatorPage> {
  const page = await OperatorPage.create();
  page.services.jobs.all = [{ ...RENAME, state }];
  await page.open(new JobDialog(RENAME.id));
  return page;
}

it("selects the renamed znode if the job is already done", async () => {
  expect((await openRename("done")).selectedPaths).toEqual(["/app/new"]);
});

it("keeps the selection if the rename has failed", async () => {
  expect((await openRename("failed")).selectedPaths).toEqual([]);
});

it("selects the renamed znode when a running job finishes", async () => {
  const page = await openRename("running");
  expect(page.selectedPaths).toEqual([]);
  // The next poll reports the job as done.
  page.server.handlers.unshift(respond("/api/jobs", { jobs: [RENAME] }));
  await page.services.jobs.refresh();
  await page.settle();
  expect(page.selectedPaths).toEqual(["/app/new"]);
  expect(page.text("h2")).toBe("Rename /app/old");
});

it.each<[Partial<Job>, string | null]>([
  [{ kind: "subtree.copy", parameters: { to: "/there" } }, "/there"],
  [{ kind: "subtree.import", parameters: { dry_run: false } }, "/app"],
  [{ kind: "subtree.import", parameters: { dry_run: true } }, null],
  [{ kind: "subtree.copy", parameters: { to: "/there" }, state: "canceled" }, null],
  [{ kind: "subtree.delete" }, null],
])("links the result of %j to %s", async (job, path) => {
  const page = await OperatorPage.create();
  await page.openJob(createJob(job));
  if (path === null) return expect(page.text()).not.toContain("Show in tree");
  await page.click("Show in tree");
  expect(page.selectedPaths).toEqual([path]);
  expect(page.services.dialogs.current).toBeNull();
});

it("opens a finished job from the tray of jobs, closes the tray, and keeps the selection", async () => {
  const page = await OperatorPage.create(respond("/api/jobs", { jobs: [RENAME] }));
  await page.render(html`<zs-job-tray-button></zs-job-tray-button><zs-job-tray></zs-job-tray>`);
  await page.click("Jobs: none running");
  await page.click("Rename /app/old");
  expect(page.text("#dialog-title")).toBe("Rename /app/old");
  expect(page.texts(".tray")).toEqual([]);
  expect(page.selectedPaths).toEqual([]);
});
