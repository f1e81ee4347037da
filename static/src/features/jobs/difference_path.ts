// Resolves the paths in a job's report, which are relative to the root of a subtree.
import type { Difference, Job } from "../../api/endpoints";
import { joinPath } from "../../format/paths";

/** Returns the absolute path of a difference, or null if the znode exists only in an uploaded file. */
export function resolveDifferencePath(job: Job, { path, status }: Difference): string | null {
  const { to: destinationRoot, right: rightRoot } = job.parameters;
  // A diff compares a left and a right side. The right side has no root if it is an uploaded file.
  if (status === "only-right") return typeof rightRoot === "string" ? resolvePath(rightRoot, path) : null;
  // A job without a destination works on the subtree at `job.path`.
  if (typeof destinationRoot !== "string") return resolvePath(job.path, path);
  // A job with a destination reports the znodes there, except for those that a move has left at the source.
  const wasLeftAtSource = isMove(job) && status === "skip";
  return resolvePath(wasLeftAtSource ? job.path : destinationRoot, path);
}

export function resolvePath(root: string, relativePath: string): string {
  return relativePath ? joinPath(root, relativePath) : root;
}

/** Only the report of a move has a count of moved znodes. */
function isMove(job: Job): boolean {
  return job.report?.counts["moved"] !== undefined;
}
