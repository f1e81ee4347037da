// Converts between bytes and editable lines of hex digits, and adds the offset and ASCII columns to the editor.
import { type Extension, RangeSetBuilder, StateField, type Text } from "@codemirror/state";
import {
  Decoration,
  type DecorationSet,
  type EditorView,
  lineNumbers,
  ViewPlugin,
  type ViewUpdate,
  WidgetType,
} from "@codemirror/view";
import { BREAKPOINTS } from "../../ui/breakpoints";
import type { SyntaxIssue } from "./syntax";

const WHITESPACE = " \t\r\n";
const INCOMPLETE_BYTE_MESSAGE = "A hex digit is missing. Each byte has two.";

type HexParseResult = { bytes: Uint8Array; issue: null } | { bytes: null; issue: SyntaxIssue };

export function formatHexLines(
  bytes: Uint8Array,
  bytesPerLine = matchMedia(BREAKPOINTS["up-to-medium-phone"]).matches ? 8 : 16,
): string {
  const lines: string[] = [];
  for (let offset = 0; offset < bytes.length; offset += bytesPerLine) {
    const lineBytes = [...bytes.subarray(offset, offset + bytesPerLine)];
    lines.push(lineBytes.map((byte) => byte.toString(16).padStart(2, "0")).join(" "));
  }
  return lines.join("\n");
}

/** Parses pairs of hex digits. Whitespace is allowed between bytes, but not within one. */
export function parseHexLines(text: string): HexParseResult {
  const bytes = new Uint8Array(text.length >> 1);
  let length = 0;
  // The position of the current byte's first digit, while its second digit is still to come.
  let highDigitIndex: number | null = null;
  for (let index = 0; index < text.length; index += 1) {
    const digit = hexDigitAt(text, index);
    if (digit === null) {
      const character = text.charAt(index);
      if (!WHITESPACE.includes(character)) return failAt(index, `'${character}' is not a hex digit.`);
      if (highDigitIndex !== null) return failAt(highDigitIndex, INCOMPLETE_BYTE_MESSAGE);
    } else if (highDigitIndex === null) {
      highDigitIndex = index;
    } else {
      bytes[length++] = hexDigitAt(text, highDigitIndex)! * 16 + digit;
      highDigitIndex = null;
    }
  }
  if (highDigitIndex !== null) return failAt(highDigitIndex, INCOMPLETE_BYTE_MESSAGE);
  return { bytes: bytes.slice(0, length), issue: null };
}

/** Counts the bytes in a line. An incomplete byte counts as one. */
export function countHexBytes(line: string): number {
  let digitCount = 0;
  for (let index = 0; index < line.length; index += 1) {
    if (hexDigitAt(line, index) !== null) digitCount += 1;
  }
  return Math.ceil(digitCount / 2);
}

/** Shows the bytes of a line as ASCII, with "·" for unprintable ones. Returns "" for an invalid line. */
export function hexLineToAscii(line: string): string {
  const bytes = [...(parseHexLines(line).bytes ?? [])];
  return bytes.map((byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : "·")).join("");
}

function failAt(index: number, message: string): HexParseResult {
  return { bytes: null, issue: { from: index, to: index + 1, message } };
}

/** Returns the value of the hex digit at `index`, or null for any other character. */
function hexDigitAt(text: string, index: number): number | null {
  const code = text.charCodeAt(index);
  // "0" to "9".
  if (code >= 0x30 && code <= 0x39) return code - 0x30;
  // "a" to "f". Setting bit 0x20 converts an ASCII letter to lowercase.
  const lowercaseCode = code | 0x20;
  return lowercaseCode >= 0x61 && lowercaseCode <= 0x66 ? lowercaseCode - 0x61 + 10 : null;
}

/** The byte offset at which each line starts. */
const lineOffsets = StateField.define<number[]>({
  create: (state) => computeOffsets(state.doc),
  update: (offsets, transaction) => (transaction.docChanged ? computeOffsets(transaction.state.doc) : offsets),
});

function computeOffsets(doc: Text): number[] {
  const offsets = [0];
  for (const line of doc.iterLines()) offsets.push(offsets.at(-1)! + countHexBytes(line));
  return offsets;
}

class AsciiWidget extends WidgetType {
  constructor(readonly text: string) {
    super();
  }

  override eq(other: AsciiWidget): boolean {
    return other.text === this.text;
  }

  toDOM(): HTMLElement {
    const element = document.createElement("span");
    element.className = "cm-ascii";
    element.textContent = this.text;
    element.setAttribute("aria-hidden", "true");
    return element;
  }
}

function decorateVisibleLines(view: EditorView): DecorationSet {
  const builder = new RangeSetBuilder<Decoration>();
  for (const { from, to } of view.visibleRanges) {
    let position = from;
    while (position <= to) {
      const line = view.state.doc.lineAt(position);
      const widget = new AsciiWidget(hexLineToAscii(line.text));
      // `side: 1` draws the widget after the cursor when the cursor is at the end of the line.
      if (line.length) builder.add(line.to, line.to, Decoration.widget({ widget, side: 1 }));
      position = line.to + 1;
    }
  }
  return builder.finish();
}

const asciiColumn = ViewPlugin.fromClass(
  class {
    decorations: DecorationSet;

    constructor(view: EditorView) {
      this.decorations = decorateVisibleLines(view);
    }

    update(update: ViewUpdate): void {
      if (update.docChanged || update.viewportChanged) this.decorations = decorateVisibleLines(update.view);
    }
  },
  { decorations: (plugin) => plugin.decorations },
);

/** Shows the byte offset before each line of hex, and its bytes as ASCII after it. */
export const hexColumns: Extension = [
  lineOffsets,
  lineNumbers({
    formatNumber: (line, state) => (state.field(lineOffsets)[line - 1] ?? 0).toString(16).padStart(5, "0"),
  }),
  asciiColumn,
];
