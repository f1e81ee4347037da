import { expect, it } from "vitest";
import { splitZnodeName } from "../../../src/features/overview/labels";

it("splits a znode's name into its prefix, leading zeros and sequence number", () => {
  expect(splitZnodeName("/election/c_0000000010")).toEqual({ prefix: "c_", zeros: "00000000", digits: "10" });
  expect(splitZnodeName("/workers/a")).toEqual({ prefix: "a", zeros: "", digits: "" });
});

it("does not mistake a timestamp for a sequence number", () => {
  expect(splitZnodeName("/hbase/rs/rs-1,16020,1797639612040")).toEqual({
    prefix: "rs-1,16020,1797639612040",
    zeros: "",
    digits: "",
  });
  // In contrast, this is the prefix "node-1" followed by the ten-digit sequence number 3.
  expect(splitZnodeName("/q/node-10000000003").digits).toBe("3");
});
