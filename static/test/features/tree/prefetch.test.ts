import { beforeEach, expect, test, vi } from "vitest";
import { PrefetchScheduler } from "../../../src/features/tree/prefetch";

/** The number of lines that are always loaded above and below the viewport. */
const MIN_MARGIN = 40;
const MIN_MARGINS = { above: MIN_MARGIN, below: MIN_MARGIN };
/** The minimum time between two loads that send messages. */
const LOAD_INTERVAL_MS = 200;
/** After a pause of this length, scrolling counts as finished. */
const SCROLL_PAUSE_MS = 200;

let loadTimes: number[];
/** What the load callback reports: whether it had to send WebSocket messages to fetch rows. */
let sendsMessages: boolean;
let scheduler: PrefetchScheduler;

beforeEach(() => {
  loadTimes = [];
  sendsMessages = true;
  scheduler = new PrefetchScheduler((now) => {
    loadTimes.push(now);
    return sendsMessages;
  });
});

test("does not throttle loads that send no message", () => {
  sendsMessages = false;
  for (let i = 0; i < 5; i += 1) scheduler.schedule();
  expect(loadTimes).toHaveLength(5);
  sendsMessages = true;
  scheduler.schedule();
  expect(loadTimes).toHaveLength(6);
});

test("sends messages at most five times per second, and does not drop the last request", () => {
  const start = performance.now();
  // Request a load every 10 ms for one second. Loads can run at 0, 200, ..., 1,000 ms.
  for (let i = 0; i < 100; i += 1) {
    scheduler.schedule();
    vi.advanceTimersByTime(10);
  }
  expect(loadTimes.length).toBeLessThanOrEqual(6);
  vi.advanceTimersByTime(LOAD_INTERVAL_MS);
  expect(loadTimes.at(-1)! - start).toBeGreaterThanOrEqual(1000);
});

test("does not run a delayed load that was canceled", () => {
  // The first load runs at once, and the second one is delayed.
  scheduler.schedule();
  scheduler.schedule();
  scheduler.cancel();
  const loadCount = loadTimes.length;
  vi.advanceTimersByTime(1000);
  expect(loadTimes).toHaveLength(loadCount);
});

/** Scrolls by `lines` in 60 steps, starting at line 10,000. Returns how many lines to prefetch on each side. */
function scroll(lines: number, ms: number): { above: number; below: number } {
  for (let step = 0; step < 60; step += 1) {
    scheduler.recordScroll(10_000 + (lines * step) / 60);
    vi.advanceTimersByTime(ms / 60);
  }
  return scheduler.getMargins(performance.now());
}

test("prefetches further in the scroll direction, but only while scrolling", () => {
  expect(scheduler.getMargins(performance.now())).toEqual(MIN_MARGINS);
  // The scheduler looks 450 ms ahead. At 700 lines per second, that is about 315 lines.
  const down = scroll(700, 1000);
  expect(down.below).toBeGreaterThan(250);
  expect(down.below).toBeLessThan(400);
  expect(down.above).toBe(MIN_MARGIN);
  vi.advanceTimersByTime(SCROLL_PAUSE_MS);
  expect(scheduler.getMargins(performance.now())).toEqual(MIN_MARGINS);
  const up = scroll(-700, 1000);
  expect(up.above).toBeGreaterThan(250);
  expect(up.below).toBe(MIN_MARGIN);
});

test("does not look ahead if scrolling is too fast for the rows to arrive in time", () => {
  expect(scroll(50_000, 1000)).toEqual(MIN_MARGINS);
});
