// Tests how the user's choice of a decoder for znode data is remembered. "auto" means that there is no preference.
import { expect, test } from "vitest";
import { getPreferredDecoder, setPreferredDecoder } from "../../src/ui/decoder_preferences";

test("a preference applies to siblings, unless it is a text encoding or the znode is a child of the root", () => {
  localStorage.clear();
  setPreferredDecoder("/config/a", "msgpack");
  expect([
    getPreferredDecoder("/config/b"),
    getPreferredDecoder("/config"),
    getPreferredDecoder("/config/a/b"),
  ]).toEqual(["msgpack", "auto", "auto"]);
  // "text-gbk" is a text encoding.
  setPreferredDecoder("/config/a", "text-gbk");
  expect(
    [getPreferredDecoder("/config/a"), getPreferredDecoder("/config/b")],
    "a text encoding must not be shared with siblings",
  ).toEqual(["text-gbk", "msgpack"]);
  setPreferredDecoder("/top", "hex");
  expect([getPreferredDecoder("/top"), getPreferredDecoder("/other")]).toEqual(["hex", "auto"]);
  // Choosing "auto" removes the siblings' shared preference, but not the encoding of /config/a.
  setPreferredDecoder("/config/c", "auto");
  expect([getPreferredDecoder("/config/a"), getPreferredDecoder("/config/b")]).toEqual(["text-gbk", "auto"]);
});

test("only the latest 200 preferences are kept", () => {
  for (let index = 0; index < 300; index += 1) setPreferredDecoder(`/many/${index}/x`, "cbor");
  expect([getPreferredDecoder("/many/0/x"), getPreferredDecoder("/many/299/y")]).toEqual(["auto", "cbor"]);
});

test("invalid stored preferences are ignored", () => {
  localStorage.setItem("zooscope-decoders", '{"broken":');
  expect(getPreferredDecoder("/many/299/x")).toBe("auto");
});
