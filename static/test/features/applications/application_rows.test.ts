import { expect, it } from "vitest";
import { application } from "../../../gallery/builders/application";
import { buildRows, keepRowOrder } from "../../../src/features/applications/application_rows";
import type { Group } from "../../../src/live/protocol";

/**
 * Returns an application whose `layout` (the recognized software) is HDFS, and whose only member is nn1. It is named
 * after the last segment of its path, and its state is "ok" by default.
 */
function hdfs(path: string, fields: Partial<Group> = {}): Group {
  return application(path, { layout: "HDFS", memberNames: ["nn1"], leaderName: "nn1", ...fields });
}

/** 60 ClickHouse applications at /t/0 to /t/59. Only /t/7 needs attention. */
const clickHouseApplications = Array.from({ length: 60 }, (_, index) => {
  const state = index === 7 ? "attention" : "ok";
  return application(`/t/${index}`, { layout: "ClickHouse", memberNames: ["a"], state });
});

/** Returns the name of each row. A row that stands for many collapsed applications is formatted as "COUNT LAYOUT". */
function getRowNames(groups: readonly Group[], { filter = "", expandedLayouts = [] as string[] } = {}): string[] {
  const rows = buildRows(groups, filter, expandedLayouts);
  return rows.map((row) => (row.type === "layout" ? `${row.groups.length} ${row.name}` : row.name));
}

it("puts problems first and unrecognized layouts last", () => {
  const unrecognized: Group = { path: "/a/sync", kind: "", layout: "", members: [] };
  const groups = [unrecognized, hdfs("/b"), hdfs("/c", { state: "attention" }), hdfs("/d", { state: "broken" })];
  // An unrecognized application is named by its whole path.
  expect(getRowNames(groups)).toEqual(["d", "c", "b", "/a/sync"]);
});

it("collapses many applications of one layout, except those that need attention", () => {
  const groups = [...clickHouseApplications, hdfs("/b")];
  expect(getRowNames(groups)).toEqual(["7", "59 ClickHouse", "b"]);
});

it("lists the 59 applications of an expanded layout in addition to the 3 rows of the collapsed list", () => {
  const groups = [...clickHouseApplications, hdfs("/b")];
  expect(getRowNames(groups, { expandedLayouts: ["ClickHouse"] })).toHaveLength(59 + 3);
});

it("collapses nothing if all applications have the same layout", () => {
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
  expect(keepRowOrder(after, before)).toMatchObject([
    { name: "a", group: { state: "ok" } },
    { name: "b", type: "removed" },
    { name: "c", group: { state: "broken" } },
    { name: "d", group: { state: "ok" } },
  ]);
});
