import { describe, expect, it, test } from "vitest";
import { MAX_DATA_BYTES } from "../../../src/api/client";
import { predictSequentialName } from "../../../src/features/znodes/create_dialog";
import { DataInput, type InputFormat, readInputFile } from "../../../src/features/znodes/data_field";
import { parseDuration } from "../../../src/features/znodes/parse_duration";
import type { Stat } from "../../../src/live/protocol";

/** Returns the stat of a parent after this many of its children have been created and deleted. */
function parentStat({ created, deleted }: { created: number; deleted: number }): Stat {
  return { cversion: created + deleted, children: created - deleted } as Stat;
}

test("predictSequentialName counts creations, as ZooKeeper does", () => {
  expect(predictSequentialName("c_", parentStat({ created: 5, deleted: 2 }))).toBe("c_0000000005");
  expect(predictSequentialName("", parentStat({ created: 0, deleted: 0 }))).toBe("0000000000");
});

test("predictSequentialName returns null if the int32 counter overflows or the parent's stat is unknown", () => {
  expect(predictSequentialName("c_", parentStat({ created: 2 ** 31, deleted: 2 ** 31 }))).toBeNull();
  expect(predictSequentialName("c_", null)).toBeNull();
});

test.each([
  ["90 s", 90_000],
  ["90", 90_000],
  ["10 min", 600_000],
  ["2h", 7_200_000],
  ["1 d", 86_400_000],
  ["250ms", 250],
  ["", null],
  ["0", null],
  ["soon", null],
  // This exceeds ZooKeeper's maximum TTL of 2^40 - 1 ms.
  ["99999 d", null],
])("parseDuration converts %j to milliseconds, or to null if it is not a valid TTL", (text, ms) =>
  expect(parseDuration(text)).toBe(ms),
);

describe("DataInput", () => {
  it("counts bytes, not characters", () => {
    // In UTF-8, each umlaut has two bytes and the emoji has four.
    expect(new DataInput("text", "äöü😀").size).toBe(10);
    expect(new DataInput("hex", "de ad\nBE ef").size).toBe(4);
    expect(new DataInput("base64", btoa("hello")).size).toBe(5);
  });

  it.each<[InputFormat, string]>([
    ["text", '{"id": 9007199254740993}'],
    ["base64", "aGVsbG8="],
  ])("accepts %s %j", (format, text) => {
    expect(new DataInput(format, text).error).toBe("");
  });

  it.each<[InputFormat, string, string]>([
    ["hex", "de a", "digit is missing"],
    ["hex", "xyz", "'x' is not a hex digit (position 1)"],
    ["base64", "aGVsbG8", "incomplete"], // The padding is missing.
    ["base64", "a=VsbG8=", "incomplete"], // Padding is allowed only at the end.
    ["base64", "aGV-", "'-' is not allowed"],
    ["text", "\ud800", "unpaired surrogate"],
  ])("rejects %s %j", (format, text, expectedError) => {
    expect(new DataInput(format, text).error).toContain(expectedError);
  });

  it("enforces the size limit", () => {
    expect(new DataInput("text", "x".repeat(MAX_DATA_BYTES)).error).toBe("");
    expect(new DataInput("text", "x".repeat(MAX_DATA_BYTES + 1)).error).toContain("The limit here");
  });

  it("sends JSON unchanged, so that large integers are not rounded", () => {
    expect(new DataInput("text", '{"id": 9007199254740993}').requestData).toEqual({
      encoding: "text",
      value: '{"id": 9007199254740993}',
    });
  });

  it("requires a file if the format is a file", () => {
    expect(new DataInput("file").error).toBe("Choose a file.");
  });

  it("sends a file's bytes unchanged, in base64", async () => {
    const bytes = Uint8Array.from({ length: 20_000 }, (_, index) => index & 255);
    const input = new DataInput("file", "", await readInputFile(new File([bytes], "blob")));
    expect(input.error).toBe("");
    expect(Uint8Array.from(atob(input.requestData.value), (character) => character.charCodeAt(0))).toEqual(bytes);
  });

  it("does not read a file that exceeds the size limit", async () => {
    const largeFile = await readInputFile(new File([new Uint8Array(MAX_DATA_BYTES + 1)], "blob"));
    expect(largeFile.base64).toBe("");
    expect(new DataInput("file", "", largeFile).error).toContain("The limit here");
  });
});
