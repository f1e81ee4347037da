// Joins, splits, compares and validates znode paths.
import { encode as percentEncode } from "../live/topics";
import { escapeInvisible } from "./names";
import { formatCount } from "./numbers";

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

/** An error message that suggests a corrected path includes at most this many of its characters. */
const MAX_SUGGESTION_LENGTH = 60;

/** The backend's limit for a percent-encoded path. It must match `MAX_PATH_BYTES` in zkbridge/protocol/topics.py. */
const MAX_ENCODED_LENGTH = 16_000;

export function isValidPath(path: string): boolean {
  return getPathError(path) === "";
}

/** Returns an error message for a path that the user entered, or "" if it is valid. */
export function getPathError(path: string): string {
  if (path === "") return "Enter a path, such as /election.";
  if (!path.startsWith("/")) {
    const suggestion = path.trim().replace(/^\/+/, "").slice(0, MAX_SUGGESTION_LENGTH);
    return `A path must start with '/': try /${escapeInvisible(suggestion)}.`;
  }
  if (path === ROOT) return "";
  if (path.endsWith("/")) return "A path must not end with '/'.";
  for (const segment of path.slice(1).split("/")) {
    if (segment === "") return "The path contains '//'. Names cannot be empty.";
    if (segment === "." || segment === "..") return `ZooKeeper has no relative paths. '${segment}' cannot be a name.`;
  }
  // ZooKeeper rejects control characters, surrogates, the private use area and the last 16 UTF-16 code units.
  // eslint-disable-next-line no-control-regex
  const invalidCharacter = /[\u0000-\u001f\u007f-\u009f\ud800-\uf8ff\ufff0-\uffff]/.exec(path);
  if (invalidCharacter)
    return (
      `ZooKeeper does not allow the character ${escapeInvisible(invalidCharacter[0])} ` +
      `in a name (position ${invalidCharacter.index + 1}).`
    );
  const length = percentEncode(path).length;
  if (length > MAX_ENCODED_LENGTH)
    return (
      `The path is too long. It has ${formatCount(length)} characters when percent-encoded, ` +
      `and ${formatCount(MAX_ENCODED_LENGTH)} are allowed.`
    );
  return "";
}

interface NameOptions {
  /** Whether missing parents are created. If so, the name may contain slashes. */
  parents?: boolean;
  /** Whether the server appends a sequence number. If so, the name may be empty. */
  sequential?: boolean;
}

/** Returns an error message for the name of a new znode, or "" if the name is valid. */
export function getNameError(parent: string, name: string, { parents, sequential = false }: NameOptions = {}): string {
  if (name === "" && !sequential) return "Enter a name.";
  if (name.startsWith("/")) return "A name cannot start with '/'.";
  if (name.includes("/") && !parents) return "A name cannot contain '/', unless you create missing parents.";
  // Validate a sequential name with a placeholder for the ten digits that the server appends.
  return getPathError(joinPath(parent, sequential ? name + "0".repeat(10) : name));
}
