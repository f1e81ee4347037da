// Tests the three-way merge of the user's edit ("mine") with another client's edit ("theirs") of the same base text.
import { describe, expect, test } from "vitest";
import { merge } from "../../../src/features/editor/merge";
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

  test("treats adjacent changes as a conflict", () => {
    const theirs = "a\nB\nc\nd\ne\n";
    const mine = "a\nb\nC\nd\ne\n";
    expect(merge(base, theirs, mine)).toMatchObject({ text: mine, conflictLines: [2] });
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
