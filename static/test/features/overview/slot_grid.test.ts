import { describe, expect, it } from "vitest";
import { findNeighbor } from "../../../src/features/overview/diagram_keyboard";
import { getSlotCenter, layoutSlots } from "../../../src/features/overview/slot_grid";

const DESKTOP_WIDTH = 912;
const PHONE_WIDTH = 358;

// A slot is the grid cell in which the diagram draws one node, as a ring.
describe("layoutSlots", () => {
  it("keeps every slot inside the width, without overlap, for any count and width", () => {
    for (const width of [280, PHONE_WIDTH, 640, DESKTOP_WIDTH, 1200, 1550])
      for (let count = 1; count <= 60; count++) {
        const slots = layoutSlots(width, count);
        expect(slots.columns * slots.rows).toBeGreaterThanOrEqual(count);
        expect(slots.ringRadius * 2).toBeLessThan(slots.slotWidth);
        for (let i = 0; i < count; i++) {
          const { x, y } = getSlotCenter(slots, i);
          expect(x - slots.ringRadius).toBeGreaterThanOrEqual(0);
          expect(x + slots.ringRadius).toBeLessThanOrEqual(width);
          expect(y + slots.ringRadius).toBeLessThan(slots.height);
        }
      }
  });

  it("does not move existing slots while the number of columns stays the same", () => {
    const firstThreeCenters = (count: number) =>
      [0, 1, 2].map((slot) => getSlotCenter(layoutSlots(DESKTOP_WIDTH, count), slot));
    // Up to 7 nodes get 7 columns, and 10 to 12 nodes get 12 columns.
    expect(firstThreeCenters(5)).toEqual(firstThreeCenters(7));
    expect(firstThreeCenters(10)).toEqual(firstThreeCenters(12));
  });

  it("uses one row for up to twelve nodes if they fit, and several rows otherwise", () => {
    expect(layoutSlots(DESKTOP_WIDTH, 12).rows).toBe(1);
    expect(layoutSlots(DESKTOP_WIDTH, 13).rows).toBe(2);
    // A slot is at least 60 wide, so at most 15 fit into a row.
    expect(layoutSlots(DESKTOP_WIDTH, 40).rows).toBe(3);
    // On a phone, a slot is at least 50 wide.
    expect(layoutSlots(PHONE_WIDTH, 7).rows).toBe(1);
  });
});

describe("arrow key navigation", () => {
  // Indexes 0 to 2 form the top row, and 3 and 4 the bottom row. `findNeighbor` returns an index, or -1 for none.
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
    // There is no point with index 9.
    expect(findNeighbor(points, 9, "ArrowUp")).toBe(-1);
  });
});
