import { expect, test } from "vitest";
import { detectContent } from "../../src/format/content";

const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);
const base64 = (data: string | Uint8Array): string =>
  btoa(String.fromCharCode(...(typeof data === "string" ? utf8(data) : data)));

test("detectContent lists the formats that fit the data, best first", () => {
  expect(detectContent(base64('{"a":1}'))).toMatchObject({
    formats: ["json", "text", "hex"],
    description: "JSON, UTF-8",
  });
  expect(detectContent(base64("hello"))).toMatchObject({ formats: ["text", "hex"], text: "hello" });
  // A bare number is valid JSON, but is shown as text.
  expect(detectContent(base64("12")).formats[0]).toBe("text");
  expect(detectContent(base64(Uint8Array.of(0xff, 0xfe, 0)))).toMatchObject({ formats: ["hex"], text: null });
  expect(detectContent(base64("a\u0000b")).formats).toEqual(["hex", "text"]);
  expect(detectContent("")).toMatchObject({ text: "" });
});

test("detectContent reports and strips a byte order mark", () => {
  expect(detectContent(base64("\ufeffhello"))).toMatchObject({
    text: "hello",
    description: "UTF-8 text with a byte order mark",
  });
  expect(detectContent(base64('\ufeff{"a":1}'))).toMatchObject({
    formats: ["json", "text", "hex"],
    description: "JSON, UTF-8 with a byte order mark",
  });
});

test("a truncated preview is text even if it ends inside a character, and is never JSON", () => {
  const bytes = utf8('{"name":"naïve 名'); // "名" takes three bytes.
  const withoutLastBytes = (count: number) => base64(bytes.subarray(0, -count));
  for (const count of [1, 2])
    expect(detectContent(withoutLastBytes(count), { isTruncated: true }).text).toMatch(/^\{"name":"naïve /);
  expect(detectContent(base64("{}"), { isTruncated: true }).json).toBeNull();
  // Complete data that ends inside a character is not text.
  expect(detectContent(withoutLastBytes(1)).text).toBeNull();
});
