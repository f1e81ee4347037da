// Labels and arranges the differences in a job's report. Their paths are relative to the root of the subtree.
import type { Difference, Job } from "../../api/endpoints";
import { MISSING_VALUE_LABELS } from "../../format/missing_value";
import { joinPath } from "../../format/paths";

/**
 * The statuses that a difference can have, in display order. `appliedLabel` replaces `label` once the change has been
 * made.
 */
export const DIFFERENCE_STATUSES: Record<string, { sign: string; label: string; appliedLabel?: string }> = {
  conflict: { sign: "!", label: "in conflict" },
  "no-acl": { sign: "!", label: "with hidden ACL digests" },
  refused: { sign: "!", label: "rejected" },
  differs: { sign: "≠", label: "differ" },
  unreadable: { sign: "?", label: "unreadable" },
  "only-left": { sign: "−", label: "only on the left" },
  "only-right": { sign: "+", label: "only on the right" },
  create: { sign: "+", label: "to create", appliedLabel: "created" },
  overwrite: { sign: "~", label: "to overwrite", appliedLabel: "overwritten" },
  delete: { sign: "−", label: "to delete", appliedLabel: "deleted" },
  changed: { sign: "~", label: "changed" },
  created: { sign: "+", label: "created" },
  deleted: { sign: "−", label: "deleted" },
  moved: { sign: "→", label: "moved" },
  keep: { sign: "=", label: "kept" },
  skip: { sign: "·", label: "skipped" },
  same: { sign: "=", label: "identical" },
};

/** Labels the entries of `Difference.differs`, which say what differs or why a znode was skipped. */
const DETAIL_LABELS: Record<string, string> = {
  data: "data",
  acl: "ACL",
  kind: "type",
  unreadable: "unreadable",
  secret: "password digest unknown",
  withheld: "no permission to copy the digest",
  digests: "password digest not compared",
  written: "written, value not recorded",
  ...MISSING_VALUE_LABELS,
  // The reasons why a move skips a znode.
  differs: "exists with different content",
  ephemeral: "is ephemeral",
  below: "parent was skipped",
  changed: "changed in the meantime",
  // The reasons why a filtered delete or an upload does not delete a znode.
  children: "has children",
  "dot-file": "dot file",
  "unsafe-name": "not a valid file name",
  omitted: "omitted from the download",
};

export function formatDifferenceStatus(status: string, isApplied: boolean): string {
  const { label = status, appliedLabel = label } = DIFFERENCE_STATUSES[status] ?? {};
  return isApplied ? appliedLabel : label;
}

export function formatDifferenceDetails({ differs = [] }: Difference): string {
  return differs.map((detail) => DETAIL_LABELS[detail] ?? detail).join(", ");
}

/** Returns the absolute path of a difference, or null if the znode exists only in an uploaded file. */
export function resolveDifferencePath(job: Job, { path, status }: Difference): string | null {
  const { to: destinationRoot, right: rightRoot } = job.parameters;
  // The right side of a diff has no root if it is an uploaded file.
  if (status === "only-right") return typeof rightRoot === "string" ? resolvePath(rightRoot, path) : null;
  // Only the report of a move has a count of moved znodes.
  const isMove = job.report?.counts["moved"] !== undefined;
  const wasLeftAtSource = isMove && status === "skip";
  const isAtDestination = typeof destinationRoot === "string" && !wasLeftAtSource;
  return resolvePath(isAtDestination ? destinationRoot : job.path, path);
}

export function resolvePath(root: string, relativePath: string): string {
  return relativePath ? joinPath(root, relativePath) : root;
}

export interface DifferenceRow {
  /** Null for a row that only groups several differences under their parent. */
  difference: Difference | null;
  path: string;
  depth: number;
  /** The path relative to the parent row. */
  name: string;
}

/**
 * Arranges differences as a tree. They must be sorted by path segment, so that parents come first.
 *
 * For example, "a/x", "a/y" and "b/z" become a grouping row "a" with the rows "x" and "y" below it, and a row "b/z".
 */
export function buildDifferenceTree(differences: readonly Difference[]): DifferenceRow[] {
  const rows: DifferenceRow[] = [];
  // The paths of the rows that enclose the next row, outermost first.
  const ancestors: string[] = [];
  const addRow = (difference: Difference | null, path: string): void => {
    const enclosingPath = ancestors.at(-1);
    const name = enclosingPath ? path.slice(enclosingPath.length + "/".length) : path;
    rows.push({ difference, path, depth: ancestors.length, name });
    ancestors.push(path);
  };
  for (const [index, difference] of differences.entries()) {
    const { path } = difference;
    // Close the rows that do not contain this path.
    while (ancestors.length && !isDescendant(path, ancestors.at(-1)!)) ancestors.pop();
    const parent = getRelativeParent(path);
    const lacksParentRow = parent !== "" && ancestors.at(-1) !== parent;
    const nextPath = differences[index + 1]?.path;
    const isNextInSiblingBranch =
      nextPath !== undefined && isDescendant(nextPath, parent) && !isDescendant(nextPath, path);
    // "a/x" followed by "a/y" needs a grouping row "a". Followed by "a/x/1", it does not: that row nests under "a/x".
    if (lacksParentRow && isNextInSiblingBranch) addRow(null, parent);
    addRow(difference, path);
  }
  return rows;
}

/** Returns "a" for "a/b". The parent of "a" is the root of the subtree, whose relative path is "". */
function getRelativeParent(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf("/")));
}

function isDescendant(path: string, ancestor: string): boolean {
  return path !== ancestor && (ancestor === "" || path.startsWith(`${ancestor}/`));
}
