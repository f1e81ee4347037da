// Tests the labels at the ends of a chart's lines. Each line belongs to one server.
import { expect, it } from "vitest";
import { formatLineLabel, groupLineEnds, spreadLabels } from "../../../src/features/ensemble/line_labels";

/** Returns the ends of the lines of servers 1, 2 and so on, at the given y coordinates. */
const lineEnds = (...heights: number[]) => heights.map((y, index) => ({ serverId: String(index + 1), y }));

it("shares a label between lines that end close together", () => {
  const maxDistance = 5;
  expect(groupLineEnds(lineEnds(10, 40, 12), maxDistance).map(({ serverIds }) => serverIds)).toEqual([
    ["1", "3"],
    ["2"],
  ]);
});

it("keeps labels apart, in order and inside the chart", () => {
  // With a maximum distance of 1, each line gets its own label.
  const labels = groupLineEnds(lineEnds(90, 96, 99, 2), 1);
  const [spacing, top, bottom] = [14, 0, 100];
  spreadLabels(labels, spacing, top, bottom);
  // The three labels near the bottom are stacked upward from the edge, 14 apart. The label at 2 does not move.
  expect(labels.map(({ labelY }) => labelY)).toEqual([2, 72, 86, 100]);
});

it.each([
  [["1"], "1"],
  [["3", "1"], "1,3"],
  [["3", "2", "1"], "1–3"],
  [["5", "1", "2", "3"], "1–3,5"],
  // A server without a numeric ID is identified by its address, which is cut to six characters.
  [["zk-1.example:2181"], "zk-1.e…"],
  [["a:1", "b:1"], "2 servers"],
])("labels %j as %s", (serverIds, label) => {
  expect(formatLineLabel(serverIds)).toBe(label);
});
