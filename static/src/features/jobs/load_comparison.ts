import type { Difference, Job } from "../../api/endpoints";
import type { Services } from "../../ui/services";
import { type DiffSide, loadFileSide, loadHistorySide, loadLiveSide, loadZipSide } from "./diff_side";
import { resolvePath } from "./difference_path";

/** Two values of a znode, which are shown side by side. */
export type Comparison =
  // Both sides are live znodes.
  | { kind: "two-subtrees"; left: DiffSide; right: DiffSide }
  // The left side is the live znode, and the right side is from an uploaded file.
  | { kind: "export-file" | "zip-upload"; left: DiffSide; right: DiffSide }
  // Both sides are from the history, and the left side is the earlier one.
  | { kind: "two-times"; left: DiffSide; right: DiffSide; isDeletedNow: boolean };

/**
 * Loads both values of a znode for which a background job has reported a difference. The job's parameters and its
 * uploaded file determine the kind of comparison.
 */
export async function loadComparison(services: Services, job: Job, difference: Difference): Promise<Comparison> {
  const { api } = services;
  const { parameters } = job;
  const { left: leftRoot = job.path, right: rightRoot, directory: zipDirectory } = parameters;
  const { path: relativePath, differs: differingProperties = [] } = difference;
  const path = resolvePath(String(leftRoot), relativePath);
  const file = services.jobs.uploads.get(job.id);
  const loadingLive = loadLiveSide(api, path);

  if (file && typeof zipDirectory === "string") {
    const [left, right] = await Promise.all([loadingLive, loadZipSide(file, path, zipDirectory, relativePath)]);
    return { kind: "zip-upload", left, right };
  }
  if (file) {
    // If a property such as the ACL differs, the job must have found the znode in the file.
    const mustExistInFile = differingProperties.length > 0;
    const [left, right] = await Promise.all([loadingLive, loadFileSide(file, path, relativePath, mustExistInFile)]);
    return { kind: "export-file", left, right };
  }
  if (typeof rightRoot === "string") {
    const [left, right] = await Promise.all([loadingLive, loadLiveSide(api, resolvePath(rightRoot, relativePath))]);
    return { kind: "two-subtrees", left, right };
  }
  const [live, earlier, later] = await Promise.all([
    loadingLive,
    loadHistorySide(api, path, Number(parameters["from"])),
    loadHistorySide(api, path, Number(parameters["to"])),
  ]);
  return { kind: "two-times", left: earlier, right: later, isDeletedNow: !live.exists && !live.error };
}
