import { expect, it } from "vitest";
import { formatLineLabel, groupLineEnds, spreadLabels } from "../../../src/ui/charts/chart_annotations";
import { getLineStyles, HUE_COUNT } from "../../../src/ui/charts/chart_colors";
import { getAxisMax } from "../../../src/ui/charts/time_series_chart";

it("ends the axis at a round number at least 5% above the data", () => {
  // A round number is 1, 2, 4, 6 or 8 times a power of ten. Without data, the axis ends at 1.
  expect([null, 0, 0.3, 1, 3, 5, 7, 41, 97].map(getAxisMax)).toEqual([1, 1, 0.4, 2, 4, 6, 8, 60, 200]);
});

/** Returns the ends of the lines of servers 1, 2 and so on, at the given y coordinates. */
const lineEnds = (...heights: number[]) => heights.map((y, index) => ({ lineId: String(index + 1), y }));

it("shares a label between lines that end close together", () => {
  const maxDistance = 5;
  expect(groupLineEnds(lineEnds(10, 40, 12), maxDistance).map(({ lineIds }) => lineIds)).toEqual([["1", "3"], ["2"]]);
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
])("labels %j as %s", (lineIds, label) => {
  expect(formatLineLabel(lineIds)).toBe(label);
});

/** Returns the line styles by server ID. Each argument lists the servers that have a line in one chart. */
function getStyles(...charts: string[][]) {
  const metrics = charts.map((lineIds) => ({
    kind: "lag" as const,
    series: lineIds.map((lineId) => ({ lineId, min: [], mean: [], max: [] })),
  }));
  return getLineStyles({ times: [], stepMs: 1_000, metrics, hasData: [] });
}

it("gives each of a few servers its own color and dash pattern", () => {
  // A line with an empty ID belongs to the whole ensemble, and gets no style. The others are sorted numerically.
  const styles = getStyles([""], ["3", "10", "1"]);
  expect([...styles.keys()]).toEqual(["1", "3", "10"]);
  expect(new Set([...styles.values()].map(({ hue }) => hue)).size).toBe(3);
  expect(new Set([...styles.values()].map(({ dash }) => dash.join())).size).toBe(3);
});

it("assigns styles across all charts, even if a chart lacks a server", () => {
  expect([...getStyles(["2", "3"], ["1", "2", "3"]).keys()]).toEqual(["1", "2", "3"]);
});

it("gives 25 servers distinct styles", () => {
  // There are five hues and five dash patterns.
  const lineIds = Array.from({ length: HUE_COUNT * 5 }, (_, index) => String(index + 1));
  const styles = [...getStyles(lineIds).values()].map((style) => JSON.stringify(style));
  expect(new Set(styles).size).toBe(lineIds.length);
});
