import { expect, test } from "vitest";
import { getPreferredDecoder, setPreferredDecoder } from "../../src/ui/decoder_preferences";

test("a preference applies to siblings, except for an encoding or under the root", () => {
  localStorage.clear();
  setPreferredDecoder("/config/a", "msgpack");
  expect([
    getPreferredDecoder("/config/b"),
    getPreferredDecoder("/config"),
    getPreferredDecoder("/config/a/b"),
  ]).toEqual(["msgpack", "auto", "auto"]);
  setPreferredDecoder("/config/a", "text-gbk");
  expect(
    [getPreferredDecoder("/config/a"), getPreferredDecoder("/config/b")],
    "an encoding is not shared with siblings",
  ).toEqual(["text-gbk", "msgpack"]);
  setPreferredDecoder("/top", "hex");
  expect([getPreferredDecoder("/top"), getPreferredDecoder("/other")]).toEqual(["hex", "auto"]);
  setPreferredDecoder("/config/c", "auto");
  expect([getPreferredDecoder("/config/a"), getPreferredDecoder("/config/b")]).toEqual(["text-gbk", "auto"]);
});

test("the oldest preferences are evicted", () => {
  for (let index = 0; index < 300; index += 1) setPreferredDecoder(`/many/${index}/x`, "cbor");
  expect([getPreferredDecoder("/many/0/x"), getPreferredDecoder("/many/299/y")]).toEqual(["auto", "cbor"]);
});

test("invalid stored preferences are ignored", () => {
  localStorage.setItem("zooscope-decoders", '{"broken":');
  expect(getPreferredDecoder("/many/299/x")).toBe("auto");
});
