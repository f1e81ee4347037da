// Truncates long names in the middle, as text or with CSS, because many names differ only near the end.
import { html, type TemplateResult } from "lit";
import { escapeInvisible } from "./names";
import { parseSequentialName } from "./sequential_names";

/**
 * Returns the index of the word or number in which `text` first differs from its most similar sibling, or 0 if it has
 * no siblings. For "service-billing" next to "service-backup", that is the index of "billing".
 */
function findDistinctPart(text: string, siblings: readonly string[], maxSharedDigits = 12): number {
  let commonLength = 0;
  for (const sibling of siblings)
    if (sibling !== text) commonLength = Math.max(commonLength, commonPrefixLength(text, sibling));
  // Back up to the start of that word or number, by at most 12 letters.
  const partialWord = new RegExp(`(\\p{L}{0,12}|\\d{0,${maxSharedDigits}})$`, "u").exec(
    text.slice(0, commonLength),
  )![0];
  return commonLength - partialWord.length;
}

function commonPrefixLength(left: string, right: string): number {
  let length = 0;
  while (length < left.length && left[length] === right[length]) length++;
  return length;
}

/**
 * Truncates a name in the middle, as plain text. `siblings` are the names shown next to it, already escaped. The result
 * keeps the distinct part, such as "billing" in "service-billing-eu" next to "service-search-eu".
 */
export function truncateName(name: string, maxLength = 40, siblings: readonly string[] = []): string {
  const text = escapeInvisible(name);
  if (text.length <= maxLength) return text;
  const halfLength = Math.floor((maxLength - 1) / 2); // The ellipsis takes one character.
  const distinctStart = findDistinctPart(text, siblings);

  // The name differs from its siblings at once, or has none: "distinct part…end".
  if (distinctStart === 0) return keepEnds(text, halfLength, maxLength);

  // Everything from the distinct part to the end fits: "start…distinct part and end".
  const tailLength = Math.max(text.length - distinctStart, halfLength);
  if (tailLength < maxLength) return keepEnds(text, tailLength, maxLength);

  // The distinct part is far from the end, so drop the shared prefix: "…distinct part…end".
  return `…${keepEnds(text.slice(distinctStart), halfLength, maxLength - 1)}`;
}

/** Shortens `text` to `maxLength` characters: its start, an ellipsis, and its last `tailLength` characters. */
function keepEnds(text: string, tailLength: number, maxLength: number): string {
  const head = text.slice(0, maxLength - 1 - tailLength);
  const tail = text.slice(text.length - tailLength);
  return `${trimLoneSurrogates(head)}…${trimLoneSurrogates(tail)}`;
}

/** Removes half of a surrogate pair, which slicing can leave at either end. */
function trimLoneSurrogates(text: string): string {
  return text.replace(/^[\udc00-\udfff]|[\ud800-\udbff]$/g, "");
}

const MAX_UNTRUNCATED_LENGTH = 16;
/** This many leading characters are assumed to stay visible when a name is truncated. */
const VISIBLE_PREFIX_LENGTH = 16;
/** The number of trailing characters that stay visible. It is enough for a sequence number. */
const SUFFIX_LENGTH = 10;
/** The last segment of a path is kept whole up to this length. */
const MAX_LAST_SEGMENT_LENGTH = 18;
/** The style sheet reserves 2em for the part before the tail. If that part is narrower, the tail is cut off. */
const MIN_HEAD_LENGTH = 6;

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
  const hasShortLastSegment = lastSlash >= MIN_HEAD_LENGTH && text.length - lastSlash <= MAX_LAST_SEGMENT_LENGTH;
  const defaultStart = hasShortLastSegment ? lastSlash : text.length - SUFFIX_LENGTH;
  // The index of the first word that tells the name from its siblings, or 0 if it has none.
  const distinctStart = findDistinctPart(text, siblings);
  const wouldHideDistinctWord = distinctStart > VISIBLE_PREFIX_LENGTH && distinctStart < defaultStart;
  return wouldHideDistinctWord ? distinctStart : defaultStart;
}

/** This keeps a port whole, but not a timestamp, whose end would be cut off. */
const MAX_SHARED_DIGITS = 4;

/**
 * Renders a member's name for a narrow place. It omits a URL's scheme, and gives up what it shares with `siblings`
 * first, so that "http://localhost:8081" can become "loc…8081". "node_0000000012" always becomes "node_…12".
 */
export function renderDistinctName(name: string, siblings: readonly string[]): TemplateResult {
  const shorten = (text: string): string => escapeInvisible(text).replace(/^https?:\/\/(?=.)/, "");
  const text = shorten(name);
  const { prefix, zeros, digits } = parseSequentialName(text) ?? {};
  if (zeros?.startsWith("0"))
    return html`<span class="distinct-name is-numbered"><span>${prefix}</span><span>…${digits}</span></span>`;
  const start = alignToCodePoint(text, findDistinctPart(text, siblings.map(shorten), MAX_SHARED_DIGITS));
  // A shorter first part would be no wider than its ellipsis.
  if (start < 4) return html`${text}`;
  return html`<span class="distinct-name"><span>${text.slice(0, start)}</span><span>${text.slice(start)}</span></span>`;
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
