import { expect, it } from "vitest";
import { formatLineLabel, groupLineEnds, spreadLabels } from "../../../src/features/ensemble/line_labels";

const lineEnds = (...heights: number[]) => heights.map((y, index) => ({ serverId: String(index + 1), y }));

it("shares a label between lines that end at the same height", () => {
  expect(groupLineEnds(lineEnds(10, 40, 12), 5).map(({ serverIds }) => serverIds)).toEqual([["1", "3"], ["2"]]);
});

it("keeps labels apart, in order and inside the chart", () => {
  const labels = groupLineEnds(lineEnds(90, 96, 99, 2), 1);
  const [spacing, top, bottom] = [14, 0, 100];
  spreadLabels(labels, spacing, top, bottom);
  expect(labels.map(({ labelY }) => labelY)).toEqual([2, 72, 86, 100]);
});

it.each([
  [["1"], "1"],
  [["3", "1"], "1 3"],
  [["3", "2", "1"], "1–3"],
  [["5", "1", "2", "3"], "1–3 5"],
  [["zk-1.example:2181"], "zk-1.e…"],
  [["a:1", "b:1"], "2 servers"],
])("labels %j as %s", (serverIds, label) => {
  expect(formatLineLabel(serverIds)).toBe(label);
});
