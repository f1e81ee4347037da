// Prepares the review, which is the diff that the user confirms before saving. As in a merge, "mine" is the user's
// value, and "theirs" is the value in ZooKeeper, which another client may have changed.
import { bytesEqual } from "../../format/bytes";
import { chooseDiffTexts, describeUnseenDifference, type DiffTexts } from "./diff_view";
import { convertSyntax, type EditableValue, toContentBytes } from "./editable_value";
import { applyEncodings, EncodeError } from "./encodings";
import { findJsonIssue } from "./json";
import { merge } from "./merge";
import type { VersionedData } from "./requests";
import { normalizeEol, type TextLayout } from "./text_layout";

interface MergedValue {
  value: EditableValue;
  /** The line numbers at which both sides made different changes. */
  conflictLines: readonly number[];
  /** The line numbers that only the other client changed. */
  incomingLines: readonly number[];
}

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
  /** A difference that the texts do not show, or "". */
  note: string;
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
    note: describeUnseenDifference(theirs, mine, target.data, data),
  };
}

/**
 * Performs a three-way merge of a znode's value. Both the user (`mine`) and another client (`theirs`) have changed
 * `base`. Returns null if a value is binary, if the merge times out, or if it would turn valid JSON into invalid JSON.
 */
function mergeValues(base: EditableValue, theirs: EditableValue, mine: EditableValue): MergedValue | null {
  const convertedTheirs = convertSyntax(theirs, mine.syntax);
  const convertedBase = convertSyntax(base, mine.syntax);
  // Only text has a `layout`, which records details such as its line endings.
  if (!convertedTheirs?.layout || !convertedBase?.layout || !mine.layout) return null;
  const result = merge(
    normalizeEol(convertedBase.text, convertedBase.layout),
    normalizeEol(convertedTheirs.text, convertedTheirs.layout),
    normalizeEol(mine.text, mine.layout),
  );
  if (!result) return null;

  const breaksJson = mine.syntax === "json" && !isValidJson(result.text) && isValidJson(mine.text);
  if (breaksJson) return null;

  const layout = mergeLayouts(convertedBase.layout, convertedTheirs.layout, mine.layout);
  // Adopt the other client's encodings, such as gzip, unless the user has chosen to save without any.
  const hasRemovedEncodings = base.encodings.length > 0 && !mine.encodings.length;
  const encodings = hasRemovedEncodings ? [] : theirs.encodings;
  const { text, conflictLines, incomingLines } = result;
  return {
    value: { text: text.replaceAll("\n", layout.eol), syntax: mine.syntax, layout, encodings },
    conflictLines,
    incomingLines,
  };
}

function isValidJson(text: string): boolean {
  return findJsonIssue(text) === null;
}

/** Adopts the other client's layout. If the user has toggled saving JSON on one line, that choice is kept. */
function mergeLayouts(base: TextLayout, theirs: TextLayout, mine: TextLayout): TextLayout {
  if (mine.savesOnOneLine === base.savesOnOneLine) return theirs;
  // Joining JSON into one line reuses the spacing of `originalLine`, so the two fields belong together.
  return { ...theirs, savesOnOneLine: mine.savesOnOneLine, originalLine: mine.originalLine };
}
