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
