// Prepares the review, which is the diff that the user confirms before saving.
//
// "Mine" is the user's value, and "theirs" is the value in ZooKeeper, which another client may have changed. A value's
// `layout` holds the details needed to turn its text back into bytes, such as line endings, and is null for binary
// data. Its `encodings` are layers such as gzip, which are removed for editing and reapplied on save.
import { bytesEqual } from "../../format/bytes";
import type { VersionedData } from "./edit_session";
import { convertSyntax, type EditableValue, toContentBytes } from "./editable_value";
import { applyEncodings, EncodeError } from "./encodings";
import { formatHexLines } from "./hex";
import { merge } from "./merge";
import type { Syntax } from "./syntax";
import { type TextLayout, toStoredText } from "./text_layout";
import { findJsonIssue } from "./json_issue";

export interface DiffTexts {
  left: string;
  right: string;
  syntax: Syntax;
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
  const mine = merged?.mine ?? edited;
  const content = toContentBytes(mine);
  if (!content) throw new EncodeError("the text has a syntax error.");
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

/**
 * Returns the texts to compare in the diff. It uses the first of these forms in which the values differ: the text in
 * the editor, the text as saved, the bytes before encoding, and the encoded bytes.
 */
export function chooseDiffTexts(
  theirs: EditableValue,
  mine: EditableValue,
  theirData: Uint8Array,
  myData: Uint8Array,
): DiffTexts {
  const converted = convertSyntax(theirs, mine.syntax);
  if (converted?.layout && mine.layout) {
    const editorTexts = {
      left: normalizeEol(converted.text, converted.layout),
      right: normalizeEol(mine.text, mine.layout),
      syntax: mine.syntax,
    };
    if (hasVisibleDifference(editorTexts)) return editorTexts;
    // The saved text differs from the text in the editor if JSON is joined into one line.
    const savedTexts = {
      left: normalizeEol(toStoredText(converted.text, converted.layout) ?? "", converted.layout),
      right: normalizeEol(toStoredText(mine.text, mine.layout) ?? "", mine.layout),
      syntax: mine.syntax,
    };
    if (hasVisibleDifference(savedTexts)) return savedTexts;
  }
  const theirContent = toContentBytes(theirs) ?? new Uint8Array();
  const myContent = toContentBytes(mine) ?? new Uint8Array();
  const isSameContent = bytesEqual(theirContent, myContent);
  return {
    left: formatHexLines(isSameContent ? theirData : theirContent),
    right: formatHexLines(isSameContent ? myData : myContent),
    syntax: "hex",
  };
}

/** Whether the texts differ in more than their line endings. */
function hasVisibleDifference({ left, right }: DiffTexts): boolean {
  return left.replaceAll("\r\n", "\n") !== right.replaceAll("\r\n", "\n");
}

/**
 * Merges the user's edits with another client's. Returns null for binary values, on timeout, and if the result would
 * be invalid JSON.
 */
function mergeValues(
  base: EditableValue,
  theirs: EditableValue,
  mine: EditableValue,
): Pick<Review, "mine" | "conflictLines" | "incomingLines"> | null {
  const convertedTheirs = convertSyntax(theirs, mine.syntax);
  const convertedBase = convertSyntax(base, mine.syntax);
  if (!convertedTheirs?.layout || !convertedBase?.layout || !mine.layout) return null;
  const result = merge(
    normalizeEol(convertedBase.text, convertedBase.layout),
    normalizeEol(convertedTheirs.text, convertedTheirs.layout),
    normalizeEol(mine.text, mine.layout),
  );
  if (!result) return null;
  // `findJsonIssue` returns an issue, or null for valid JSON.
  const breaksJson = mine.syntax === "json" && findJsonIssue(result.text) !== null && findJsonIssue(mine.text) === null;
  if (breaksJson) return null;
  const layout = mergeLayouts(convertedBase.layout, convertedTheirs.layout, mine.layout);
  // Adopt the other client's encodings, unless the user has chosen to save without any.
  const hasRemovedEncodings = base.encodings.length > 0 && !mine.encodings.length;
  const encodings = hasRemovedEncodings ? [] : theirs.encodings;
  const { text, conflictLines, incomingLines } = result;
  return {
    mine: { text: text.replaceAll("\n", layout.eol), syntax: mine.syntax, layout, encodings },
    conflictLines,
    incomingLines,
  };
}

/** Adopts the other client's layout. If the user has toggled saving JSON on one line, that choice is kept. */
function mergeLayouts(base: TextLayout, theirs: TextLayout, mine: TextLayout): TextLayout {
  if (mine.savesOnOneLine === base.savesOnOneLine) return theirs;
  // Joining JSON into one line reuses the spacing of `originalLine`, so the two fields belong together.
  return { ...theirs, savesOnOneLine: mine.savesOnOneLine, originalLine: mine.originalLine };
}

/** Converts line endings to "\n". Text with mixed line endings is left unchanged, because its `eol` is already "\n". */
function normalizeEol(text: string, { eol }: TextLayout): string {
  return text.replaceAll(eol, "\n");
}
