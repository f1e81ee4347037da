import { expect, it } from "vitest";
import { getShortLabels, splitZnodeName } from "../../src/format/groups";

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

// A name's "pattern" is the name without its numbers, so "pg1" and "pg2" have the same pattern.

it("labels names of the same pattern with the first number that distinguishes them", () => {
  expect(getShortLabels(["pg1", "pg2", "pg10"])).toEqual(["1", "2", "10"]);
  expect(getShortLabels(["10.0.0.11:8983_solr", "10.0.0.12:8983_solr"])).toEqual(["11", "12"]);
  expect(getShortLabels(["broker 1 (kafka-1.example)", "broker 2 (kafka-2.example)"])).toEqual(["1", "2"]);
});

it("adds the initial letter if the names have different patterns", () => {
  expect(getShortLabels(["hmaster-1", "rs-1.example", "rs-2.example"])).toEqual(["h1", "r1", "r2"]);
});

it("labels a single name only if it has exactly one number", () => {
  expect(getShortLabels(["kafka-3.example"])).toEqual(["3"]);
  expect(getShortLabels(["ip-10-0-0-12"])).toEqual([""]);
});

it("leaves all labels empty if one name cannot be labeled", () => {
  // In both lists, the first name is the only one of its pattern, and has several numbers.
  expect(getShortLabels(["10.0.0.1", "10.0.0.12:80", "10.0.0.13:80"])).toEqual(["", "", ""]);
  expect(getShortLabels(["ip-10-0-0-12", "hm2"])).toEqual(["", ""]);
});

it("accepts an empty list", () => {
  expect(getShortLabels([])).toEqual([]);
});
