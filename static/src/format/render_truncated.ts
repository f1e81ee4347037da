// Renders long names so that CSS can truncate them in the middle, because many names differ only near the end.
import { html, type TemplateResult } from "lit";
import { findDistinctPart } from "./distinct_part";
import { escapeInvisible } from "./names";

const MAX_UNTRUNCATED_LENGTH = 16;
/** This many leading characters are assumed to stay visible when a name is truncated. */
const VISIBLE_PREFIX_LENGTH = 16;
/** The number of trailing characters that stay visible. It is enough for a sequence number. */
const SUFFIX_LENGTH = 10;
/** The last segment of a path is kept whole up to this length. */
const MAX_LAST_SEGMENT_LENGTH = 18;

/**
 * Renders a name on one line. If space is short, it is truncated in the middle, as in "/services/bi…/lock-0000000042".
 * `siblings` are the names shown next to it, already escaped. What sets it apart from them is kept if possible.
 */
export function renderTruncatedName(
  name: string,
  siblings: readonly string[] = [],
  tooltip = escapeInvisible(name),
): TemplateResult {
  const text = escapeInvisible(name);
  if (text.length <= MAX_UNTRUNCATED_LENGTH) return html`<bdi>${text}</bdi>`;
  const splitIndex = alignToCodePoint(text, findTailStart(text, siblings));
  // CSS draws `data-begin`, which shrinks with an ellipsis, followed by `data-end`. The element's own text is
  // invisible, and serves copying, searching and screen readers.
  return html`<bdi class="truncated-name" data-tooltip=${tooltip}
    ><bdi data-begin=${text.slice(0, splitIndex)} data-end=${text.slice(splitIndex)}>${text}</bdi></bdi
  >`;
}

/** Returns the index at which the tail of a name begins. The tail is what stays visible after the ellipsis. */
function findTailStart(text: string, siblings: readonly string[]): number {
  const lastSlash = text.lastIndexOf("/");
  const hasShortLastSegment = lastSlash > 0 && text.length - lastSlash <= MAX_LAST_SEGMENT_LENGTH;
  const defaultStart = hasShortLastSegment ? lastSlash : text.length - SUFFIX_LENGTH;
  // The index of the first word that tells the name from its siblings, or 0 if it has none.
  const distinctStart = findDistinctPart(text, siblings);
  const wouldHideDistinctWord = distinctStart > VISIBLE_PREFIX_LENGTH && distinctStart < defaultStart;
  return wouldHideDistinctWord ? distinctStart : defaultStart;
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
