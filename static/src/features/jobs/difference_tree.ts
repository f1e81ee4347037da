// Arranges the differences in a job's report as indented rows. Their paths are relative to the root of the subtree.
import type { Difference } from "../../api/endpoints";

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
  // A stack with the paths of the last row and of the rows that it is nested in, outermost first.
  const ancestors: string[] = [];
  const addRow = (difference: Difference | null, path: string): void => {
    const enclosingPath = ancestors.at(-1);
    const name = enclosingPath ? path.slice(enclosingPath.length + "/".length) : path;
    rows.push({ difference, path, depth: ancestors.length, name });
    ancestors.push(path);
  };
  for (const [index, difference] of differences.entries()) {
    const { path } = difference;
    // Keep only the ancestors of this path. The new row is nested in the last of them.
    while (ancestors.length && !isDescendant(path, ancestors.at(-1)!)) ancestors.pop();
    const parent = getRelativeParent(path);
    const isTopLevel = parent === "";
    const hasParentRow = ancestors.at(-1) === parent;
    const nextPath = differences[index + 1]?.path;
    const needsGroupingRow =
      !isTopLevel && !hasParentRow && nextPath !== undefined && isAtOrUnderSibling(nextPath, path);
    if (needsGroupingRow) addRow(null, parent);
    addRow(difference, path);
  }
  return rows;
}

/** If `path` is "a/x", this is true for "a/y" and "a/y/1", and false for "a/x/1" and "b". */
function isAtOrUnderSibling(otherPath: string, path: string): boolean {
  return isDescendant(otherPath, getRelativeParent(path)) && !isDescendant(otherPath, path);
}

/** Returns "a" for "a/b". The parent of "a" is the root of the subtree, whose relative path is "". */
function getRelativeParent(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf("/")));
}

function isDescendant(path: string, ancestor: string): boolean {
  return path !== ancestor && (ancestor === "" || path.startsWith(`${ancestor}/`));
}
