import { expect, it } from "vitest";
import { fitTimeRange } from "../../../src/features/ensemble/fit_time_range";
import type { Charts } from "../../../src/live/protocol";

/** Returns the fitted length in seconds of a 10-minute chart at second 1,000. Each row's key is a second. */
function getFittedSeconds(charts: Partial<Charts>): number {
  return fitTimeRange({ span: "10m", step: 1_000, length: 600_000, ...charts }, 1_000_000).length / 1_000;
}

it("spans from the first value to now, including gaps", () => {
  expect(getFittedSeconds({ rows: { 800: "1", 900: "1" } })).toBe(200);
});

it("stays between one minute and the selected range", () => {
  expect(getFittedSeconds({ rows: { 995: "1" } })).toBe(60);
  expect(getFittedSeconds({ rows: { 300: "1" } })).toBe(600);
});

it("never shortens the 24-hour range", () => {
  const dayMs = 86_400_000;
  expect(getFittedSeconds({ span: "24h", length: dayMs, rows: { 900: "1" } })).toBe(dayMs / 1_000);
});

it("keeps an outage at the start of the range", () => {
  expect(getFittedSeconds({ rows: { 900: "1" }, has_older_data: true })).toBe(600);
});
