// Helpers for English text.

export function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** 'a', 'a and b', 'a, b and c' */
export function formatList(items: readonly string[]): string {
  return items.length > 1 ? `${items.slice(0, -1).join(", ")} and ${items.at(-1)}` : (items[0] ?? "");
}

/**
 * Makes apostrophes curly, and puts a no-break space between a number and its unit of time. Call this after
 * `escapeInvisible`, which would escape those spaces.
 */
export function applyTypography(text: string): string {
  return text.replace(/(?<=^|\w)'/g, "’").replace(/(?<=\d) (?=(ms|s|min)\b)/g, "\u00a0");
}
