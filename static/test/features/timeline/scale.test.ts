// `createTimelineScale(start, end, left, right, bursts)` maps a time range in ms onto a range of pixels.
import { describe, expect, it } from "vitest";
import { createTimelineScale, findBursts, getTimelineRange } from "../../../src/features/timeline/scale";

const NOW = 1_700_000_000_000;

describe("unless the user has selected an entry", () => {
  const isSelected = false;

  it("lasts from 2.5 s before a recent entry until now", () => {
    const entry = { at: NOW - 20_000 };
    expect(getTimelineRange(entry, isSelected, NOW)).toEqual({ start: entry.at - 2_500, end: NOW });
  });
  it("ends now even if the entry is old", () => {
    expect(getTimelineRange({ at: NOW - 300_000 }, isSelected, NOW).end).toBe(NOW);
  });
  it("covers the last 24 s if there is no entry", () => {
    expect(getTimelineRange(null, isSelected, NOW)).toEqual({ start: NOW - 24_000, end: NOW });
  });
});

describe("if the user has selected an entry", () => {
  const isSelected = true;

  it("covers the whole entry", () => {
    const entry = { at: NOW - 100_000, end: NOW - 80_000 };
    const range = getTimelineRange(entry, isSelected, NOW);
    expect(range.start).toBeLessThan(entry.at);
    expect(range.end).toBeGreaterThan(entry.end);
  });
  it("ends now if the entry is still in progress", () => {
    expect(getTimelineRange({ at: NOW - 1_000, is_ongoing: true }, isSelected, NOW).end).toBe(NOW);
  });
});

const START_MS = 1_700_000_000_000;
const END_MS = START_MS + 24_000;

describe("findBursts", () => {
  it("groups unsorted events that are at most 50 ms apart", () => {
    const times = [26, 0, 2, 14, 6, 4_000].map((offsetMs) => START_MS + offsetMs);
    expect(findBursts(times)).toEqual([{ start: START_MS, end: START_MS + 26, eventCount: 5 }]);
    expect(findBursts([START_MS, START_MS + 51])).toEqual([]);
  });
  it("does not treat simultaneous events as a burst", () => {
    expect(findBursts([START_MS, START_MS])).toEqual([]);
  });
  it("does not treat a steady stream of writes as a burst", () => {
    // The writes are close enough together, but they continue for 8 s, and a burst lasts at most 1 s.
    expect(findBursts(Array.from({ length: 400 }, (_, i) => START_MS + i * 20))).toEqual([]);
  });
});

describe("createTimelineScale", () => {
  const LEFT_PX = 90;
  const RIGHT_PX = 912;
  const burst = { start: START_MS + 10_000, end: START_MS + 10_026, eventCount: 8 };
  const scale = createTimelineScale(START_MS, END_MS, LEFT_PX, RIGHT_PX, [burst]);

  it("is monotonic and clamped to its edges", () => {
    let last = -Infinity;
    for (let at = START_MS; at <= END_MS; at += 1.5) {
      const x = scale.toX(at);
      expect(x).toBeGreaterThanOrEqual(last);
      last = x;
    }
    expect(scale.toX(START_MS)).toBe(LEFT_PX);
    expect(scale.toX(END_MS)).toBe(RIGHT_PX);
    expect([scale.toX(START_MS - 1), scale.toX(START_MS + 99_000)]).toEqual([LEFT_PX, RIGHT_PX]);
  });
});

describe("the magnification of bursts", () => {
  /** Puts a burst of 25 ms on a scale of 1,000 px. Without magnification, it would be about 1 px wide. */
  function magnifyBurst({ eventCount }: { eventCount: number }) {
    const burst = { start: START_MS + 10_000, end: START_MS + 10_025, eventCount };
    const scale = createTimelineScale(START_MS, END_MS, 0, 1_000, [burst]);
    const { left, right } = scale.bursts[0]!;
    return { burst, scale, burstWidth: right - left };
  }

  it("gives a burst 40 px, plus 42 px for each event", () => {
    expect(magnifyBurst({ eventCount: 3 }).burstWidth).toBeCloseTo(40 + 3 * 42);
    expect(magnifyBurst({ eventCount: 8 }).burstWidth).toBeCloseTo(40 + 8 * 42);
  });
  it("limits a burst to 42% of the width", () => {
    expect(magnifyBurst({ eventCount: 20 }).burstWidth).toBeCloseTo(420);
  });
  it("spreads the time within a burst evenly over its width", () => {
    const { burst, scale, burstWidth } = magnifyBurst({ eventCount: 8 });
    // The width also covers padding on each side, which is 12% of the burst's duration plus 0.5 ms.
    const paddingMs = 0.12 * 25 + 0.5;
    const pixelsPerMs = burstWidth / (25 + 2 * paddingMs);
    expect(scale.toX(burst.start + 6) - scale.toX(burst.start + 2)).toBeCloseTo(4 * pixelsPerMs);
  });
  it("magnifies the burst with the highest priority if not all fit into 60% of the width", () => {
    const many = Array.from({ length: 9 }, (_, i) => ({
      start: START_MS + 1_000 + i * 2_000,
      end: START_MS + 1_020 + i * 2_000,
      eventCount: 4,
    }));
    const importantBurst = many[2]!;
    const getPriority = (candidate: object) => (candidate === importantBurst ? 9 : 1);
    const width = 300;
    const { bursts } = createTimelineScale(START_MS, END_MS, 0, width, many, getPriority);
    expect(bursts.some(({ start }) => start === importantBurst.start)).toBe(true);
    const magnifiedWidth = bursts.reduce((sum, { left, right }) => sum + right - left, 0);
    expect(magnifiedWidth).toBeLessThan(width * 0.6);
  });
  it("magnifies bursts at both edges without exceeding the width", () => {
    const width = 800;
    const edge = createTimelineScale(START_MS, START_MS + 10_000, 0, width, [
      { start: START_MS, end: START_MS + 20, eventCount: 4 },
      { start: START_MS + 9_980, end: START_MS + 10_000, eventCount: 4 },
    ]);
    expect(edge.bursts).toHaveLength(2);
    expect(edge.bursts[1]!.right).toBe(width);
    expect(edge.toX(START_MS + 10_000)).toBe(width);
  });
});
