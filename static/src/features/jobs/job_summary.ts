// Describes a background job, such as copying a subtree, based on its kind and parameters.
import type { Job } from "../../api/endpoints";
import { truncateName } from "../../format/truncated_names";
import { parentOf } from "../../format/paths";

const VERBS: Record<string, string> = {
  "subtree.delete": "Delete",
  "subtree.copy": "Copy",
  "subtree.move": "Move",
  "subtree.acl": "Set ACLs under",
  "subtree.import": "Import into",
  "subtree.diff": "Diff",
};

/** Returns a title such as "Delete /config". */
export function jobTitle(job: Job): string {
  return `${jobVerb(job)} ${truncateName(job.path)}`;
}

export function jobVerb(job: Job): string {
  let verb = VERBS[job.kind] ?? job.kind;
  if (isRename(job)) verb = "Rename";
  else if (isRestore(job)) verb = "Restore";
  else if (isZipUpload(job)) verb = "Upload to";
  else if (isFilteredDelete(job)) verb = "Delete by filter under";
  return isDryRun(job) ? `Dry run: ${verb.toLowerCase()}` : verb;
}

export function isDryRun(job: Job): boolean {
  return job.parameters["dry_run"] === true;
}

/** A rename is a move within the same parent. */
export function isRename({ kind, path, parameters: { to } }: Job): boolean {
  return kind === "subtree.move" && typeof to === "string" && parentOf(to) === parentOf(path);
}

/** A restore is an import from the history. Its `before` parameter identifies the deletion that it undoes. */
export function isRestore(job: Job): boolean {
  return Boolean(job.parameters["before"]);
}

function isFilteredDelete(job: Job): boolean {
  return "pattern" in job.parameters;
}

/** Whether the job imports a zip, as opposed to an export file. */
export function isZipUpload(job: Job): boolean {
  return job.parameters["format"] === "zip";
}

/** Whether the job's report lists changes that were made. The report of a dry run or aborted job lists planned ones. */
export function wasApplied(job: Job): boolean {
  // A filtered delete reports only completed deletions, even if it was stopped.
  return (job.state === "done" || isFilteredDelete(job)) && !isDryRun(job);
}

/** Returns the root of the subtree that a completed copy, move or import has written, or null. */
export function writtenRoot(job: Job): string | null {
  if (!wasApplied(job)) return null;
  if (job.kind === "subtree.import") return job.path;
  const { to } = job.parameters;
  return (job.kind === "subtree.copy" || job.kind === "subtree.move") && typeof to === "string" ? to : null;
}
