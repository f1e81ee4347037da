// Tests how the editor turns a znode's bytes into editable text, and back into bytes.
//
// A value's `layout` records what is needed to restore the bytes: the byte order mark (`bom`), the line ending (`eol`)
// and, for JSON that is indented only for editing, `savesOnOneLine` and the `originalLine`.
import { describe, expect, test } from "vitest";
import type { DecodedData } from "../../../src/api/decoded_data";
import { type VersionedData } from "../../../src/features/editor/edit_session";
import { convertSyntax, openValue, toContentBytes } from "../../../src/features/editor/editable_value";
import { createReview, type Review } from "../../../src/features/editor/review";

const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);

describe("a value", () => {
  const open = (bytes: Uint8Array, decoded: DecodedData | null) =>
    openValue(bytes, decoded, async (text) => utf8(text));
  /**
   * Builds the server's decoding result. `names` are the formats that it found, outermost first. `text` is null for
   * binary data. The editor decodes the bytes itself, so an empty text will do otherwise.
   */
  const decodedAs = (names: string[], language: DecodedData["language"], text: string | null = ""): DecodedData => ({
    decoder: names.at(-1) ?? "",
    layers: names.map((name) => ({ name, label: name })),
    language,
    text,
    hex: text === null ? "" : null,
    truncated: false,
    warning: "",
    choices: [],
    guess: null,
  });

  test("opens indented if it is single-line JSON", async () => {
    expect(await open(utf8('{"a":1}'), decodedAs(["json"], "json"))).toMatchObject({
      text: '{\n  "a": 1\n}',
      syntax: "json",
      layout: { savesOnOneLine: true, originalLine: '{"a":1}' },
      encodings: [],
      notice: "",
    });
  });

  test("opens as hex if it is binary", async () => {
    expect(await open(Uint8Array.of(0xff, 0), decodedAs(["raw"], "", null))).toMatchObject({
      text: "ff 00",
      syntax: "hex",
      layout: null,
      notice: "",
    });
  });

  test("opens as hex, with a notice, if the editor cannot write its format", async () => {
    expect(await open(Uint8Array.of(0x81, 0xa1, 0x61, 1), decodedAs(["msgpack"], "json"))).toMatchObject({
      syntax: "hex",
      notice: expect.stringContaining("is read-only in decoded form"),
    });
  });

  test("opens decoded if it is JSON in base64", async () => {
    // This is '{"a":1}' in base64.
    expect(await open(utf8("eyJhIjoxfQ=="), decodedAs(["base64", "json"], "json"))).toMatchObject({
      text: '{\n  "a": 1\n}',
      syntax: "json",
      encodings: [{ name: "base64" }],
    });
  });

  test("opens as hex, with a notice, if the editor does not support its compression", async () => {
    expect(await open(Uint8Array.of(1, 2, 3, 0xff), decodedAs(["snappy", "json"], "json"))).toMatchObject({
      syntax: "hex",
      notice: expect.stringContaining("snappy"),
    });
  });

  test("opens as text without a decoding result, unless it has control characters", async () => {
    expect(await open(utf8("a"), null)).toMatchObject({ text: "a", syntax: "text" });
    expect(await open(utf8("a\u0000b"), null)).toMatchObject({ text: "61 00 62", syntax: "hex" });
  });

  const bomAndCrlf = { text: "a", bom: true, eol: "\r\n" as const, savesOnOneLine: false, originalLine: "" };

  test("converts to hex and back", () => {
    const hex = convertSyntax({ text: "a\r\n", syntax: "text", layout: bomAndCrlf }, "hex");
    // The byte order mark, "a" and CRLF.
    expect(hex?.text).toBe("ef bb bf 61 0d 0a");
    expect(convertSyntax({ text: hex?.text ?? "", syntax: "hex", layout: null }, "text")).toMatchObject({
      text: "a\r\n",
      layout: { bom: true, eol: "\r\n" },
    });
  });

  test("does not convert from hex if the bytes are not text", () => {
    // "ff" is not valid UTF-8, and "f" is not a whole byte.
    expect(convertSyntax({ text: "ff", syntax: "hex", layout: null }, "text")).toBeNull();
    expect(convertSyntax({ text: "f", syntax: "hex", layout: null }, "text")).toBeNull();
  });

  test("keeps its layout when it is converted to JSON", () => {
    // "a" is not valid JSON, so it is not indented either.
    const json = convertSyntax({ text: "a", syntax: "text", layout: bomAndCrlf }, "json");
    expect(json).toEqual({ text: "a", layout: bomAndCrlf });
  });

  test("is saved with its byte order mark", () => {
    expect(toContentBytes({ text: "a", syntax: "text", layout: bomAndCrlf })).toEqual(utf8("\ufeffa"));
  });

  // A review is the diff that the user sees before saving. `left` is the znode's current value, `right` is the edited
  // value, and `data` holds the bytes to save. "Theirs" is another client's concurrent change. Lines count from 1.
  describe("in a review", () => {
    const decodedAsJson = decodedAs(["json"], "json");
    const decodedAsText = decodedAs(["text"], "text");
    const versioned = (text: string, version = 5): VersionedData => ({
      version,
      mzxid: `0x${version}`,
      data: utf8(text),
    });
    const toText = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);
    interface ReviewCase {
      /** The data that the user opened. */
      original: string;
      /** The data after another client's change, if there was one. */
      theirs?: string;
      /** Applies the user's change to the text in the editor. */
      edit: (text: string) => string;
      decoded?: DecodedData;
    }
    async function review({ original, theirs = original, edit, decoded = decodedAsJson }: ReviewCase): Promise<Review> {
      const base = await open(utf8(original), decoded);
      const current = await open(utf8(theirs), decoded);
      const edited = { ...base, text: edit(base.text) };
      const mergeBase = theirs === original ? null : base;
      return createReview(versioned(theirs), current, edited, mergeBase);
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
      expect([result.conflictLines, toText(result.data)]).toEqual([[1], "a\r\nmine\r\nc"]);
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
        original: "[\n \n1\n  \n]",
        theirs: "[\n \n1\n  \n,2]",
        edit: (text) => text.replace("1", ""),
      });
      expect([result.isMerged, toText(result.data)]).toEqual([false, "[\n \n\n  \n]"]);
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
});
