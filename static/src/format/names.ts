// Formats znode names and paths. Names are untrusted: they can contain invisible characters, or characters that reverse
// the direction of the surrounding text.
import { html, type TemplateResult } from "lit";

/** Consecutive characters that are either all plain or all escaped. Escaped text consists of codes like "\u200B". */
export interface TextRun {
  text: string;
  isEscaped: boolean;
}

// Control characters, format characters (zero width, text direction), unusual spaces, private-use and unassigned code
// points, and letters that are drawn blank.
const INVISIBLE_CHARACTER =
  // oxlint-disable-next-line no-misleading-character-class -- Combining characters are matched individually.
  /[\p{C}\p{Zl}\p{Zp}\u00a0\u1680\u2000-\u200a\u202f\u205f\u3000\u034f\u115f\u1160\u17b4\u17b5\u180b-\u180f\u2800\u3164\uffa0\ufe00-\ufe0f]/u;
const COMBINING_MARK = /\p{M}/u;
/** Matches names that need no escaping, which is the common case. */
const PLAIN_ASCII = /^[!-~]+(?: [!-~]+)*$/;

/** Splits the characters of `text` between `from` and `to` into plain and escaped runs. */
export function splitEscapedRuns(text: string, from = 0, to = Infinity): TextRun[] {
  const runs: TextRun[] = [];
  const characters = Array.from(text);
  characters.forEach((character, index) => {
    if (index < from || index >= to) return;
    const isEscaped =
      isAmbiguousSpace(characters, index) || isStrayMark(characters, index) || INVISIBLE_CHARACTER.test(character);
    const displayed = isEscaped ? formatCodePoint(character) : character;
    const lastRun = runs.at(-1);
    if (lastRun && lastRun.isEscaped === isEscaped) lastRun.text += displayed;
    else runs.push({ text: displayed, isEscaped });
  });
  return runs;
}

/** A leading, trailing or repeated space is easy to overlook. */
function isAmbiguousSpace(characters: readonly string[], index: number): boolean {
  if (characters[index] !== " ") return false;
  return index === 0 || index === characters.length - 1 || characters[index - 1] === " ";
}

/** A combining mark without a base letter, or a third mark on one letter, would overlap its neighbors. */
function isStrayMark(characters: readonly string[], index: number): boolean {
  const isMarkAt = (position: number): boolean => COMBINING_MARK.test(characters[position] ?? "");
  if (!isMarkAt(index)) return false;
  return index === 0 || (isMarkAt(index - 1) && isMarkAt(index - 2));
}

function formatCodePoint(character: string): string {
  const point = (character.codePointAt(0) ?? 0).toString(16).toUpperCase();
  return point.length > 4 ? `\\u{${point}}` : `\\u${point.padStart(4, "0")}`;
}

/** Replaces each misleading character with its code point, so that different names never look the same. */
export function escapeInvisible(text: string): string {
  if (PLAIN_ASCII.test(text)) return text;
  return splitEscapedRuns(text)
    .map((run) => run.text)
    .join("");
}

/** Like `escapeInvisible`, but highlights each code point, so that it cannot be confused with a literal "\u200B". */
export function renderEscaped(text: string, from = 0, to = Infinity) {
  return splitEscapedRuns(text, from, to).map(renderTextRun);
}

export function renderTextRun({ text, isEscaped }: TextRun): TemplateResult | string {
  return isEscaped ? html`<span class="escape-sequence">${text}</span>` : text;
}

// Long names are truncated in the middle, because many share a prefix. Truncation keeps a name's "distinct part": the
// first word or number that distinguishes the name from its siblings.

const MAX_UNTRUNCATED_LENGTH = 16;
/** The number of trailing characters that stay visible. It is enough for a sequence number. */
const SUFFIX_LENGTH = 10;
/** The last segment of a path is kept whole up to this length. */
const MAX_LAST_SEGMENT_LENGTH = 18;

// These two helpers keep truncation from splitting a surrogate pair, such as an emoji.
const alignToCodePoint = (text: string, index: number): number =>
  /[\udc00-\udfff]/.test(text[index] ?? "") ? index - 1 : index;
const trimLoneSurrogates = (text: string): string => text.replace(/^[\udc00-\udfff]|[\ud800-\udbff]$/g, "");

function commonPrefixLength(left: string, right: string): number {
  let length = 0;
  while (length < left.length && left[length] === right[length]) length++;
  return length;
}

/** Returns the index of the word or number in which `text` first differs from its most similar sibling. */
function findDistinctPart(text: string, siblings: readonly string[]): number {
  let commonLength = 0;
  for (const sibling of siblings)
    if (sibling !== text) commonLength = Math.max(commonLength, commonPrefixLength(text, sibling));
  // Back up to the start of that word or number, by at most 12 characters.
  const partialWord = /(\p{L}{0,12}|\d{0,12})$/u.exec(text.slice(0, commonLength))![0];
  return commonLength - partialWord.length;
}

/** Truncates a name in the middle, as plain text. `siblings` are the names shown next to it, already escaped. */
export function truncateName(name: string, maxLength = 40, siblings: readonly string[] = []): string {
  const text = escapeInvisible(name);
  if (text.length <= maxLength) return text;
  const minTailLength = Math.floor((maxLength - 1) / 2); // Half of what the ellipsis leaves.
  const distinctStart = findDistinctPart(text, siblings);
  // If everything from the distinct part to the end fits, keep it all: "start…distinct part and rest".
  const tailLength = Math.max(text.length - distinctStart, minTailLength);
  if (tailLength < maxLength) return keepEnds(text, tailLength, maxLength);
  // The name begins with its distinct part: "distinct part…end".
  if (distinctStart === 0) return keepEnds(text, minTailLength, maxLength);
  // The distinct part is in the middle: "…distinct part…end".
  return `…${keepEnds(text.slice(distinctStart), minTailLength, maxLength - 1)}`;
}

/** Shortens `text` to `maxLength` characters: its start, an ellipsis, and its last `tailLength` characters. */
function keepEnds(text: string, tailLength: number, maxLength: number): string {
  const head = text.slice(0, maxLength - 1 - tailLength);
  const tail = text.slice(text.length - tailLength);
  return `${trimLoneSurrogates(head)}…${trimLoneSurrogates(tail)}`;
}

/**
 * Renders a name on one line, split into two parts so that CSS can truncate it in the middle. The full text remains
 * available for copying, searching and screen readers. `siblings` are the names shown next to it, already escaped.
 */
export function renderTruncatedName(
  name: string,
  siblings: readonly string[] = [],
  tooltip = escapeInvisible(name),
): TemplateResult {
  const text = escapeInvisible(name);
  if (text.length <= MAX_UNTRUNCATED_LENGTH) return html`<bdi>${text}</bdi>`;
  const splitIndex = alignToCodePoint(text, findVisibleTail(text, siblings));
  return html`<bdi class="truncated-name" data-tooltip=${tooltip}
    ><bdi data-begin=${text.slice(0, splitIndex)} data-end=${text.slice(splitIndex)}>${text}</bdi></bdi
  >`;
}

/** Returns the index at which the tail of a name begins. CSS truncates the text before that index first. */
function findVisibleTail(text: string, siblings: readonly string[]): number {
  const lastSlash = text.lastIndexOf("/");
  const hasShortLastSegment = lastSlash > 0 && text.length - lastSlash <= MAX_LAST_SEGMENT_LENGTH;
  const tailStart = hasShortLastSegment ? lastSlash : text.length - SUFFIX_LENGTH;
  // Extend the tail to include the distinct part, unless that part is so near the start that it is visible anyway.
  const distinctStart = findDistinctPart(text, siblings);
  const isNearStart = distinctStart <= MAX_UNTRUNCATED_LENGTH;
  return isNearStart ? tailStart : Math.min(distinctStart, tailStart);
}

/** Renders a sentence, truncating the names and paths in it that have 25 or more characters. */
export function renderTruncatedSentence(sentence: string): unknown[] {
  // The pattern matches a long word without its trailing punctuation. Because the pattern has a capturing group,
  // `split` puts the matches at the odd indexes.
  const chunks = escapeInvisible(sentence).split(/(\S{24,}[^\s.,;:])/);
  const longNames = chunks.filter((_, i) => i % 2 !== 0);
  return chunks.map((chunk, i) => (i % 2 !== 0 ? renderTruncatedName(chunk, longNames) : chunk));
}

/** A "-" that is a minus sign. After a letter or digit, it is a separator instead: "lock-0000000003" ends in 3. */
const MINUS_SIGN = "(?<![\\p{L}\\p{N}])-";
/** ZooKeeper's counter becomes negative when it overflows. It then ranges from -2147483648 to -000000001. */
const NEGATIVE_NUMBER = `${MINUS_SIGN}(?:[12]\\d{9}|\\d{9})`;
/** The first 3 digits of a 13-digit timestamp in ms. Applications such as HBase end their names with one. */
const TIMESTAMP_START = "(?<!\\d)1[5-9]\\d";
/** Ten digits that are not the end of a timestamp. */
const POSITIVE_NUMBER = `(?<!${TIMESTAMP_START})\\d{10}`;
/** Matches the sequence number at the end of a name. ZooKeeper formats it with "%010d". */
const SEQUENCE_SUFFIX = new RegExp(`${NEGATIVE_NUMBER}$|${POSITIVE_NUMBER}$`, "u");

/** A sequential name in three parts: "lock-0000000042" is "lock-", "00000000" and "42". */
export interface SequentialName {
  prefix: string;
  zeros: string;
  digits: string;
}

/** Splits a name or path that ends in a sequence number. Returns null for any other name. */
export function parseSequentialName(name: string): SequentialName | null {
  const number = SEQUENCE_SUFFIX.exec(name)?.[0];
  if (number === undefined) return null;
  // A minus sign counts as part of the zeros. At least one digit is left over, so the number 0 has the digits "0".
  const zeros = /^-?0*(?=\d)/.exec(number)?.[0] ?? "";
  return { prefix: name.slice(0, -number.length), zeros, digits: number.slice(zeros.length) };
}

/** The sequence number, or null if the name does not end in one. It can be negative, like ZooKeeper's counter. */
export function sequenceNumber(name: string): number | null {
  const tail = SEQUENCE_SUFFIX.exec(name);
  return tail ? Number(tail[0]) : null;
}

/** Renders a znode name. In a sequential name, leading zeros are dimmed and the number is bold. */
export function renderZnodeName(name: string, { sequential = true } = {}): TemplateResult {
  const parts = sequential ? parseSequentialName(name) : null;
  if (!parts) return html`<bdi>${renderEscaped(name)}</bdi>`;
  return html`<bdi class="sequential-name"
    ><span>${renderEscaped(parts.prefix)}</span><i>${parts.zeros}</i><b>${parts.digits}</b></bdi
  >`;
}

/** Renders a znode path that can wrap after each "/". */
export function renderZnodePath(path: string): TemplateResult {
  const root = path.startsWith("/") ? "/" : "";
  const names = path.slice(root.length).split("/");
  const segments = names.map((name, index) => {
    const separator = index > 0 ? html`/<wbr />` : root;
    return html`${separator}${index < names.length - 1 ? renderEscaped(name) : renderZnodeName(name)}`;
  });
  return html`<bdi class="path" data-tooltip=${escapeInvisible(path)}>${segments}</bdi>`;
}
