import { convertSyntax, type EditableValue } from "./editable_value";
import { findJsonIssue } from "./json_issue";
import { merge } from "./merge";
import { normalizeEol, type TextLayout } from "./text_layout";

interface MergedValue {
  value: EditableValue;
  /** The line numbers at which both sides made different changes. */
  conflictLines: readonly number[];
  /** The line numbers that only the other client changed. */
  incomingLines: readonly number[];
}

/**
 * Performs a three-way merge of a znode's value. Both the user (`mine`) and another client (`theirs`) have changed
 * `base`. Returns null if a value is binary, if the merge times out, or if it would turn valid JSON into invalid JSON.
 */
export function mergeValues(base: EditableValue, theirs: EditableValue, mine: EditableValue): MergedValue | null {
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
