// A burst is a series of events so close together that the timeline magnifies it.
// `createTimelineScale(start, end, left, right, bursts)` maps a time range in ms onto a range of pixels.
import { describe, expect, it } from "vitest";
import { findBursts } from "../../../src/features/overview/timeline_bursts";
import { createTimelineScale } from "../../../src/features/overview/timeline_scale";

const START_MS = 1_700_000_000_000;

describe("findBursts", () => {
  it("groups unsorted events that are at most 50 ms apart", () => {
    expect(findBursts([START_MS + 26, START_MS, START_MS + 2, START_MS + 14, START_MS + 6, START_MS + 4_000])).toEqual([
      { start: START_MS, end: START_MS + 26, eventCount: 5 },
    ]);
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
  const END_MS = START_MS + 24_000;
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
  it("magnifies a burst", () => {
    // Without magnification, the burst's 26 ms would get less than one pixel.
    const [magnified] = scale.bursts;
    expect(magnified!.right - magnified!.left).toBeGreaterThan(200);
    // Two events that are 4 ms apart within the burst are visibly apart.
    expect(scale.toX(burst.start + 6) - scale.toX(burst.start + 2)).toBeGreaterThan(8);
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
