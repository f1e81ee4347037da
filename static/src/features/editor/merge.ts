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

/** Compares lists of tokens or lines. Returns runs of added, removed or unchanged items, or undefined on timeout. */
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
  const lines: string[] = [];
  const append = (added: string[]) => added.forEach((line) => lines.push(line));
  let baseIndex = 0;
  // Each iteration copies the unchanged lines before the next changed region, and then one side's version of it.
  while (theirQueue.length || myQueue.length) {
    const { from, to, theirHunks, myHunks } = takeRegion(baseLines, theirQueue, myQueue);
    const theirLines = applyHunks(baseLines, from, to, theirHunks);
    const myLines = applyHunks(baseLines, from, to, myHunks);
    append(baseLines.slice(baseIndex, from));
    const lineNumber = lines.length + 1;
    if (myHunks.length) {
      const isConflict = theirHunks.length > 0 && theirLines.join("\n") !== myLines.join("\n");
      if (isConflict) conflictLines.push(lineNumber);
      append(myLines);
    } else {
      incomingLines.push(lineNumber);
      append(theirLines);
    }
    baseIndex = to;
  }
  return { text: lines.concat(baseLines.slice(baseIndex)).join("\n"), conflictLines, incomingLines };
}

/**
 * Removes the next group of overlapping hunks from both queues, and returns them with their range of base lines.
 *
 * Hunks that merely touch are grouped too if both add or remove lines. For example, it is unclear which of two appended
 * lines comes first, or where a line belongs that was appended to a deleted block.
 */
function takeRegion(baseLines: readonly string[], theirQueue: Hunk[], myQueue: Hunk[]) {
  const from = Math.min(theirQueue[0]?.from ?? Infinity, myQueue[0]?.from ?? Infinity);
  const theirHunks: Hunk[] = [];
  const myHunks: Hunk[] = [];
  let to = from;
  let resizedUntil = -1;
  for (;;) {
    // An insertion before a line comes before a replacement of that line.
    const [theirs, mine] = [theirQueue[0], myQueue[0]];
    const isTheirs = !mine || (theirs !== undefined && (theirs.from - mine.from || theirs.to - mine.to) <= 0);
    const hunk = isTheirs ? theirs : mine;
    if (!hunk) break;
    const isFirst = !theirHunks.length && !myHunks.length;
    // Typing on a blank line adds a line too.
    const resizes = hunk.lines.length !== hunk.to - hunk.from || baseLines[hunk.from] === "";
    if (!isFirst && hunk.from >= to && !(resizes && hunk.from === resizedUntil)) break;
    (isTheirs ? theirHunks : myHunks).push((isTheirs ? theirQueue : myQueue).shift()!);
    to = Math.max(to, hunk.to);
    if (resizes) resizedUntil = to;
  }
  return { from, to, theirHunks, myHunks };
}

/** Returns the changes from `baseLines` to `newLines` in order, or null on timeout. */
function findHunks(baseLines: string[], newLines: string[]): Hunk[] | null {
  const runs = diffTokens(baseLines, newLines);
  if (!runs) return null;
  const hunks: Hunk[] = [];
  let baseIndex = 0;
  // Adjacent runs of removed and added lines form one hunk, which the next run of unchanged lines ends.
  let openHunk: Hunk | null = null;
  for (const { added, removed, value: runLines } of runs) {
    if (!added && !removed) {
      baseIndex += runLines.length;
      openHunk = null;
      continue;
    }
    if (!openHunk) {
      openHunk = { from: baseIndex, to: baseIndex, lines: [] };
      hunks.push(openHunk);
    }
    if (added) {
      openHunk.lines = runLines;
    } else {
      baseIndex += runLines.length;
      openHunk.to = baseIndex;
    }
  }
  return hunks.flatMap(splitByLine);
}

/** Splits a hunk that replaces lines one for one, so that a conflict on one of them does not drop the others. */
function splitByLine(hunk: Hunk): Hunk[] {
  const { from, to, lines } = hunk;
  if (lines.length !== to - from) return [hunk];
  return lines.map((line, index) => ({ from: from + index, to: from + index + 1, lines: [line] }));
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
