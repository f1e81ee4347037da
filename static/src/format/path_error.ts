import { encode as percentEncode } from "../live/topics";
import { escapeInvisible } from "./names";
import { formatCount } from "./numbers";
import { ROOT } from "./paths";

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
