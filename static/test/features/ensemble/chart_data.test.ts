import { describe, expect, it } from "vitest";
import {
  type ChartData,
  findGaps,
  formatMetricValue,
  getAxisMax,
  type MetricKind,
  parseChartData,
  summarizeSeries,
  type TimeSeries,
} from "../../../src/features/ensemble/chart_data";
import type { Charts } from "../../../src/live/protocol";

/** Ten seconds (`length`) of chart data, in buckets of one second (`step`). */
const CHARTS: Charts = {
  span: "10m",
  step: 1_000,
  length: 10_000,
  lines: [{ kind: "rate" }, { kind: "latency", server: "10" }, { kind: "latency", server: "2" }],
  // Each row has one cell for each line: a value, "min/mean/max", or "-" for none. The keys are times in seconds.
  rows: {
    "100": "1 0.5 0.7",
    "101": "2 - 1/2.5/9",
    "104": "0",
  },
};
// The current time is 106.3 s, so the complete buckets are those of the seconds 96 to 105.
const data = parseChartData(CHARTS, 106_300);

function getSeries({ metrics }: ChartData, kind: MetricKind, serverId = ""): TimeSeries {
  const metric = metrics.find((candidate) => candidate.kind === kind)!;
  return metric.series.find((series) => series.serverId === serverId)!;
}

describe("parseChartData", () => {
  it("has a bucket for each step of the range that ends now", () => {
    expect(data.times).toHaveLength(10);
    expect(data.times.at(-1)).toBe(105);
    expect(data.hasData).toEqual([false, false, false, false, true, true, false, false, true, false]);
  });

  it("uses null rather than 0 for missing values", () => {
    expect(getSeries(data, "rate").mean).toEqual([null, null, null, null, 1, 2, null, null, 0, null]);
    expect(getSeries(data, "latency", "10").mean[data.times.indexOf(101)]).toBeNull();
  });

  it("groups the series by metric, with the servers in numeric order", () => {
    expect(data.metrics.map(({ kind }) => kind)).toEqual(["rate", "latency"]);
    expect(data.metrics[1]!.series.map(({ serverId }) => serverId)).toEqual(["2", "10"]);
  });

  it("splits a cell into its minimum, mean and maximum", () => {
    const { min, mean, max } = getSeries(data, "latency", "2");
    const bucket = data.times.indexOf(101);
    expect([min[bucket], mean[bucket], max[bucket]]).toEqual([1, 2.5, 9]);
  });

  it("advances with the clock while no data arrives", () => {
    const later = parseChartData(CHARTS, 112_000);
    expect(later.times.at(-1)).toBe(111);
    // Only second 104 is still in the range. It is not among the last three buckets, so there is no current value.
    expect(later.hasData.filter(Boolean)).toHaveLength(1);
    expect(summarizeSeries(getSeries(later, "rate"))!.current).toBeNull();
  });

  it("ignores extra cells, and rows whose time is invalid or out of range", () => {
    // Only the row "105" counts.
    const malformed = parseChartData({ ...CHARTS, rows: { "5": "1", "105": "1 2 3 4 5 6 7", x: "9" } }, 106_000);
    expect(malformed.hasData.filter(Boolean)).toHaveLength(1);
  });

  it("has no metrics if the data has no lines", () => {
    expect(parseChartData({ span: "10m", step: 1_000, length: 10_000 }, 5_000).metrics).toEqual([]);
  });
});

it("takes a summary's maximum from the buckets' maximums, so that it includes spikes", () => {
  // Server 2 has two buckets: 0.7, and 1/2.5/9. The mean is that of 0.7 and 2.5. Neither bucket is recent.
  expect(summarizeSeries(getSeries(data, "latency", "2"))).toEqual({ min: 0.7, mean: 1.6, max: 9, current: null });
});

it("has no summary for a series without values", () => {
  expect(summarizeSeries({ serverId: "", min: [null], mean: [null], max: [null] })).toBeNull();
});

it("merges adjacent empty buckets into one gap", () => {
  // The input says whether each bucket has data. A gap's end is exclusive.
  expect(findGaps([false, true, false, false, true, false])).toEqual([
    { start: 0, end: 1 },
    { start: 2, end: 4 },
    { start: 5, end: 6 },
  ]);
  expect(findGaps([])).toEqual([]);
});

it("formats values with few digits", () => {
  const values = [0, 0.4213, 3, 12.34, 99.96, 1234.5];
  expect(values.map(formatMetricValue)).toEqual(["0", "0.42", "3", "12.3", "100", "1,235"]);
});

it("ends the axis at a round number at least 5% above the data", () => {
  // A round number is 1, 2, 4, 6 or 8 times a power of ten. Without data, the axis ends at 1.
  expect([null, 0, 0.3, 1, 3, 5, 7, 41, 97].map(getAxisMax)).toEqual([1, 1, 0.4, 2, 4, 6, 8, 60, 200]);
});
