import type { Job } from "../../api/endpoints";
import { isDryRun, isRestore } from "./job_summary";

/** How often a list of recent jobs drops those that have become too old. */
export const EXPIRY_CHECK_INTERVAL_MS = 60_000;
const MAX_JOBS = 12;
const MAX_AGE_MS = 24 * 3_600_000;

/**
 * Returns the jobs to list in the Jobs popover: those that are running or have ended within the last day. Dry runs of a
 * restore are omitted, because the restore dialog starts them automatically.
 */
export function recentJobs(jobs: readonly Job[], nowMs: number): Job[] {
  return jobs
    .filter((job) => !(isRestore(job) && isDryRun(job)))
    .filter((job) => (job.ended_at ?? nowMs) > nowMs - MAX_AGE_MS)
    .slice(0, MAX_JOBS);
}
