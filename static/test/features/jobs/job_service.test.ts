import { beforeEach, expect, it, type MockInstance, vi } from "vitest";
import { FakeApi } from "../../../gallery/fake_api";
import { ApiClient } from "../../../src/api/client";
import type { Job } from "../../../src/api/endpoints";
import { JobService } from "../../../src/features/jobs";
import { DialogManager } from "../../../src/ui/dialog_manager";
import { PermissionStore } from "../../../src/ui/permission_store";
import { ToastQueue } from "../../../src/ui/toasts";
import { createJob } from "./support";

/** The service polls this often while a job is running. */
const POLL_INTERVAL_MS = 600;
/** The service waits this long after a failed poll. */
const RETRY_DELAY_MS = 4_000;

// `createJob` returns a job that deletes /app.
const RUNNING = createJob({ state: "running" });
const DELETE_REQUEST = { body: { path: "/a", confirm: "/a", znodes: 1 } };

let listedJobs: Job[];
let toastTitles: () => string[];
let server: FakeApi;
let fetchSpy: MockInstance<typeof fetch>;
let jobs: JobService;

const pollCount = (): number => server.requests.filter(({ method }) => method === "GET").length;

beforeEach(() => {
  listedJobs = [RUNNING];
  server = new FakeApi();
  server.handlers.push(({ method }) => (method === "GET" ? { jobs: listedJobs } : [202, { job: RUNNING }]));
  fetchSpy = vi.spyOn(server, "fetch");
  const client = new ApiClient(() => {}, server.fetch);
  const toasts = new ToastQueue();
  const addToast = vi.spyOn(toasts, "add");
  toastTitles = () => addToast.mock.calls.map(([, title]) => title);
  jobs = new JobService(client, toasts, new PermissionStore(client), new DialogManager());
});

it("polls at most twice per second while a job is running, then stops and shows a toast", async () => {
  await jobs.refresh();
  await vi.advanceTimersByTimeAsync(6_000);
  expect(pollCount()).toBeGreaterThan(5);
  expect(pollCount()).toBeLessThanOrEqual(12);
  listedJobs = [createJob({ state: "done" })];
  await vi.advanceTimersByTimeAsync(1_000);
  const finalCount = pollCount();
  await vi.advanceTimersByTimeAsync(60_000);
  expect(pollCount()).toBe(finalCount);
  expect(toastTitles()).toEqual(["Delete /app: done."]);
});

it("shows no toast for a job that ended before the page was opened", async () => {
  listedJobs = [createJob({ state: "failed" })];
  await jobs.refresh();
  expect(toastTitles()).toEqual([]);
  expect(jobs.all).toHaveLength(1);
});

it("polls more slowly while requests fail", async () => {
  await jobs.refresh();
  // Without handlers, every request fails.
  server.handlers.length = 0;
  await vi.advanceTimersByTimeAsync(POLL_INTERVAL_MS);
  const initialCount = pollCount();
  await vi.advanceTimersByTimeAsync(3 * RETRY_DELAY_MS);
  expect(pollCount() - initialCount).toBe(3);
  expect(jobs.running).toHaveLength(1);
});

it("shows no toast for a job that a caller is waiting for", async () => {
  await jobs.start("/api/jobs/delete", DELETE_REQUEST);
  const result = jobs.waitFor(RUNNING.id);
  listedJobs = [createJob({ state: "canceled", done: 412 })];
  await vi.advanceTimersByTimeAsync(POLL_INTERVAL_MS);
  expect(await result).toMatchObject({ state: "canceled", done: 412 });
  expect(toastTitles()).toEqual([]);
});

it("returns the error and does not retry if a job is rejected", async () => {
  server.handlers.unshift(() => [409, { problem: { code: "too-many", message: "The job queue is full.", hint: "" } }]);
  expect(await jobs.start("/api/jobs/delete", DELETE_REQUEST)).toMatchObject({
    ok: false,
    problem: { code: "too-many" },
  });
  expect(server.requests).toHaveLength(1);
});

it("keeps polling a new job if a list from before its start arrives late", async () => {
  // The server has listed no jobs, but its response is delayed.
  let deliverEmptyList!: () => void;
  fetchSpy.mockReturnValueOnce(
    new Promise((resolve) => (deliverEmptyList = () => resolve(Response.json({ jobs: [] })))),
  );
  const delayedRefresh = jobs.refresh();

  await jobs.start("/api/jobs/delete", DELETE_REQUEST);
  const onEnd = vi.fn();
  void jobs.waitFor(RUNNING.id).then(onEnd);
  deliverEmptyList();
  await delayedRefresh;

  const finishedJob = createJob({ id: RUNNING.id, state: "done" });
  listedJobs = [finishedJob];
  await vi.advanceTimersByTimeAsync(POLL_INTERVAL_MS);
  expect(onEnd).toHaveBeenCalledWith(finishedJob);
});
