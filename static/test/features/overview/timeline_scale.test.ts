// A burst is a series of events so close together that the timeline magnifies it.
// `createTimelineScale(start, end, left, right, bursts)` maps a time range in ms onto a range of pixels.
import { render, svg } from "lit";
import { describe, expect, it } from "vitest";
import { textWidth } from "../../../src/ui/text_width";
import { getAxisTicks, renderTimelineAxis } from "../../../src/features/overview/timeline_axis";
import { getTimelineRange } from "../../../src/features/overview/timeline_range";
import { createTimelineScale, findBursts } from "../../../src/features/overview/timeline_scale";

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
  const burst = { start: START_MS + 10_000, end: START_MS + 10_026, eventCount: 8 };
  const scale = createTimelineScale(START_MS, START_MS + 24_000, 90, 912, [burst]);

  it("is monotonic and clamped to its edges", () => {
    let last = -Infinity;
    for (let at = START_MS; at <= START_MS + 24_000; at += 1.5) {
      const x = scale.toX(at);
      expect(x).toBeGreaterThanOrEqual(last);
      last = x;
    }
    expect(scale.toX(START_MS)).toBe(90);
    expect(scale.toX(START_MS + 24_000)).toBe(912);
    expect([scale.toX(START_MS - 1), scale.toX(START_MS + 99_000)]).toEqual([90, 912]);
  });
  it("magnifies a burst", () => {
    // Without magnification, the burst's 26 ms would get less than one pixel.
    const [magnified] = scale.bursts;
    expect(magnified!.right - magnified!.left).toBeGreaterThan(200);
    expect(scale.toX(START_MS + 10_006) - scale.toX(START_MS + 10_002)).toBeGreaterThan(8);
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
    const { bursts } = createTimelineScale(START_MS, START_MS + 24_000, 0, width, many, getPriority);
    expect(bursts.some(({ start }) => start === importantBurst.start)).toBe(true);
    const magnifiedWidth = bursts.reduce((sum, { left, right }) => sum + right - left, 0);
    expect(magnifiedWidth).toBeLessThan(width * 0.6);
  });
  it("magnifies bursts at both edges without exceeding the width", () => {
    const edge = createTimelineScale(START_MS, START_MS + 10_000, 0, 800, [
      { start: START_MS, end: START_MS + 20, eventCount: 4 },
      { start: START_MS + 9_980, end: START_MS + 10_000, eventCount: 4 },
    ]);
    expect(edge.bursts).toHaveLength(2);
    expect(edge.bursts[1]!.right).toBe(800);
    expect(edge.toX(START_MS + 10_000)).toBe(800);
  });
  it("puts no tick inside a burst", () => {
    const tickSpacingPx = 70;
    for (const { x } of getAxisTicks(scale, tickSpacingPx))
      expect(x > scale.bursts[0]!.left && x < scale.bursts[0]!.right).toBe(false);
    expect(getAxisTicks(scale, tickSpacingPx).length).toBeGreaterThan(2);
  });
});

const CAPTION_FONT_SIZE_PX = 14.6;

it("keeps the captions of adjacent bursts apart near the right edge", () => {
  for (const width of [560, 760, 912])
    for (const ageMs of [0, 100, 1_000]) {
      // Two bursts of 35 ms are 60 ms apart. The second one ends `ageMs` before the right edge.
      const end = START_MS + 6_000;
      const secondStart = end - ageMs - 35;
      const firstStart = secondStart - 60 - 35;
      const scale = createTimelineScale(START_MS, end, 90, width, [
        { start: firstStart, end: firstStart + 35, eventCount: 8 },
        { start: secondStart, end: secondStart + 35, eventCount: 8 },
      ]);
      const root = document.createElement("div");
      render(svg`<svg>${renderTimelineAxis(scale, /* isLive */ true)}</svg>`, root);
      const captions = [...root.querySelectorAll(".burst-label")];
      const texts = captions.map((caption) => caption.textContent);
      expect(texts).toEqual(["35 ms", "35 ms"]);
      const [first, next] = captions.map((caption, index) => ({
        x: Number(caption.getAttribute("x")),
        halfWidth: textWidth(texts[index]!, CAPTION_FONT_SIZE_PX) / 2,
      }));
      expect(first!.x + first!.halfWidth, `${width} px, ${ageMs} ms ago`).toBeLessThanOrEqual(
        next!.x - next!.halfWidth,
      );
    }
});

it("keeps tick labels clear of the buttons at the left end of the axis on a phone", () => {
  const buttonsWidthPx = 88;
  const halfLabelWidthPx = 27; // A label is centered on its x coordinate.
  const minLabelX = buttonsWidthPx + halfLabelWidthPx;
  // On a phone, the axis starts underneath the buttons.
  const [axisLeft, axisRight] = [66, 358];
  const root = document.createElement("div");
  for (let offsetMs = 0; offsetMs < 10_000; offsetMs += 500) {
    const scale = createTimelineScale(START_MS + offsetMs, START_MS + offsetMs + 30_000, axisLeft, axisRight, []);
    render(svg`<svg>${renderTimelineAxis(scale, /* isLive */ true)}</svg>`, root);
    expect(Number(root.querySelector(".tick-label")!.getAttribute("x"))).toBeGreaterThan(minLabelX);
  }
});

// A summary entry describes a chain of events that lasts from `at` to `end`. Here, the current time is `START_MS`.
describe("getTimelineRange", () => {
  it("ends now and includes the latest entry while that is recent", () => {
    // The range starts 2.5 s before the entry.
    expect(getTimelineRange({ at: START_MS - 20_000 }, /* isSelected */ false, START_MS)).toEqual({
      start: START_MS - 22_500,
      end: START_MS,
    });
    expect(getTimelineRange({ at: START_MS - 300_000 }, /* isSelected */ false, START_MS).end).toBe(START_MS);
    // Without an entry, the range has the default length of 24 s.
    expect(getTimelineRange(null, /* isSelected */ false, START_MS)).toEqual({
      start: START_MS - 24_000,
      end: START_MS,
    });
  });
  it("covers the whole of a selected entry", () => {
    const range = getTimelineRange({ at: START_MS - 100_000, end: START_MS - 80_000 }, /* isSelected */ true, START_MS);
    expect(range.start).toBeLessThan(START_MS - 100_000);
    expect(range.end).toBeGreaterThan(START_MS - 80_000);
    // An open entry is still in progress, so its range ends now.
    expect(getTimelineRange({ at: START_MS - 1_000, open: true }, /* isSelected */ true, START_MS).end).toBe(START_MS);
  });
});
