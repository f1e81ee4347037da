// Tests the three-way merge of the user's edit ("mine") with another client's edit ("theirs") of the same base text.
import { describe, expect, test } from "vitest";
import { merge } from "../../../src/features/editor/merge";
import { random as createRandom } from "../tree/random";

describe("merge", () => {
  const base = "a\nb\nc\nd\ne\n";
  // Each case is [title, theirs, mine, merged text, first line of each conflict]. Lines count from 1.
  test.each([
    ["keeps changes to different lines", "A\nb\nc\nd\ne\n", "a\nb\nc\nD\nx\ne\n", "A\nb\nc\nD\nx\ne\n", []],
    ["applies identical changes once", "a\nB\nc\nd\ne\n", "a\nB\nc\nd\ne\nf\n", "a\nB\nc\nd\ne\nf\n", []],
    ["prefers mine in a conflict", "a\nB\nc\nd\nE\n", "a\nmine\nc\nd\ne\n", "a\nmine\nc\nd\nE\n", [2]],
    ["treats adjacent changes as a conflict", "a\nB\nc\nd\ne\n", "a\nb\nC\nd\ne\n", "a\nb\nC\nd\ne\n", [2]],
    [
      "treats their deletion of a line that I changed as a conflict",
      "c\nd\ne\n",
      "a\nB\nc\nd\ne\n",
      "a\nB\nc\nd\ne\n",
      [1],
    ],
    ["treats emptying the text as a conflict", "", "a\nb\nc\nd\ne\nf", "a\nb\nc\nd\ne\nf", [1]],
  ])("%s", (_, theirs, mine, text, conflictLines) =>
    expect(merge(base, theirs, mine)).toMatchObject({ text, conflictLines }),
  );

  test("loses no lines with random edits", () => {
    const random = createRandom(5);
    for (let round = 0; round < 500; round += 1) {
      const baseLines = Array.from({ length: 12 }, () => "abc"[random.below(3)] as string);
      // Edits one line in six, by deleting it or by inserting a unique line after it.
      const editRandomly = (prefix: string): string =>
        baseLines
          .flatMap((line, index) => {
            if (random.below(6) > 0) return [line];
            return random.below(2) ? [] : [line, `${prefix}${index}`];
          })
          .join("\n");
      const theirs = editRandomly("t");
      const mine = editRandomly("m");
      const result = merge(baseLines.join("\n"), theirs, mine)!;
      // All of my lines survive, and so do theirs unless there is a conflict.
      for (const line of mine.match(/m\d+/g) ?? []) expect(result.text.split("\n")).toContain(line);
      if (!result.conflictLines.length)
        for (const line of theirs.match(/t\d+/g) ?? []) expect(result.text.split("\n")).toContain(line);
      // If only one side has edited the text, the result is that side's text.
      expect(merge(baseLines.join("\n"), baseLines.join("\n"), mine)).toEqual({
        text: mine,
        conflictLines: [],
        incomingLines: [],
      });
      expect(merge(baseLines.join("\n"), theirs, baseLines.join("\n"))).toMatchObject({
        text: theirs,
        conflictLines: [],
      });
    }
  });
});
