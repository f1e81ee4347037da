// Prepares the review, which is the diff that the user confirms before saving. As in a merge, "mine" is the user's
// value, and "theirs" is the value in ZooKeeper, which another client may have changed.
import { bytesEqual } from "../../format/bytes";
import { chooseDiffTexts, describeUnseenDifference, type DiffTexts } from "./diff_view";
import { convertSyntax, type EditableValue, encodeValue, prepareForSaving, toContentBytes } from "./editable_value";
import { type CharsetEncoder, describeEncodings } from "./encodings";
import { merge, mergeJson } from "./merge";
import type { VersionedData } from "./requests";
import type { LocatedIssue } from "./syntax";
import { findSyntaxIssues } from "./syntax_tools";
import { normalizeEol, type TextLayout } from "./text_layout";

type MergedValue = Pick<Review, "conflictLines" | "incomingLines"> & { value: EditableValue };

export interface Review extends DiffTexts {
  /** The version that saving would replace. */
  target: VersionedData;
  /** The editable form of `target`. */
  theirs: EditableValue;
  /** The value that would be saved. */
  mine: EditableValue;
  /** If lines conflict, the merged value in which the other client's lines win. */
  yielded: EditableValue | null;
  /** The encoded bytes of `mine`. */
  data: Uint8Array;
  /** Whether `mine` includes concurrent changes by another client. */
  isMerged: boolean;
  /** The line numbers at which both sides made different changes. */
  conflictLines: readonly number[];
  /** The line numbers that only the other client changed. */
  incomingLines: readonly number[];
  /** The first syntax error that the merge causes, such as a key that both sides have added. */
  issue: LocatedIssue | null;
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
  encodeCharset: CharsetEncoder,
): Promise<Review> {
  const merged = base && mergeValues(base, theirs, edited);
  const mine = prepareForSaving(merged?.value ?? edited, encodeCharset);
  const data = await encodeValue(mine);
  const issue = merged && (await findNewIssue(mine, [theirs, edited]));
  return {
    ...chooseDiffTexts(theirs, mine, target.data, data),
    target,
    theirs,
    mine,
    data,
    yielded: merged?.conflictLines.length ? (mergeValues(base!, theirs, edited, "theirs")?.value ?? null) : null,
    isMerged: merged !== null,
    conflictLines: merged?.conflictLines ?? [],
    incomingLines: merged?.incomingLines ?? [],
    issue,
    isIdentical: bytesEqual(data, target.data),
    note: describeUnseenDifference(theirs, mine, target.data, data),
  };
}

async function findNewIssue(merged: EditableValue, sides: readonly EditableValue[]): Promise<LocatedIssue | null> {
  const find = ({ text, layout }: EditableValue) => findSyntaxIssues(text, merged.syntax, layout?.eol);
  const issues = await find(merged);
  const earlierIssues = issues.length ? (await Promise.all(sides.map(find))).flat() : [];
  return issues.find(({ message }) => !earlierIssues.some((issue) => issue.message === message)) ?? null;
}

/**
 * Performs a three-way merge of a znode's value. Both the user (`mine`) and another client (`theirs`) have changed
 * `base`. Returns null if a value is binary, if the merge times out, or if its result cannot be saved.
 */
function mergeValues(
  base: EditableValue,
  theirs: EditableValue,
  mine: EditableValue,
  winner: "mine" | "theirs" = "mine",
): MergedValue | null {
  const convertedTheirs = convertSyntax(theirs, mine.syntax);
  const convertedBase = convertSyntax(base, mine.syntax);
  // Only text has a `layout`, which records details such as its line endings.
  if (!convertedTheirs?.layout || !convertedBase?.layout || !mine.layout) return null;
  // If a side has mixed line endings, they count as content. Otherwise, the result gets those of the other client.
  const sides = winner === "mine" ? [convertedBase, convertedTheirs, mine] : [convertedBase, mine, convertedTheirs];
  const normalized = sides.map(({ text, layout }) => normalizeEol(text, layout!));
  const isMixed = normalized.some((text) => text.includes("\r"));
  const texts = (isMixed ? sides.map(({ text }) => text) : normalized) as [string, string, string];
  const result = mine.syntax === "json" ? mergeJson(...texts) : merge(...texts);
  if (!result) return null;

  const layout = mergeLayouts(convertedBase.layout, convertedTheirs.layout, mine.layout);
  // Adopt the other client's encodings, such as gzip, unless the user has changed them.
  const hasChangedEncodings = describeEncodings(mine.encodings) !== describeEncodings(base.encodings);
  const { encodings } = hasChangedEncodings ? mine : theirs;
  const text = isMixed ? result.text : result.text.replaceAll("\n", layout.eol);
  const value = { text, syntax: mine.syntax, layout, encodings };
  // Invalid JSON cannot be joined into one line.
  return toContentBytes(value) && { ...result, value };
}

/** Adopts the other client's layout. If the user has toggled saving JSON on one line, that choice is kept. */
function mergeLayouts(base: TextLayout, theirs: TextLayout, mine: TextLayout): TextLayout {
  if (mine.savesOnOneLine === base.savesOnOneLine) return theirs;
  // Joining JSON into one line reuses the spacing of `originalLine`, so the two fields belong together.
  return { ...theirs, savesOnOneLine: mine.savesOnOneLine, originalLine: mine.originalLine };
}
