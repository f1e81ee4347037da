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

/** Each line starts with its line break. Adjacent XML tags count as lines too, so that XML on one line can be merged. */
const splitLines = (text: string): string[] => `\n${text}`.split(/(?=\n)|(?<=>)(?=<)/);

/**
 * Performs a three-way merge by line. `mine` is the user's edit of `base`, and `theirs` is another client's. Returns
 * null if the texts are too different to compare in time.
 */
export function merge(base: string, theirs: string, mine: string): MergeResult | null {
  const baseLines = splitLines(base);
  const theirQueue = findHunks(baseLines, splitLines(theirs));
  const myQueue = findHunks(baseLines, splitLines(mine));
  if (!theirQueue || !myQueue) return null;
  const conflictLines: number[] = [];
  const incomingLines: number[] = [];
  let text = "";
  let lineCount = 0;
  const append = (lines: readonly string[], places?: number[]): void => {
    places?.push(lineCount + (lines[0]?.startsWith("<") ? 0 : 1));
    text += lines.join("");
    lineCount += lines.filter((line) => line.startsWith("\n")).length;
  };
  let baseIndex = 0;
  // Each iteration copies the unchanged lines before the next changed region, and then that region's merged lines.
  while (theirQueue.length || myQueue.length) {
    const { from, to, theirHunks, myHunks } = takeRegion(baseLines, theirQueue, myQueue);
    const theirLines = applyHunks(baseLines, from, to, theirHunks);
    const myLines = applyHunks(baseLines, from, to, myHunks);
    const areBothAdded = from === to && areSiblings(theirLines, myLines);
    const isConflict = theirHunks.length > 0 && !areBothAdded && theirLines.join("") !== myLines.join("");
    append(baseLines.slice(baseIndex, from));
    if (!myHunks.length || areBothAdded) append(theirLines, incomingLines);
    if (myHunks.length) append(myLines, isConflict ? conflictLines : undefined);
    baseIndex = to;
  }
  append(baseLines.slice(baseIndex));
  return { text: text.replace(/^\n/, ""), conflictLines, incomingLines };
}

/** Merges JSON as if every last item had a comma. Otherwise, appending an item would also change the line before it. */
export function mergeJson(...texts: Parameters<typeof merge>): MergeResult | null {
  const [base, theirs, mine] = texts.map((text) => text.replace(/(?<=[^\s[{,])(?=[ \t\r]*\n\s*[\]}])/g, ","));
  const result = merge(base!, theirs!, mine!);
  return result && { ...result, text: result.text.replace(/,(?=[ \t\r]*\n\s*[\]}])/g, "") };
}

/** Returns the indentation and the key of a line such as "pool: 10", "pool=10" or "<pool>10</pool>". */
function findKey(line = ""): string | undefined {
  return /^\s*(?:"[^"]*"|<?[\w.[\]$/-]+)(?=\s*[:=>])/.exec(line)?.[0];
}

/** Whether two insertions start with different keys at the same depth, so that their order does not matter. */
function areSiblings([first]: readonly string[], [second]: readonly string[]): boolean {
  const [firstKey, secondKey] = [findKey(first), findKey(second)];
  if (!firstKey || !secondKey) return false;
  return firstKey !== secondKey && firstKey.search(/\S/) === secondKey.search(/\S/);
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
    const resizes = hunk.lines.length !== hunk.to - hunk.from || baseLines[hunk.from] === "\n";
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
  return hunks.flatMap((hunk) => splitByKey(baseLines, hunk));
}

/**
 * Splits a hunk at the lines that keep their key, so that a conflict on one of them does not drop the others. Lines are
 * not paired by position: if "b=2, c=3" becomes "c=4, d=5", "c=4" does not replace "b=2".
 */
function splitByKey(baseLines: readonly string[], { from, to, lines }: Hunk): Hunk[] {
  const [oldIndexes, newIndexes] = [baseLines.slice(from, to), lines].map(indexUniqueKeys);
  const hunks: Hunk[] = [];
  let [oldStart, newStart] = [from, 0];
  for (const [key, offset] of oldIndexes!) {
    const [oldIndex, newIndex] = [from + offset, newIndexes!.get(key) ?? -1];
    if (offset < 0 || newIndex < newStart) continue;
    hunks.push({ from: oldStart, to: oldIndex, lines: lines.slice(newStart, newIndex) });
    hunks.push({ from: oldIndex, to: oldIndex + 1, lines: [lines[newIndex]!] });
    [oldStart, newStart] = [oldIndex + 1, newIndex + 1];
  }
  hunks.push({ from: oldStart, to, lines: lines.slice(newStart) });
  return hunks.filter((hunk) => hunk.from < hunk.to || hunk.lines.length);
}

/** Maps each key to the index of its line, or to -1 if several lines have it. */
function indexUniqueKeys(lines: readonly string[]): Map<string, number> {
  const indexes = new Map<string, number>();
  for (const [index, line] of lines.entries()) {
    const key = findKey(line);
    if (key) indexes.set(key, indexes.has(key) ? -1 : index);
  }
  return indexes;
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
