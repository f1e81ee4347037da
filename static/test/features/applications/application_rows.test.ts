// An application's `layout` is the software that Zooscope has recognized, such as "HDFS". Its name is the last segment
// of its path, or the whole path if it is unrecognized. Its `state` is "ok" (the default), "attention" or "broken".
import { expect, it } from "vitest";
import { application } from "../../../gallery/applications";
import { getMemberName } from "../../../src/features/applications/application";
import { buildRows, keepRowOrder } from "../../../src/features/applications/application_rows";
import type { Group } from "../../../src/live/protocol";

/** Returns an HDFS application whose only member, nn1, is the leader. */
function hdfs(path: string, fields: Partial<Group> = {}): Group {
  const leaderIndex = 0;
  return application(path, "HDFS", ["nn1"], leaderIndex, fields);
}

/** 60 ClickHouse applications at /t/0 to /t/59. Only "7" needs attention. */
const clickHouseApplications = Array.from({ length: 60 }, (_, index) => {
  const leaderIndex = null;
  return application(`/t/${index}`, "ClickHouse", ["a"], leaderIndex, index === 7 ? { state: "attention" } : {});
});

/** Returns the name of each row. A row that stands for many collapsed applications is formatted as "COUNT LAYOUT". */
function getRowNames(groups: readonly Group[], { filter = "", expandedLayouts = [] as string[] } = {}): string[] {
  const rows = buildRows(groups, filter, expandedLayouts);
  return rows.map((row) => (row.type === "layout" ? `${row.groups.length} ${row.name}` : row.name));
}

it("puts problems first and unrecognized layouts last", () => {
  const unrecognized: Group = { path: "/a/sync", kind: "", layout: "", members: [] };
  const groups = [unrecognized, hdfs("/b"), hdfs("/c", { state: "attention" }), hdfs("/d", { state: "broken" })];
  expect(getRowNames(groups)).toEqual(["d", "c", "b", "/a/sync"]);
});

it("collapses many applications of one layout, except those that need attention", () => {
  const groups = [...clickHouseApplications, hdfs("/b")];
  expect(getRowNames(groups)).toEqual(["7", "59 ClickHouse", "b"]);
  // Expanding the collapsed row adds its 59 applications to the three rows.
  expect(getRowNames(groups, { expandedLayouts: ["ClickHouse"] })).toHaveLength(62);
  // Nothing is collapsed if all applications have the same layout.
  expect(getRowNames(clickHouseApplications)).toHaveLength(60);
});

it("filters by path, layout, name and member", () => {
  const groups = [...clickHouseApplications, hdfs("/b")];
  expect(getRowNames(groups, { filter: "hdfs" })).toEqual(["b"]);
  // Every word must match: the first is a member, and the second is a path.
  expect(getRowNames(groups, { filter: " NN1 /b" })).toEqual(["b"]);
  // This matches /t/5 and /t/50 to /t/59.
  expect(getRowNames(groups, { filter: "/t/5" })).toHaveLength(11);
});

it("keeps the previous order, with a placeholder for a removed row", () => {
  const buildUnfilteredRows = (...groups: Group[]) => buildRows(groups, "", []);
  const before = buildUnfilteredRows(hdfs("/a"), hdfs("/b"), hdfs("/c"));
  // /b is removed and /d is added. /c is now broken, which would normally put it first.
  const after = buildUnfilteredRows(hdfs("/a"), hdfs("/c", { state: "broken" }), hdfs("/d"));
  const rows = keepRowOrder(after, before).map((row) => `${row.name} ${"group" in row ? row.group.state : row.type}`);
  expect(rows).toEqual(["a ok", "b removed", "c broken", "d ok"]);
});

it("names a member by its session if it has no label and no readable znode name", () => {
  // A znode name is readable if it is short and ends in a sequence number. This one is too long.
  const path = "/l/_c_6a1f0c1e-0000-4000-8000-000000000000-latch-0000000003";
  expect(getMemberName({ path, session: "0x200000a3c4d0007" })).toBe("session 0x200000a3c4d0007");
  expect(getMemberName({ path, session: "0x200000a3c4d0007", label: "w1" })).toBe("w1");
  expect(getMemberName({ path: "/l/n_0000000003", session: "0x1" })).toBe("n_0000000003");
  expect(getMemberName({ path: "/solr/overseer_elect/leader", session: "0x1" })).toBe("session 0x1");
});
