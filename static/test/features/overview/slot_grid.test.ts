import { describe, expect, it } from "vitest";
import { findNeighbor } from "../../../src/features/overview/diagram_keyboard";
import { getSlotCenter, layoutSlots } from "../../../src/features/overview/slot_grid";

describe("layoutSlots", () => {
  it("keeps every slot inside the width, without overlap, for any count and width", () => {
    for (const width of [280, 358, 640, 912, 1200, 1550])
      for (let count = 1; count <= 60; count++) {
        const slots = layoutSlots(width, count);
        expect(slots.columns * slots.rows).toBeGreaterThanOrEqual(count);
        expect(slots.ringRadius * 2).toBeLessThan(slots.pitch);
        for (let i = 0; i < count; i++) {
          const { x, y } = getSlotCenter(slots, i);
          expect(x - slots.ringRadius).toBeGreaterThanOrEqual(0);
          expect(x + slots.ringRadius).toBeLessThanOrEqual(width);
          expect(y + slots.ringRadius).toBeLessThan(slots.height);
        }
      }
  });

  it("keeps slot positions stable until the next column step", () => {
    const positions = (count: number) =>
      JSON.stringify(Array.from({ length: count }, (_, i) => getSlotCenter(layoutSlots(912, count), i)).slice(0, 3));
    expect(positions(5)).toBe(positions(7));
    expect(positions(10)).toBe(positions(12));
  });

  it("uses one row for up to twelve nodes if they fit, and several rows otherwise", () => {
    expect(layoutSlots(912, 12).rows).toBe(1);
    expect(layoutSlots(912, 13).rows).toBe(2);
    expect(layoutSlots(912, 40).rows).toBe(3);
    expect(layoutSlots(358, 7).rows).toBe(1);
  });
});

describe("arrow key navigation", () => {
  const points = [
    { x: 0, y: 0 },
    { x: 100, y: 0 },
    { x: 200, y: 0 },
    { x: 20, y: 200 },
    { x: 190, y: 200 },
  ];
  it("moves within and between rows, and stops at the edges", () => {
    expect(findNeighbor(points, 0, "ArrowRight")).toBe(1);
    expect(findNeighbor(points, 2, "ArrowRight")).toBe(-1);
    expect(findNeighbor(points, 2, "ArrowDown")).toBe(4);
    expect(findNeighbor(points, 3, "ArrowUp")).toBe(0);
    expect(findNeighbor(points, 9, "ArrowUp")).toBe(-1);
  });
});
