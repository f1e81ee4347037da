// Prepares the review, which is the diff that the user confirms before saving. As in a merge, "mine" is the user's
// value, and "theirs" is the value in ZooKeeper, which another client may have changed.
import { bytesEqual } from "../../format/bytes";
import { chooseDiffTexts, type DiffTexts } from "./diff_texts";
import type { VersionedData } from "./versioned_data";
import { type EditableValue, toContentBytes } from "./editable_value";
import { applyEncodings, EncodeError } from "./encodings";
import { mergeValues } from "./merge_values";

export interface Review extends DiffTexts {
  /** The version that saving would replace. */
  target: VersionedData;
  /** The editable form of `target`. */
  theirs: EditableValue;
  /** The value that would be saved. */
  mine: EditableValue;
  /** The encoded bytes of `mine`. */
  data: Uint8Array;
  /** Whether `mine` includes concurrent changes by another client. */
  isMerged: boolean;
  /** The line numbers at which both sides made different changes. */
  conflictLines: readonly number[];
  /** The line numbers that only the other client changed. */
  incomingLines: readonly number[];
  /** Whether `data` equals the data of `target`, so that there is nothing to save. */
  isIdentical: boolean;
}

/**
 * Prepares the review for saving `edited` over `target`. Throws `EncodeError` if the result cannot be encoded.
 *
 * `theirs` is the editable form of `target`. If the znode has changed during editing, `base` is the value that the user
 * started from, and the changes of both sides are merged. If the znode has not changed, `base` is null.
 */
export async function createReview(
  target: VersionedData,
  theirs: EditableValue,
  edited: EditableValue,
  base: EditableValue | null,
): Promise<Review> {
  const merged = base && mergeValues(base, theirs, edited);
  const mine = merged?.value ?? edited;
  const content = toContentBytes(mine);
  if (!content) throw new EncodeError("the text has a syntax error.");
  // Reapply the encodings, such as gzip, that were removed for editing.
  const data = await applyEncodings(content, mine.encodings);
  return {
    ...chooseDiffTexts(theirs, mine, target.data, data),
    target,
    theirs,
    mine,
    data,
    isMerged: merged !== null,
    conflictLines: merged?.conflictLines ?? [],
    incomingLines: merged?.incomingLines ?? [],
    isIdentical: bytesEqual(data, target.data),
  };
}
