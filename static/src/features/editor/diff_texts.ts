import { bytesEqual } from "../../format/bytes";
import { convertSyntax, type EditableValue, toContentBytes } from "./editable_value";
import { formatHexLines } from "./hex";
import type { Syntax } from "./syntax";
import { normalizeEol, type TextLayout, toStoredText } from "./text_layout";

export interface DiffTexts {
  left: string;
  right: string;
  syntax: Syntax;
}

/**
 * Returns the two sides of a diff: the znode's value (`theirs`) on the left, and the user's (`mine`) on the right.
 * `theirData` and `myData` are the same values as stored in ZooKeeper, with any encodings such as gzip applied.
 *
 * The diff uses the most readable form in which the values differ: text, then decoded bytes, then stored bytes.
 */
export function chooseDiffTexts(
  theirs: EditableValue,
  mine: EditableValue,
  theirData: Uint8Array,
  myData: Uint8Array,
): DiffTexts {
  const texts = findDifferingTexts(theirs, mine);
  if (texts) return texts;

  const theirDecodedBytes = toDecodedBytes(theirs);
  const myDecodedBytes = toDecodedBytes(mine);
  if (!bytesEqual(theirDecodedBytes, myDecodedBytes)) return toHexDumps(theirDecodedBytes, myDecodedBytes);

  return toHexDumps(theirData, myData);
}

/** Returns the bytes without encodings such as gzip. Text that cannot be saved, such as invalid hex, counts as empty. */
function toDecodedBytes(value: EditableValue): Uint8Array {
  return toContentBytes(value) ?? new Uint8Array();
}

function toHexDumps(left: Uint8Array, right: Uint8Array): DiffTexts {
  return { left: formatHexLines(left), right: formatHexLines(right), syntax: "hex" };
}

/** Returns null if a value is binary, or if the values look the same as text. */
function findDifferingTexts(theirs: EditableValue, mine: EditableValue): DiffTexts | null {
  // Both sides use the syntax that the user has chosen, such as JSON or plain text.
  const { syntax } = mine;
  const left = convertSyntax(theirs, syntax);
  if (!left) return null; // Their value cannot be shown in that syntax.
  const right = mine;
  // `layout` records how text is stored, such as its line endings. Values that are shown as hex have none.
  if (!left.layout || !right.layout) return null;

  const editorTexts = {
    left: normalizeEol(left.text, left.layout),
    right: normalizeEol(right.text, right.layout),
    syntax,
  };
  if (hasVisibleDifference(editorTexts)) return editorTexts;

  // The editor indents one-line JSON, so values that look the same there can still differ once they are saved.
  const savedTexts = {
    left: toSavedText(left.text, left.layout),
    right: toSavedText(right.text, right.layout),
    syntax,
  };
  return hasVisibleDifference(savedTexts) ? savedTexts : null;
}

/** Undoes the editor's indentation of one-line JSON. Returns "" if that JSON is no longer valid. */
function toSavedText(editorText: string, layout: TextLayout): string {
  return normalizeEol(toStoredText(editorText, layout) ?? "", layout);
}

/** Whether the texts differ in more than their line endings. `normalizeEol` leaves mixed line endings unchanged. */
function hasVisibleDifference({ left, right }: DiffTexts): boolean {
  return left.replaceAll("\r\n", "\n") !== right.replaceAll("\r\n", "\n");
}
