import { expect, test } from "vitest";
import {
  formatAge,
  formatCountdown,
  formatDuration,
  formatDurationRange,
  formatPointInTime,
  formatTimeAgo,
} from "../../src/format/times";

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

test("a point in time is shown with its date unless it is today, and with its year unless it is this year", () => {
  const now = Date.parse("2026-03-03T10:42:18");
  const format = (localTime: string) => formatPointInTime(Date.parse(localTime), now);
  expect(format("2026-03-03T09:05")).toBe("09:05:00");
  expect(format("2026-03-02T09:05")).toBe("2 Mar, 09:05");
  expect(format("2024-12-31T09:05")).toBe("31 Dec 2024");
});

test.each([
  [-5, "0 ms"],
  [0.4, "0.4 ms"],
  [6, "6 ms"],
  [949, "949 ms"],
  [4_000, "4 s"],
  [4_212, "4.2 s"],
  [12_400, "12 s"],
  [59_700, "1 min"],
  [130 * MINUTE_MS, "2 h 10 min"],
  [55.5 * HOUR_MS, "2 days"],
])("rounds a duration to a precision that suits its length: %d is %j", (ms, expected) =>
  expect(formatDuration(ms)).toBe(expected),
);

test.each([
  [-5, "0 s"],
  [900, "0 s"],
  [12_900, "12 s"],
  [130_000, "2 min"],
  [130 * MINUTE_MS, "2 h"],
  [55.5 * HOUR_MS, "2 days"],
])("rounds an age down to a whole unit: %d is %j", (ms, expected) => expect(formatAge(ms)).toBe(expected));

test("says how long ago something happened", () => {
  expect([400, 7_900].map(formatTimeAgo)).toEqual(["just now", "7 s ago"]);
});

test("shows tenths of a second only near the end of a countdown", () => {
  expect([-5, 400, 4_000, 32_400, 300_000].map(formatCountdown)).toEqual(["0.0 s", "0.4 s", "4.0 s", "32 s", "5 min"]);
});

test("shows a range of durations as one value if its ends are equal", () => {
  expect([formatDurationRange(2_700, 6_000), formatDurationRange(4_000, 4_000)]).toEqual(["2.7–6 s", "4 s"]);
});
