import { describe, expect, it } from "vitest";
import {
  type ChartData,
  findGaps,
  formatMetricValue,
  type MetricKind,
  parseChartData,
  summarizeSeries,
  type TimeSeries,
} from "../../../src/ui/charts/chart_data";
import type { Charts } from "../../../src/live/protocol";

/**
 * Parses a chart of the ten seconds before `nowMs`, with one bucket per second. `rows` maps a second to its values,
 * which are separated by spaces: one for each of `series`.
 */
function parseTenSeconds(chart: Pick<Charts, "series" | "rows">, { nowMs }: { nowMs: number }): ChartData {
  // The parser takes the duration from `duration_ms`. It ignores `span`, which only the type requires.
  return parseChartData({ span: "10m", step_ms: 1_000, duration_ms: 10_000, ...chart }, nowMs);
}

function getSeries({ metrics }: ChartData, kind: MetricKind, lineId = ""): TimeSeries {
  const metric = metrics.find((candidate) => candidate.kind === kind)!;
  return metric.series.find((series) => series.lineId === lineId)!;
}

describe("parseChartData", () => {
  it("has a bucket for each complete second", () => {
    const rows = { 100: "1", 101: "2", 104: "0" };
    const data = parseTenSeconds({ series: [{ kind: "change_rate" }], rows }, { nowMs: 106_300 });
    // The buckets are those of the seconds 96 to 105.
    expect(data.times).toHaveLength(10);
    expect(data.times.at(-1)).toBe(105);
    expect(data.hasData).toEqual([false, false, false, false, true, true, false, false, true, false]);
  });

  it("uses null rather than 0 for seconds without a row", () => {
    const rows = { 100: "1", 101: "2", 104: "0" };
    const data = parseTenSeconds({ series: [{ kind: "change_rate" }], rows }, { nowMs: 106_300 });
    // The buckets are those of the seconds 96 to 105.
    expect(getSeries(data, "change_rate").mean).toEqual([null, null, null, null, 1, 2, null, null, 0, null]);
  });

  it('uses null for the value "-", and for a value that a row omits', () => {
    const lines: Charts["series"] = [{ kind: "change_rate" }, { kind: "latency", server: "10" }];
    const data = parseTenSeconds({ series: lines, rows: { 101: "2 -", 104: "0" } }, { nowMs: 106_300 });
    expect(getSeries(data, "latency", "10").mean[data.times.indexOf(101)]).toBeNull();
    expect(getSeries(data, "latency", "10").mean[data.times.indexOf(104)]).toBeNull();
  });

  it("groups the series by metric, with the servers in numeric order", () => {
    const lines: Charts["series"] = [
      { kind: "change_rate" },
      { kind: "latency", server: "10" },
      { kind: "latency", server: "2" },
    ];
    const data = parseTenSeconds({ series: lines }, { nowMs: 106_300 });
    expect(data.metrics.map(({ kind }) => kind)).toEqual(["change_rate", "latency"]);
    expect(data.metrics[1]!.series.map(({ lineId }) => lineId)).toEqual(["2", "10"]);
  });

  it('splits a value of the form "min/mean/max"', () => {
    const lines: Charts["series"] = [{ kind: "change_rate" }, { kind: "latency", server: "2" }];
    const data = parseTenSeconds({ series: lines, rows: { 101: "- 1/2.5/9" } }, { nowMs: 106_300 });
    const { min, mean, max } = getSeries(data, "latency", "2");
    const bucket = data.times.indexOf(101);
    expect([min[bucket], mean[bucket], max[bucket]]).toEqual([1, 2.5, 9]);
  });

  it("advances with the clock while no data arrives", () => {
    const rows = { 100: "1", 101: "2", 104: "0" };
    const data = parseTenSeconds({ series: [{ kind: "change_rate" }], rows }, { nowMs: 112_000 });
    // The buckets are those of the seconds 102 to 111, so only the row 104 remains.
    expect(data.times.at(-1)).toBe(111);
    expect(data.hasData.filter(Boolean)).toHaveLength(1);
    // Only a value in the last three buckets counts as current.
    expect(summarizeSeries(getSeries(data, "change_rate"))!.current).toBeNull();
  });

  it("ignores extra values, and rows whose time is invalid or out of range", () => {
    const rows = { 5: "1", 105: "1 2 3 4 5 6 7", x: "9" };
    const data = parseTenSeconds({ series: [{ kind: "change_rate" }], rows }, { nowMs: 106_000 });
    // Only the row 105 counts.
    expect(data.hasData.filter(Boolean)).toHaveLength(1);
  });

  it("has no metrics if the data has no lines", () => {
    expect(parseTenSeconds({}, { nowMs: 5_000 }).metrics).toEqual([]);
  });
});

it("takes a summary's maximum from the buckets' maximums, so that it includes spikes", () => {
  const rows = { 100: "0.7", 101: "1/2.5/9" };
  const data = parseTenSeconds({ series: [{ kind: "latency" }], rows }, { nowMs: 106_300 });
  // The mean is that of 0.7 and 2.5. Neither value is recent enough to be current.
  expect(summarizeSeries(getSeries(data, "latency"))).toEqual({ min: 0.7, mean: 1.6, max: 9, current: null });
});

it("has no summary for a series without values", () => {
  expect(summarizeSeries({ lineId: "", min: [null], mean: [null], max: [null] })).toBeNull();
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
