import { render, svg } from "lit";
import { describe, expect, it } from "vitest";
import { getAxisTicks, renderTimelineAxis } from "../../../src/features/timeline/axis";
import { createTimelineScale, type TimelineScale } from "../../../src/features/timeline/scale";
import { textWidth } from "../../../src/ui/text_width";

const START_MS = 1_700_000_000_000;
const CAPTION_FONT_SIZE_PX = 14.6;

function renderAxis(scale: TimelineScale): HTMLElement {
  const root = document.createElement("div");
  render(svg`<svg>${renderTimelineAxis(scale, /* isLive */ true)}</svg>`, root);
  return root;
}

/** Returns the horizontal extent of a caption, which is centered on its x coordinate. */
function getExtent(caption: Element): { left: number; right: number } {
  const centerX = Number(caption.getAttribute("x"));
  const halfWidth = textWidth(caption.textContent, CAPTION_FONT_SIZE_PX) / 2;
  return { left: centerX - halfWidth, right: centerX + halfWidth };
}

it("puts no tick inside a burst", () => {
  const [axisLeft, axisRight] = [90, 912];
  const burst = { start: START_MS + 10_000, end: START_MS + 10_026, eventCount: 8 };
  const scale = createTimelineScale(START_MS, START_MS + 24_000, axisLeft, axisRight, [burst]);
  const magnified = scale.bursts[0]!;
  const tickSpacingPx = 70;
  const ticks = getAxisTicks(scale, tickSpacingPx);
  for (const { x } of ticks) expect(x > magnified.left && x < magnified.right).toBe(false);
  expect(ticks.length).toBeGreaterThan(2);
});

describe.each([560, 760, 912])("on an axis that ends at %i px", (axisRight) => {
  it.each([0, 100, 1_000])("keeps the captions of two bursts apart, %i ms before the right edge", (ageMs) => {
    const axisLeft = 90;
    const endMs = START_MS + 6_000;
    const burstEndingAt = (end: number) => ({ start: end - 35, end, eventCount: 8 });
    const secondBurst = burstEndingAt(endMs - ageMs);
    const firstBurst = burstEndingAt(secondBurst.start - 60);
    const scale = createTimelineScale(START_MS, endMs, axisLeft, axisRight, [firstBurst, secondBurst]);

    const captions = [...renderAxis(scale).querySelectorAll(".burst-label")];
    expect(captions.map((caption) => caption.textContent)).toEqual(["35 ms", "35 ms"]);
    const [first, second] = captions.map(getExtent);
    expect(first!.right).toBeLessThanOrEqual(second!.left);
  });
});

it("keeps tick labels clear of the buttons at the left end of the axis on a phone", () => {
  const buttonsWidthPx = 88;
  const halfLabelWidthPx = 27; // A label is centered on its x coordinate.
  const minLabelX = buttonsWidthPx + halfLabelWidthPx;
  // On a phone, the axis starts underneath the buttons.
  const [axisLeft, axisRight] = [66, 358];
  // Ticks move as time passes, so try many start times.
  for (let offsetMs = 0; offsetMs < 10_000; offsetMs += 500) {
    const scale = createTimelineScale(START_MS + offsetMs, START_MS + offsetMs + 30_000, axisLeft, axisRight, []);
    const firstLabel = renderAxis(scale).querySelector(".tick-label")!;
    expect(Number(firstLabel.getAttribute("x"))).toBeGreaterThan(minLabelX);
  }
});
