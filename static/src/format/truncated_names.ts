// Truncates long names in the middle, because many names share a prefix. Truncation keeps the first word or number that
// distinguishes a name from its siblings, such as "billing" in "service-billing-eu" next to "service-search-eu".
import { html, type TemplateResult } from "lit";
import { escapeInvisible } from "./names";

const MAX_UNTRUNCATED_LENGTH = 16;
/** The number of trailing characters that stay visible. It is enough for a sequence number. */
const SUFFIX_LENGTH = 10;
/** The last segment of a path is kept whole up to this length. */
const MAX_LAST_SEGMENT_LENGTH = 18;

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

/** Returns the index of the word or number in which `text` first differs from its most similar sibling. */
function findDistinctPart(text: string, siblings: readonly string[]): number {
  let commonLength = 0;
  for (const sibling of siblings)
    if (sibling !== text) commonLength = Math.max(commonLength, commonPrefixLength(text, sibling));
  // Back up to the start of that word or number, by at most 12 characters.
  const partialWord = /(\p{L}{0,12}|\d{0,12})$/u.exec(text.slice(0, commonLength))![0];
  return commonLength - partialWord.length;
}

function commonPrefixLength(left: string, right: string): number {
  let length = 0;
  while (length < left.length && left[length] === right[length]) length++;
  return length;
}

/** Moves an index that is inside a surrogate pair, such as an emoji, to the start of the pair. */
function alignToCodePoint(text: string, index: number): number {
  return /[\udc00-\udfff]/.test(text[index] ?? "") ? index - 1 : index;
}

/** Removes half of a surrogate pair, which slicing can leave at either end. */
function trimLoneSurrogates(text: string): string {
  return text.replace(/^[\udc00-\udfff]|[\ud800-\udbff]$/g, "");
}
