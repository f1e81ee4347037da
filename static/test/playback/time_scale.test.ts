import { expect, it } from "vitest";
import { NOW } from "../../gallery/samples";
import { clampWindow, DAY_MS, getTicks, HOUR_MS, zoomWindow } from "../../src/playback/time_scale";

// NOW is Tuesday, March 3, 2026, at 10:42:18.3 local time.
const BOUNDS = { from: NOW - DAY_MS, to: NOW };

it("zooms around the anchor and stays within the bounds", () => {
  const anchor = NOW - 6 * HOUR_MS;
  // The anchor is three quarters of the way through the day, and must keep that position in the zoomed window.
  const hour = zoomWindow(BOUNDS, 1 / 24, anchor, BOUNDS);
  expect([hour.to - hour.from, (anchor - hour.from) / HOUR_MS]).toEqual([HOUR_MS, 0.75]);
  expect(zoomWindow(hour, 1_000, NOW, BOUNDS)).toEqual(BOUNDS);
  expect(clampWindow(NOW, HOUR_MS, BOUNDS)).toEqual({ from: NOW - HOUR_MS, to: NOW });
  // A window is never shorter than 2 s.
  const shortest = zoomWindow(hour, 0, anchor, BOUNDS);
  expect(shortest.to - shortest.from).toBe(2_000);
});

it("places at most four ticks at round times, and labels midnight with the date", () => {
  const labels = (from: number, to: number) => getTicks({ from, to }, 4).map(({ label }) => label);
  expect(labels(NOW - 1.5 * HOUR_MS, NOW)).toEqual(["09:30", "10:00", "10:30"]);
  expect(labels(NOW - DAY_MS, NOW)).toEqual(["12:00", "18:00", "Tue 3 Mar", "06:00"]);
  expect(labels(NOW, NOW + 2_000)).toEqual(["10:42:18.5", "10:42:19.0", "10:42:19.5", "10:42:20.0"]);
});
