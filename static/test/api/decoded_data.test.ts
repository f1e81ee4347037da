import { expect, test } from "vitest";
import { parseDecodedData } from "../../src/api/decoded_data";
import { fromHex, toHex } from "../../src/format/bytes";

test("parseDecodedData rejects malformed responses", () => {
  const response = {
    decoder: "json",
    layers: [
      { name: "gzip", label: "gzip" },
      { name: "json", label: "JSON" },
    ],
    language: "json" as const,
    text: "{}",
    hex: null,
    truncated: false,
    warning: "",
    choices: [],
  };
  expect(parseDecodedData(response)?.layers).toEqual(response.layers);
  for (const malformedResponse of [
    {},
    { ...response, layers: null },
    // A response must have either `text` or `hex`.
    { ...response, text: null },
    { ...response, choices: [{ name: 1 }] },
    { ...response, decoder: 1 },
  ])
    expect(parseDecodedData(malformedResponse as object)).toBeNull();
});

test("toHex reverses fromHex", () => {
  expect(toHex(fromHex("00ff10"))).toBe("00ff10");
});
