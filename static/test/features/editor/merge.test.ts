// Tests the three-way merge of the user's edit ("mine") with another client's edit ("theirs") of the same base text.
import { describe, expect, test } from "vitest";
import { merge, mergeJson } from "../../../src/features/editor/merge";
import { random as createRandom } from "../tree/random";

describe("merge", () => {
  const base = "a\nb\nc\nd\ne\n";
  // `conflictLines` has the first line of each conflict, counting from 1.
  test("keeps changes to different lines", () => {
    const theirs = "A\nb\nc\nd\ne\n";
    const mine = "a\nb\nc\nD\nx\ne\n";
    expect(merge(base, theirs, mine)).toMatchObject({ text: "A\nb\nc\nD\nx\ne\n", conflictLines: [] });
  });

  test("applies identical changes once", () => {
    const theirs = "a\nB\nc\nd\ne\n";
    const mine = "a\nB\nc\nd\ne\nf\n";
    expect(merge(base, theirs, mine)).toMatchObject({ text: mine, conflictLines: [] });
  });

  test("prefers mine in a conflict", () => {
    const theirs = "a\nB\nc\nd\nE\n";
    const mine = "a\nmine\nc\nd\ne\n";
    expect(merge(base, theirs, mine)).toMatchObject({ text: "a\nmine\nc\nd\nE\n", conflictLines: [2] });
  });

  test.each([
    ["a\nB\nc\nd\ne\n", "a\nb\nC\nd\ne\n", "a\nB\nC\nd\ne\n"],
    ["a\nB\nx\nc\nd\ne\n", "a\nb\nC\nd\ne\n", "a\nB\nx\nC\nd\ne\n"],
    ["a\nc\nd\ne\n", "a\nb\nC\nd\ne\n", "a\nC\nd\ne\n"],
  ])("merges the neighboring changes of %j and %j", (first, second, text) => {
    expect(merge(base, first, second)).toMatchObject({ text, conflictLines: [] });
    expect(merge(base, second, first)).toMatchObject({ text, conflictLines: [] });
  });

  test.each([
    ["a=1\nb=2\nc=3", "a=1\nc=4\nd=5", "a=1\nc=3", "a=1\nc=4\nd=5", []],
    ["a=1\nb=2\nc=3", "a=1\nc=4\nd=5", "a=1\nb=7\nc=3", "a=1\nb=7\nc=4\nd=5", [2]],
    ["a=1\nb=2\nc=3", "a=1\nb=7\nc=9\nd=4", "a=1\nb=5\nc=3", "a=1\nb=5\nc=9\nd=4", [2]],
    ["p: 1\nt: 3", "p: 1\nt: 9\nr: 1", "# why\np: 2\nt: 3", "# why\np: 2\nt: 9\nr: 1", []],
    ["a=1\n", "a=1\nb=2\n", "a=1\nc=3\n", "a=1\nb=2\nc=3\n", []],
    ["<r><a>1</a><b>2</b></r>", "<r><a>3</a><b>2</b></r>", "<r><a>1</a><b>4</b></r>", "<r><a>3</a><b>4</b></r>", []],
  ])("pairs the lines of %j, %j and %j by key", (original, theirs, mine, text, conflictLines) => {
    expect(merge(original, theirs, mine)).toMatchObject({ text, conflictLines });
  });

  test("loses only the conflicting values of random JSON objects", () => {
    const random = createRandom(17);
    const original = { a: 0, b: 0, c: 0, d: 0, e: 0 };
    const editRandomly = (value: number, newKey: string): Record<string, number> =>
      Object.fromEntries([
        ...Object.entries(original).flatMap((entry) => [[], [[entry[0], value]]][random.below(6)] ?? [entry]),
        ...(random.below(2) ? [[newKey, value]] : []),
      ]);
    const format = (object: object) => JSON.stringify(object, null, 2);
    for (let round = 0; round < 500; round += 1) {
      const [theirs, mine] = [editRandomly(1, "x"), editRandomly(2, "y")];
      const { text, conflictLines } = mergeJson(format(original), format(theirs), format(mine))!;
      const merged = JSON.parse(text) as Record<string, number>;
      for (const key of "abcdexy") {
        const isMine = mine[key] !== (original as Record<string, number>)[key];
        const expected = isMine ? mine[key] : theirs[key];
        expect(conflictLines.length ? [expected, mine[key]] : [expected]).toContain(merged[key]);
      }
    }
  });

  test("treats a line that was appended to a deleted block as a conflict", () => {
    expect(merge(base, "a\nb\nc\nx\nd\ne\n", "a\nd\ne\n")).toMatchObject({ conflictLines: [2] });
  });

  test("has the changes of both sides unless it reports a conflict", () => {
    const random = createRandom(9);
    const baseLines = Array.from({ length: 8 }, (_, index) => `line${index}`);
    const editRandomly = (side: string): string[] =>
      baseLines.flatMap((line) => [[], [side + line], [line, side + line]][random.below(12)] ?? [line]);
    let mergedCount = 0;
    for (let round = 0; round < 1_000; round += 1) {
      const [theirs, mine] = [editRandomly("their-"), editRandomly("my-")];
      const { text, conflictLines } = merge(baseLines.join("\n"), theirs.join("\n"), mine.join("\n"))!;
      if (conflictLines.length) continue;
      mergedCount += 1;
      const isExpected = (line: string) => !baseLines.includes(line) || (theirs.includes(line) && mine.includes(line));
      expect(text.split("\n").sort()).toEqual([...new Set([...theirs, ...mine])].filter(isExpected).sort());
    }
    expect(mergedCount).toBeGreaterThan(400);
  });

  test("treats their deletion of a line that I changed as a conflict", () => {
    const theirs = "c\nd\ne\n";
    const mine = "a\nB\nc\nd\ne\n";
    expect(merge(base, theirs, mine)).toMatchObject({ text: mine, conflictLines: [1] });
  });

  test("treats emptying the text as a conflict", () => {
    const theirs = "";
    const mine = "a\nb\nc\nd\ne\nf";
    expect(merge(base, theirs, mine)).toMatchObject({ text: mine, conflictLines: [1] });
  });

  test("loses no lines with random edits", () => {
    const random = createRandom(5);
    for (let round = 0; round < 500; round += 1) {
      const baseLines = Array.from({ length: 12 }, () => "abc"[random.below(3)] as string);
      const baseText = baseLines.join("\n");
      // Edits one line in six, by deleting it or by inserting a unique line after it.
      const editRandomly = (prefix: string): string =>
        baseLines
          .flatMap((line, index) => {
            if (random.below(6) > 0) return [line];
            return random.below(2) ? [] : [line, `${prefix}${index}`];
          })
          .join("\n");
      const theirs = editRandomly("theirs");
      const mine = editRandomly("mine");
      const result = merge(baseText, theirs, mine)!;
      // All of my lines survive, and so do theirs unless there is a conflict.
      for (const line of mine.match(/mine\d+/g) ?? []) expect(result.text.split("\n")).toContain(line);
      if (!result.conflictLines.length)
        for (const line of theirs.match(/theirs\d+/g) ?? []) expect(result.text.split("\n")).toContain(line);
      // If only one side has edited the text, the result is that side's text.
      expect(merge(baseText, baseText, mine)).toEqual({
        text: mine,
        conflictLines: [],
        incomingLines: [],
      });
      expect(merge(baseText, theirs, baseText)).toMatchObject({
        text: theirs,
        conflictLines: [],
      });
    }
  });
});
