const UNIT_MS: Record<string, number> = { ms: 1, s: 1_000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000 };

/** ZooKeeper stores a TTL in 40 bits. */
const MAX_TTL_MS = 2 ** 40 - 1;

/**
 * Parses a duration such as "250ms", "5 min" or "2h" into milliseconds. The default unit is seconds. Returns null if
 * the text is invalid or the duration is out of range for a TTL.
 */
export function parseDuration(text: string): number | null {
  const match = /^\s*(\d+(?:\.\d+)?)\s*(ms|s|min|m|h|d)?\s*$/i.exec(text);
  if (!match || match[2] === "M") return null; // "M" often stands for months.
  const [, amount, unit = "s"] = match;
  const durationMs = Math.round(Number(amount) * (UNIT_MS[unit.toLowerCase()] ?? NaN));
  return durationMs >= 1 && durationMs <= MAX_TTL_MS ? durationMs : null;
}
