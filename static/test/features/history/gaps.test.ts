import { expect, test } from "vitest";
import type { RecordedChange } from "../../../src/api/endpoints";
import { groupEntries } from "../../../src/features/history/history_entries";

test("folds consecutive gaps, but not across a change or into the start of the history", () => {
  const gap = { kind: "gap", from: 1 };
  const changes = [gap, gap, gap, { kind: "data" }, gap, { kind: "gap" }] as RecordedChange[];
  const groups = groupEntries(changes.map((change) => ({ change, lines: [] })));
  expect(groups.map((group) => group.length)).toEqual([3, 1, 1, 1]);
});
