import { findDistinctPart } from "./distinct_part";
import { escapeInvisible } from "./names";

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
