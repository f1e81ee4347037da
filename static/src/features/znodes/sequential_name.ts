import type { Stat } from "../../live/protocol";

const MAX_SEQUENCE_NUMBER = 2 ** 31 - 1;

/**
 * Predicts the name of the next sequential child, or returns null if that is impossible. The prediction is wrong if
 * another client creates a child first.
 */
export function predictSequentialName(prefix: string, parentStat: Stat | null | undefined): string | null {
  if (!parentStat) return null;
  // The sequence number is the number of children ever created. Clients see cversion = created + deleted, and
  // children = created - deleted, so the sum of the two is twice that number.
  const next = ((parentStat.cversion ?? 0) + (parentStat.children ?? 0)) / 2;
  if (!Number.isInteger(next) || next < 0 || next > MAX_SEQUENCE_NUMBER) return null;
  return prefix + String(next).padStart(10, "0");
}
