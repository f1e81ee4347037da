// Decides which rows of the tree are highlighted because their znode has just changed.
import type { Row } from "../../live/protocol";
import type { TreeLine } from "./layout";
import type { ChangeSign } from "./row_content";

/** How long a change stays highlighted. The backend keeps listing a deleted child for the same time. */
const CHANGE_HIGHLIGHT_MS = 10_000;

/** Returns the sign for a recent change: "+" if created, "~" if the data changed, "±" if the children did, or "". */
export function getChangeSign(row: Row, now: number, isExpanded: boolean): ChangeSign {
  if (row.changed_at == null || now - row.changed_at >= CHANGE_HIGHLIGHT_MS) return "";
  if (row.change === "created") return "+";
  if (row.change === "data") return "~";
  // The children of an expanded parent show their own changes.
  return row.change === "children" && !isExpanded ? "±" : "";
}

/** Returns when the line's znode changed or was deleted, or null if the row is not highlighted. */
export function getHighlightedChangeTime(line: TreeLine, changeSign: ChangeSign): number | null {
  if (line.kind === "znode" && changeSign) return line.row?.changed_at ?? null;
  // The tombstone records the deletion. Once it has faded, the znode is still listed, but no longer highlighted.
  if (line.kind === "deleted" && !line.tombstone.isFaded) return line.tombstone.at;
  return null;
}

/**
 * Returns the age of a change in seconds. Both times are rounded down to whole seconds first, so that the ages of all
 * rows increase at the same moment and their highlights fade in the same frame.
 */
export function getAgeSeconds(at: number, now: number): number {
  return Math.max(0, Math.floor(now / 1000) - Math.floor(at / 1000));
}
