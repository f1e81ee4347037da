// Estimates text widths without a browser, so that SVG layouts are pure functions and can be tested.
import { truncateName } from "../format/truncated_names";

/** The code point of the space, at which the width tables begin. */
const FIRST_CODE_POINT = 32;
/** From this code point on (Hangul, CJK, emoji), characters are assumed to be one em wide. */
const FIRST_WIDE_CODE_POINT = 0x1100;

// Advance widths of Source Sans 3 from the space to the tilde, in hundredths of an em.
const REGULAR_WIDTHS = [
  20, 29, 43, 50, 50, 82, 61, 25, 30, 30, 42, 50, 25, 31, 25, 35, 50, 50, 50, 50, 50, 50, 50, 50, 50, 50, 25, 25, 50,
  50, 50, 42, 85, 54, 59, 57, 61, 53, 49, 62, 65, 26, 48, 58, 49, 73, 65, 66, 57, 66, 57, 53, 54, 64, 51, 79, 51, 48,
  54, 30, 35, 30, 50, 50, 54, 50, 55, 46, 55, 50, 29, 50, 54, 25, 25, 49, 25, 83, 55, 54, 55, 55, 35, 42, 34, 54, 47,
  72, 45, 47, 42, 30, 24, 30, 50,
].map((width) => width / 100);
const BOLD_WIDTHS = [
  20, 34, 54, 53, 53, 86, 67, 30, 34, 34, 46, 53, 30, 33, 30, 34, 53, 53, 53, 53, 53, 53, 53, 53, 53, 53, 30, 30, 53,
  53, 53, 46, 90, 57, 60, 58, 63, 55, 52, 64, 67, 30, 51, 61, 52, 76, 66, 68, 60, 68, 61, 56, 56, 66, 56, 81, 57, 52,
  54, 34, 34, 34, 53, 50, 55, 53, 57, 47, 57, 52, 34, 53, 57, 28, 28, 55, 29, 86, 57, 55, 57, 57, 40, 44, 38, 57, 52,
  78, 51, 52, 46, 34, 27, 34, 53,
].map((width) => width / 100);

const ELLIPSIS_EM = 0.72;
/** The assumed width of any other character that is not in the tables. */
const FALLBACK_WIDTH_EM = 0.62;
/** The width of a narrow character, used to estimate the most characters that can fit into a given width. */
const NARROW_WIDTH_EM = 0.3;
const SYMBOL_WIDTHS: Record<string, number> = {
  "·": 0.25,
  "’": 0.25,
  "…": ELLIPSIS_EM,
  "−": 0.5,
  "×": 0.5,
  "≤": 0.5,
  Δ: 0.58,
};

/** A name is shortened in the middle only if at least this many characters remain. Otherwise, its end is cut off. */
const MIN_MIDDLE_TRUNCATED_LENGTH = 5;

/** A text of this many characters is wider than any drawing, so the rest of a longer text is not measured. */
const MAX_MEASURED_LENGTH = 400;

function getAdvanceEm(character: string, bold: boolean): number {
  const codePoint = character.codePointAt(0)!;
  const widths = bold ? BOLD_WIDTHS : REGULAR_WIDTHS;
  const knownWidth = widths[codePoint - FIRST_CODE_POINT] ?? SYMBOL_WIDTHS[character];
  return knownWidth ?? (codePoint >= FIRST_WIDE_CODE_POINT ? 1 : FALLBACK_WIDTH_EM);
}

/** Returns the width in pixels of `text` in the sans-serif font. It overestimates non-ASCII characters. */
export function textWidth(text: string, fontSize: number, { bold = false } = {}): number {
  let widthEm = 0;
  for (const character of text) widthEm += getAdvanceEm(character, bold);
  return widthEm * fontSize;
}

/** Shortens `text` to fit into `width`, with an ellipsis at the end. */
export function truncateToWidth(text: string, width: number, fontSize: number, { bold = false } = {}): string {
  const head = text.slice(0, MAX_MEASURED_LENGTH);
  if (head.length === text.length && textWidth(head, fontSize, { bold }) <= width) return text;
  let remainingWidth = width - ELLIPSIS_EM * fontSize;
  let prefix = "";
  for (const character of head) {
    remainingWidth -= getAdvanceEm(character, bold) * fontSize;
    if (remainingWidth < 0) break;
    prefix += character;
  }
  return `${prefix.trimEnd()}…`;
}

/** Shortens a name in the middle, so that it fits into `width` and still differs from `otherNames`. */
export function truncateNameToWidth(
  name: string,
  otherNames: readonly string[],
  width: number,
  fontSize: number,
  { bold = false } = {},
): string {
  if (name.length < MAX_MEASURED_LENGTH && textWidth(name, fontSize, { bold }) <= width) return name;
  // Start with an upper estimate of the characters that fit, and remove one at a time.
  const initialLength = Math.ceil(width / (NARROW_WIDTH_EM * fontSize));
  for (let maxLength = initialLength; maxLength >= MIN_MIDDLE_TRUNCATED_LENGTH; maxLength--) {
    const shortName = truncateName(name, maxLength, otherNames);
    if (textWidth(shortName, fontSize, { bold }) <= width) return shortName;
  }
  return truncateToWidth(name, width, fontSize, { bold });
}

/** Returns the first of the text `variants` that fits into `width`, or "". Order them from longest to shortest. */
export function firstFit(variants: readonly string[], width: number, fontSize: number, { bold = false } = {}): string {
  return variants.find((variant) => textWidth(variant, fontSize, { bold }) <= width) ?? "";
}
