import { diffArrays } from "diff";

const DIFF_TIMEOUT_MS = 1_000;

/**
 * The merged text, and where it changed. Line numbers are one-based and give the first line of each change in `text`.
 */
export interface MergeResult {
  text: string;
  /** The places where both sides made different changes. In a conflict, `text` has the user's version. */
  conflictLines: number[];
  /** The places that only the other client changed. */
  incomingLines: number[];
}

/** One change: the base lines from `from` (inclusive) to `to` (exclusive) are replaced with `lines`. */
interface Hunk {
  from: number;
  to: number;
  lines: string[];
}

/** Compares two lists of tokens or lines. Returns undefined on timeout. */
export function diffTokens(oldTokens: string[], newTokens: string[]) {
  return diffArrays(oldTokens, newTokens, { timeout: DIFF_TIMEOUT_MS });
}

/**
 * Performs a three-way merge by line. `mine` is the user's edit of `base`, and `theirs` is another client's. Returns
 * null if the texts are too different to compare in time.
 */
export function merge(base: string, theirs: string, mine: string): MergeResult | null {
  const baseLines = base.split("\n");
  const theirQueue = findHunks(baseLines, theirs.split("\n"));
  const myQueue = findHunks(baseLines, mine.split("\n"));
  if (!theirQueue || !myQueue) return null;
  const conflictLines: number[] = [];
  const incomingLines: number[] = [];
  let lines: string[] = [];
  let baseIndex = 0;
  while (theirQueue.length || myQueue.length) {
    const { from, to, theirHunks, myHunks } = takeRegion(theirQueue, myQueue);
    const theirLines = applyHunks(baseLines, from, to, theirHunks);
    const myLines = applyHunks(baseLines, from, to, myHunks);
    lines = lines.concat(baseLines.slice(baseIndex, from));
    if (!myHunks.length) incomingLines.push(lines.length + 1);
    else if (theirHunks.length && theirLines.join("\n") !== myLines.join("\n")) conflictLines.push(lines.length + 1);
    lines = lines.concat(myHunks.length ? myLines : theirLines);
    baseIndex = to;
  }
  return { text: lines.concat(baseLines.slice(baseIndex)).join("\n"), conflictLines, incomingLines };
}

/**
 * Removes the next group of overlapping hunks from both queues, and returns them with their range of base lines.
 * Hunks that merely touch are grouped too, because it is unclear which side's lines should come first.
 */
function takeRegion(theirQueue: Hunk[], myQueue: Hunk[]) {
  const from = Math.min(theirQueue[0]?.from ?? Infinity, myQueue[0]?.from ?? Infinity);
  const theirHunks: Hunk[] = [];
  const myHunks: Hunk[] = [];
  let to = from;
  // Returns a queue whose next hunk overlaps or touches the region collected so far.
  const findQueue = () => [theirQueue, myQueue].find(([next]) => next && next.from <= to);
  for (let queue = findQueue(); queue; queue = findQueue()) {
    const hunk = queue.shift()!;
    (queue === theirQueue ? theirHunks : myHunks).push(hunk);
    to = Math.max(to, hunk.to);
  }
  return { from, to, theirHunks, myHunks };
}

/** Returns the changes from `baseLines` to `newLines` in order, or null on timeout. */
function findHunks(baseLines: string[], newLines: string[]): Hunk[] | null {
  const parts = diffTokens(baseLines, newLines);
  if (!parts) return null;
  const hunks: Hunk[] = [];
  let baseIndex = 0;
  let hunk: Hunk | null = null;
  for (const { added, removed, value } of parts) {
    const startIndex = baseIndex;
    if (!added) baseIndex += value.length;
    if (!added && !removed) {
      hunk = null;
      continue;
    }
    if (!hunk) {
      hunk = { from: startIndex, to: baseIndex, lines: [] };
      hunks.push(hunk);
    }
    hunk.to = baseIndex;
    if (added) hunk.lines = value;
  }
  return hunks;
}

/** Returns the base lines from `from` to `to`, with the hunks applied. */
function applyHunks(baseLines: string[], from: number, to: number, hunks: readonly Hunk[]): string[] {
  let lines: string[] = [];
  let baseIndex = from;
  for (const hunk of hunks) {
    lines = lines.concat(baseLines.slice(baseIndex, hunk.from), hunk.lines);
    baseIndex = hunk.to;
  }
  return lines.concat(baseLines.slice(baseIndex, to));
}
