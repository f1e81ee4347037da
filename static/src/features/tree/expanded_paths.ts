import { ancestorsOf, isUnder, ROOT } from "../../format/paths";
import type { ViewState } from "../../live/view";

/**
 * Automatic expansion only gives a new tree something to show. It stops once this many paths have been toggled,
 * whether automatically or by the user.
 */
const MAX_TOGGLES_FOR_AUTO_EXPANSION = 4;
/** The demo lab's classroom election is not expanded automatically. It has its own page and can be very large. */
const CLASSROOM_PATH = "/class";

/** Tracks which znodes of the tree are expanded. */
export class ExpandedPaths {
  readonly paths = new Set([ROOT]);
  /**
   * The paths that the user has expanded or collapsed, and the applications that were expanded automatically. A path
   * that was opened only to reveal something under it does not count, because that was not a choice about the path.
   */
  private readonly toggledPaths = new Set<string>();

  expand(path: string): void {
    this.paths.add(path);
    this.toggledPaths.add(path);
  }

  /** Collapses a znode and its descendants. */
  collapse(path: string): void {
    for (const other of this.paths) {
      if (other === path || isUnder(other, path)) this.paths.delete(other);
    }
    this.toggledPaths.add(path);
  }

  /** Reveals a znode. This does not count as a toggle. */
  expandAncestors(path: string): void {
    for (const ancestor of ancestorsOf(path)) this.paths.add(ancestor);
  }

  /** Reveals a znode's children. This does not count as a toggle. */
  expandWithAncestors(path: string): void {
    this.expandAncestors(path);
    this.paths.add(path);
  }

  /** Expands the znodes of applications (`groups`), such as elections and locks, unless they were toggled before. */
  expandNewApplications({ groups, status }: ViewState): void {
    const applicationPaths = Object.values(groups?.groups ?? {}).map(({ path }) => path);
    for (const path of applicationPaths.sort()) {
      if (this.toggledPaths.size >= MAX_TOGGLES_FOR_AUTO_EXPANSION) return;
      if (this.toggledPaths.has(path) || (path === CLASSROOM_PATH && status?.lab)) continue;
      this.toggledPaths.add(path);
      this.expandWithAncestors(path);
    }
  }
}
