import { ancestorsOf, isUnder, ROOT } from "../../format/paths";
import type { ViewState } from "../../live/view";

const MAX_AUTO_EXPANDED_APPLICATIONS = 4;
/** The demo lab's classroom election is not expanded automatically. It has its own page and can be very large. */
const CLASSROOM_PATH = "/class";

/** Tracks which znodes of the tree are expanded. */
export class ExpandedPaths {
  readonly paths = new Set([ROOT]);
  /** Paths that have been expanded or collapsed before, and so are not expanded automatically. */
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

  expandAncestors(path: string): void {
    for (const ancestor of ancestorsOf(path)) this.paths.add(ancestor);
  }

  expandWithAncestors(path: string): void {
    this.expandAncestors(path);
    this.paths.add(path);
  }

  /**
   * Expands the znodes of applications (`groups`), such as elections and locks, unless they have been toggled before.
   * It stops once `MAX_AUTO_EXPANDED_APPLICATIONS` paths have been toggled, whether automatically or by the user.
   */
  expandNewApplications({ groups, status }: ViewState): void {
    const applicationPaths = Object.values(groups?.groups ?? {}).map(({ path }) => path);
    for (const path of applicationPaths.sort()) {
      if (this.toggledPaths.size >= MAX_AUTO_EXPANDED_APPLICATIONS) return;
      if (this.toggledPaths.has(path) || (path === CLASSROOM_PATH && status?.lab)) continue;
      this.toggledPaths.add(path);
      this.expandWithAncestors(path);
    }
  }
}
