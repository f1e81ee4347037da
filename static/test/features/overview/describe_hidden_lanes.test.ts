// Tests the label of the timeline's scroll button, which names the lanes (rows) that are scrolled out of view.
import { expect, it } from "vitest";
import { describeHiddenLanes } from "../../../src/features/overview/describe_hidden_lanes";

const rows = ["n1", "n2", "n3", "n4", "n5", "n6", "n7", "n8"].map((id) => ({ lane: { id, name: id }, y: 0 }));

it("names up to three lanes that are scrolled out of view", () => {
  const describeWithVisibleLanes = (count: number) => describeHiddenLanes({ rows, collapsedRow: null }, count);
  expect(describeWithVisibleLanes(7)).toBe("1 more lane: n8");
  expect(describeWithVisibleLanes(3)).toBe("5 more lanes: n4, n5, n6 and 2 more");
});

it("quotes the line of exited nodes if only that line is scrolled out of view", () => {
  // This row follows the last lane.
  const collapsedRow = { y: 0, text: "2 exited: a and b" };
  const visibleLaneCount = rows.length;
  expect(describeHiddenLanes({ rows, collapsedRow }, visibleLaneCount)).toBe("more: 2 exited: a and b");
});
