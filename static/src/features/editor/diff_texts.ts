import { bytesEqual } from "../../format/bytes";
import { convertSyntax, type EditableValue, toContentBytes } from "./editable_value";
import { formatHexLines } from "./hex";
import type { Syntax } from "./syntax";
import { normalizeEol, toStoredText } from "./text_layout";

export interface DiffTexts {
  left: string;
  right: string;
  syntax: Syntax;
}

/**
 * Returns the two sides of a diff: the znode's value (`theirs`) on the left, and the user's (`mine`) on the right. They
 * are compared as text if that shows a difference, and otherwise as hex dumps.
 *
 * `theirData` and `myData` are the same values as stored in ZooKeeper, with any encodings such as gzip applied.
 */
export function chooseDiffTexts(
  theirs: EditableValue,
  mine: EditableValue,
  theirData: Uint8Array,
  myData: Uint8Array,
): DiffTexts {
  const texts = findDifferingTexts(theirs, mine);
  if (texts) return texts;

  // Prefer the bytes before encoding. If those are equal too, only the encoded bytes can differ.
  const theirContent = toContentBytes(theirs) ?? new Uint8Array();
  const myContent = toContentBytes(mine) ?? new Uint8Array();
  const isSameContent = bytesEqual(theirContent, myContent);
  return {
    left: formatHexLines(isSameContent ? theirData : theirContent),
    right: formatHexLines(isSameContent ? myData : myContent),
    syntax: "hex",
  };
}

/** Returns null if a value is binary, or if the values look the same as text. */
function findDifferingTexts(theirs: EditableValue, mine: EditableValue): DiffTexts | null {
  const convertedTheirs = convertSyntax(theirs, mine.syntax);
  // Only text has a `layout`, which records details such as its line endings.
  if (!convertedTheirs?.layout || !mine.layout) return null;
  const editorTexts = {
    left: normalizeEol(convertedTheirs.text, convertedTheirs.layout),
    right: normalizeEol(mine.text, mine.layout),
    syntax: mine.syntax,
  };
  if (hasVisibleDifference(editorTexts)) return editorTexts;

  // The saved text differs from the text in the editor if JSON is joined into one line.
  const savedTexts = {
    left: normalizeEol(toStoredText(convertedTheirs.text, convertedTheirs.layout) ?? "", convertedTheirs.layout),
    right: normalizeEol(toStoredText(mine.text, mine.layout) ?? "", mine.layout),
    syntax: mine.syntax,
  };
  return hasVisibleDifference(savedTexts) ? savedTexts : null;
}

/** Whether the texts differ in more than their line endings. */
function hasVisibleDifference({ left, right }: DiffTexts): boolean {
  return left.replaceAll("\r\n", "\n") !== right.replaceAll("\r\n", "\n");
}
