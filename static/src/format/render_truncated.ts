// Renders long names so that CSS can truncate them in the middle, because many names differ only near the end.
import { html, type TemplateResult } from "lit";
import { findDistinctPart } from "./distinct_part";
import { escapeInvisible } from "./names";

const MAX_UNTRUNCATED_LENGTH = 16;
/** The number of trailing characters that stay visible. It is enough for a sequence number. */
const SUFFIX_LENGTH = 10;
/** The last segment of a path is kept whole up to this length. */
const MAX_LAST_SEGMENT_LENGTH = 18;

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

/**
 * Returns the index at which the tail of a name begins. CSS truncates the text before that index first. The tail is a
 * short last path segment or else the last few characters, and it can be extended to tell the name from its siblings.
 */
function findVisibleTail(text: string, siblings: readonly string[]): number {
  const lastSlash = text.lastIndexOf("/");
  const hasShortLastSegment = lastSlash > 0 && text.length - lastSlash <= MAX_LAST_SEGMENT_LENGTH;
  const tailStart = hasShortLastSegment ? lastSlash : text.length - SUFFIX_LENGTH;
  // Include the first word that differs from the siblings, unless it is so near the start that it is visible anyway.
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

/** Moves an index that is inside a surrogate pair, such as an emoji, to the start of the pair. */
function alignToCodePoint(text: string, index: number): number {
  return /[\udc00-\udfff]/.test(text[index] ?? "") ? index - 1 : index;
}
