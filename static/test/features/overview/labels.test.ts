import { expect, it } from "vitest";
import { splitZnodeName } from "../../../src/features/overview/labels";

it("splits a znode's name into its prefix, leading zeros and sequence number", () => {
  expect(splitZnodeName("/election/c_0000000010")).toEqual({ prefix: "c_", zeros: "00000000", digits: "10" });
  expect(splitZnodeName("/workers/a")).toEqual({ prefix: "a", zeros: "", digits: "" });
});
