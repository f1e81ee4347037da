// Manipulation and validation of znode paths.
import { escapeInvisible } from "./names";
import { formatCount } from "./numbers";
import { encode } from "../live/topics";

/** An error message that suggests a corrected path includes at most this many of its characters. */
const MAX_SUGGESTION_LENGTH = 60;

export const ROOT = "/";

/** The maximum length of a percent-encoded path, as in zkbridge/protocol/topics.py. */
const MAX_PATH_BYTES = 16_000;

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
  // `encode` percent-encodes the path, so each character of the result is one byte.
  const length = encode(path).length;
  if (length > MAX_PATH_BYTES)
    return (
      `The path is too long. It has ${formatCount(length)} characters when percent-encoded, ` +
      `and ${formatCount(MAX_PATH_BYTES)} are allowed.`
    );
  return "";
}

export interface DecodedName {
  /** The decoded name without its query. */
  text: string;
  /** The parameters of the query, in their order. */
  parameters: { name: string; value: string }[];
}

/**
 * Decodes a percent-encoded znode name. Dubbo, for example, stores whole URLs in names. Returns null if the name is
 * not encoded.
 */
export function decodeName(name: string): DecodedName | null {
  if (!/%[0-9A-Fa-f]{2}/.test(name)) return null;
  const text = tryDecode(name);
  if (text === null || text === name) return null;
  const [url, query] = splitOnce(text, "?");
  const hasScheme = /^[A-Za-z][A-Za-z0-9+.-]*:\/\//.test(url);
  if (query === undefined || !hasScheme) return { text, parameters: [] };
  const parameters = query.split("&").map((pair) => {
    const [key, value = ""] = splitOnce(pair, "=");
    return { name: tryDecode(key) ?? key, value: tryDecode(value) ?? value };
  });
  return { text: url, parameters };
}

function splitOnce(text: string, separator: string): [string, string?] {
  const index = text.indexOf(separator);
  return index < 0 ? [text] : [text.slice(0, index), text.slice(index + 1)];
}

function tryDecode(text: string): string | null {
  try {
    return decodeURIComponent(text);
  } catch {
    return null;
  }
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
