// A review is the diff that the user sees before saving. `left` is the znode's current value, `right` is the edited
// value, and `data` holds the bytes to save. Line numbers start at 1.
import { describe, expect, test } from "vitest";
import type { DecodedData } from "../../../src/api/decoded_data";
import type { VersionedData } from "../../../src/features/editor/requests";
import { createReview, type Review } from "../../../src/features/editor/review";
import { decodedAs, open as openInEditor, utf8 } from "./value_fixtures";

describe("createReview", () => {
  // The server's analysis of a znode's format. The editor indents single-line JSON, and shows anything else as it is.
  const decodedAsJson = decodedAs(["json"], "json");
  const decodedAsText = decodedAs(["text"], "text");
  const toText = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

  interface ReviewCase {
    /** The data that the user opened. */
    original: string;
    /** The data after another client's change, if there was one. */
    theirs?: string;
    /** Applies the user's change to the text in the editor. */
    edit: (text: string) => string;
    /** The format of the data. The default is JSON. */
    decoded?: DecodedData;
  }

  async function review({ original, theirs = original, edit, decoded = decodedAsJson }: ReviewCase): Promise<Review> {
    const originalValue = await openInEditor(utf8(original), decoded);
    const editedValue = { ...originalValue, text: edit(originalValue.text) };
    // What the znode holds when the user saves, as bytes and as editable text. The version does not matter here.
    const currentData: VersionedData = { version: 5, mzxid: "0x5", data: utf8(theirs) };
    const currentValue = await openInEditor(currentData.data, decoded);
    // A three-way merge is needed only if another client has changed the znode.
    const mergeBase = theirs === original ? null : originalValue;
    return createReview(currentData, currentValue, editedValue, mergeBase);
  }

  test("shows single-line JSON formatted and saves it on one line", async () => {
    const result = await review({ original: '{"a":1, "b":2}\n', edit: (text) => text.replace("2", "3") });
    expect(result).toMatchObject({
      left: '{\n  "a": 1,\n  "b": 2\n}\n',
      right: '{\n  "a": 1,\n  "b": 3\n}\n',
      syntax: "json",
      isMerged: false,
      isIdentical: false,
    });
    expect(toText(result.data)).toBe('{"a":1, "b":3}\n');
  });

  test.each([
    ["e\u0301", ["2", "3"]],
    ["\u00e9 \n", ["2", "4"]],
    ["\u00e9", null],
    ["e", null],
  ])("gives both sizes only if %j looks like the original, but differs", async (text, sizes) => {
    const { note } = await review({ original: "\u00e9", edit: () => text, decoded: decodedAsText });
    expect(note.match(/\d+(?= bytes)/g)).toEqual(sizes);
  });

  test("merges another client's change to a different line, and adopts that client's spacing", async () => {
    const result = await review({
      original: '{"a":1,"b":2,"c":3}',
      theirs: '{"a": 10, "b": 2, "c": 3}',
      edit: (text) => text.replace("3", "30"),
    });
    expect(result).toMatchObject({
      isMerged: true,
      conflictLines: [],
      // The other client changed "a", which is line 2 of the indented JSON.
      incomingLines: [2],
      left: '{\n  "a": 10,\n  "b": 2,\n  "c": 3\n}',
    });
    expect(toText(result.data)).toBe('{"a": 10, "b": 2, "c": 30}');
  });

  test("keeps the user's lines in a conflict, and reports where the conflict starts", async () => {
    // The other client changed lines 1 and 2, and the user changed line 2. Both lines form one conflict.
    const result = await review({
      original: "a\r\nb\r\nc",
      theirs: "A\r\nB\r\nc",
      edit: (text) => text.replace("b", "mine"),
      decoded: decodedAsText,
    });
    expect(result.conflictLines).toEqual([1]);
    expect(toText(result.data)).toBe("a\r\nmine\r\nc");
  });

  test("preserves mixed line endings", async () => {
    const result = await review({
      original: "a\r\nb\nc\nd\r\n",
      theirs: "a\r\ntheirs\nc\nd\r\n",
      edit: (text) => text.replace("d", "mine"),
      decoded: decodedAsText,
    });
    expect([result.conflictLines, toText(result.data)]).toEqual([[], "a\r\ntheirs\nc\nmine\r\n"]);
  });

  test("merges another client's change of the first line's ending from CRLF to LF", async () => {
    const theirs = "a\nb\nc\nd\r\n";
    const result = await review({
      original: "a\r\nb\nc\nd\r\n",
      theirs,
      edit: (text) => text.replace("c", "mine"),
      decoded: decodedAsText,
    });
    expect(toText(result.data)).toBe("a\nb\nmine\nd\r\n");
    expect(result.left, "the diff must show the line endings as they are stored").toBe(theirs);
  });

  test("does not merge if the result would be invalid JSON", async () => {
    // The other client appends ",2" and the user deletes "1", which would merge to "[,2]". The blank lines keep the
    // two changes apart, so that they do not conflict. The user's text is then saved without the other change.
    const result = await review({
      original: "[\n \n1\n \n]",
      theirs: "[\n \n1\n \n,2]",
      edit: (text) => text.replace("1", ""),
    });
    expect([result.isMerged, toText(result.data)]).toEqual([false, "[\n \n\n \n]"]);
  });

  test("shows hex if only the line endings differ", async () => {
    const result = await review({
      original: "a\n",
      edit: (text) => text.replace("\n", "\r\n"),
      decoded: decodedAsText,
    });
    expect(result).toMatchObject({ left: "61 0a", right: "61 0d 0a", syntax: "hex" });
  });

  test("is identical if nothing was edited", async () => {
    expect((await review({ original: "a", edit: (text) => text, decoded: decodedAsText })).isIdentical).toBe(true);
  });
});
