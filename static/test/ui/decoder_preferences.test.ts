// Tests how the user's choice of a decoder for znode data is remembered. "auto" means that there is no preference.
import { beforeEach, expect, test } from "vitest";
import { getPreferredDecoder, setPreferredDecoder } from "../../src/ui/decoder_preferences";

beforeEach(() => localStorage.clear());

test("a preference applies to siblings, but not to the parent or to children", () => {
  setPreferredDecoder("/config/a", "msgpack");
  expect(getPreferredDecoder("/config/b")).toBe("msgpack");
  expect(getPreferredDecoder("/config")).toBe("auto");
  expect(getPreferredDecoder("/config/a/b")).toBe("auto");
});

test("a text encoding applies only to its znode, and the siblings keep their preference", () => {
  setPreferredDecoder("/config/a", "msgpack");
  setPreferredDecoder("/config/a", "text-gbk");
  expect(getPreferredDecoder("/config/a")).toBe("text-gbk");
  expect(getPreferredDecoder("/config/b")).toBe("msgpack");
});

test("children of the root do not share a preference", () => {
  setPreferredDecoder("/top", "hex");
  expect(getPreferredDecoder("/top")).toBe("hex");
  expect(getPreferredDecoder("/other")).toBe("auto");
});

test("choosing auto removes the shared preference, but not a sibling's text encoding", () => {
  setPreferredDecoder("/config/b", "msgpack");
  setPreferredDecoder("/config/a", "text-gbk");
  setPreferredDecoder("/config/c", "auto");
  expect(getPreferredDecoder("/config/a")).toBe("text-gbk");
  expect(getPreferredDecoder("/config/b")).toBe("auto");
});

test("only the latest 200 preferences are kept", () => {
  for (let index = 0; index < 300; index += 1) setPreferredDecoder(`/many/${index}/x`, "cbor");
  expect([getPreferredDecoder("/many/0/x"), getPreferredDecoder("/many/299/y")]).toEqual(["auto", "cbor"]);
});

test("invalid stored preferences are ignored", () => {
  setPreferredDecoder("/config/a", "cbor");
  localStorage.setItem("zooscope-decoders", '{"broken":');
  expect(getPreferredDecoder("/config/a")).toBe("auto");
});
