// Functions that join, split and compare znode paths.

export const ROOT = "/";

/** The root of ZooKeeper's own znodes. */
export const SYSTEM_PATH = "/zookeeper";

export function joinPath(parent: string, name: string): string {
  return parent === ROOT ? `/${name}` : `${parent}/${name}`;
}

/** The path of the parent. The parent of '/' is '/'. */
export function parentOf(path: string): string {
  return path.slice(0, Math.max(1, path.lastIndexOf("/")));
}

/** The last part of a path, or '' for '/'. */
export function nameOf(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}

/** The paths of all ancestors, from '/' to the parent. The list is empty for '/'. */
export function ancestorsOf(path: string): string[] {
  const ancestors: string[] = [];
  for (let ancestor = path; ancestor !== ROOT;) {
    ancestor = parentOf(ancestor);
    ancestors.unshift(ancestor);
  }
  return ancestors;
}

/** Whether `path` is a descendant of `ancestor`. A path is not under itself. */
export function isUnder(path: string, ancestor: string): boolean {
  return ancestor === ROOT ? path !== ROOT : path.startsWith(`${ancestor}/`);
}

/** Removes the paths that are descendants of another path in the list. */
export function subtreeRoots(paths: readonly string[]): string[] {
  return paths.filter((path) => !paths.some((other) => isUnder(path, other)));
}

/** Whether `path` is `root` or one of its descendants. */
export function isInSubtree(root: string, path: string): boolean {
  return path === root || isUnder(path, root);
}

/** Replaces the last segment of a path. */
export function siblingPath(path: string, name: string): string {
  return joinPath(parentOf(path), name);
}
