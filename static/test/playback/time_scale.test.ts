import { expect, it } from "vitest";
import { NOW } from "../../gallery/samples";
import { clampWindow, DAY_MS, getTicks, HOUR_MS, zoomWindow } from "../../src/playback/time_scale";

// NOW is Tuesday, March 3, 2026, at 10:42:18.3 local time.
const BOUNDS = { from: NOW - DAY_MS, to: NOW };

/** Three quarters of the way through `BOUNDS`. */
const ANCHOR = NOW - 6 * HOUR_MS;
const zoomToOneHour = () => zoomWindow(BOUNDS, /* factor */ 1 / 24, ANCHOR, BOUNDS);

it("keeps the anchor at the same position when zooming", () => {
  const { from, to } = zoomToOneHour();
  expect(to - from).toBe(HOUR_MS);
  expect((ANCHOR - from) / HOUR_MS).toBe(0.75);
});

it("does not zoom out beyond the bounds", () => {
  expect(zoomWindow(zoomToOneHour(), /* factor */ 1_000, NOW, BOUNDS)).toEqual(BOUNDS);
});

it("does not zoom in to less than 2 s", () => {
  const { from, to } = zoomWindow(zoomToOneHour(), /* factor */ 0, ANCHOR, BOUNDS);
  expect(to - from).toBe(2_000);
});

it("moves a window that would end after the bounds back into them", () => {
  expect(clampWindow(/* from */ NOW, /* durationMs */ HOUR_MS, BOUNDS)).toEqual({ from: NOW - HOUR_MS, to: NOW });
});

it("places at most four ticks at round times, and labels midnight with the date", () => {
  const labels = (from: number, to: number) => getTicks({ from, to }, 4).map(({ label }) => label);
  expect(labels(NOW - 1.5 * HOUR_MS, NOW)).toEqual(["09:30", "10:00", "10:30"]);
  expect(labels(NOW - DAY_MS, NOW)).toEqual(["12:00", "18:00", "Tue 3 Mar", "06:00"]);
  expect(labels(NOW, NOW + 2_000)).toEqual(["10:42:18.5", "10:42:19.0", "10:42:19.5", "10:42:20.0"]);
});
