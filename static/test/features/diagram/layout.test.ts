import { describe, expect, it } from "vitest";
import { buildDiagram, node, sample } from "../../../gallery/samples";
import { findNeighbor } from "../../../src/features/diagram/keyboard";
import { layoutDiagram, REFERENCE_WIDTH } from "../../../src/features/diagram/layout";
import { layoutNodeText } from "../../../src/features/diagram/node_text";
import { getSlotCenter, layoutSlots } from "../../../src/features/diagram/slot_grid";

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

const UNLIMITED_HEIGHT = 0;

/** Lays out seven nodes and three servers. At `REFERENCE_WIDTH`, the diagram has its natural size, or a scale of 1. */
function layoutIn(size: { width: number; height: number }) {
  const { diagram, ensemble } = sample("failover");
  return layoutDiagram(diagram, ensemble, size);
}

it("shrinks the diagram to the available height", () => {
  const naturalHeight = layoutIn({ width: REFERENCE_WIDTH, height: UNLIMITED_HEIGHT }).height;
  const availableHeight = naturalHeight - 30;
  expect(layoutIn({ width: REFERENCE_WIDTH, height: availableHeight }).height).toBeCloseTo(availableHeight, 0);
});

it("overflows a very low container instead of becoming illegible", () => {
  const layout = layoutIn({ width: REFERENCE_WIDTH, height: 100 });
  // This is a loose lower bound for a legible diagram, not its exact minimum height.
  expect(layout.height).toBeGreaterThan(360);
});

it("scales the diagram up in a large container", () => {
  const layout = layoutIn({ width: 2 * REFERENCE_WIDTH, height: 1000 });
  // This is a loose lower bound. The scale stays below 2, because the height and a maximum scale also limit it.
  expect(layout.scale).toBeGreaterThan(1.4);
});

/** The size of the diagram in a window that is 1600 px wide. */
const PROJECTOR_SIZE = { width: 1504, height: 500 };
const SHORT_PROJECTOR_SIZE = { width: 1504, height: 380 };
const createNodes = (count: number) => Array.from({ length: count }, (_, i) => node(i));
const THREE_SERVERS = sample("failover").ensemble;
const layoutFor = (count: number, size = PROJECTOR_SIZE) =>
  layoutDiagram(
    buildDiagram(createNodes(count)),
    THREE_SERVERS,
    size,
    /* hasWorkload */ false,
    /* presentationMode */ true,
  );

it("renders names and sequence numbers at 22 px or more for five nodes at 1600 px", () => {
  const { slots, scale } = layoutFor(5);
  expect(slots.nameFontSize * scale).toBeGreaterThanOrEqual(22);
  expect(slots.fontSize * scale).toBeGreaterThanOrEqual(22);
});

/** Lays out each node's label at both projector sizes. */
function layoutLabels(count: number) {
  const nodes = createNodes(count);
  return [PROJECTOR_SIZE, SHORT_PROJECTOR_SIZE].flatMap((size) => {
    const { slots } = layoutFor(count, size);
    return nodes.map((member) => {
      // The znode's name is either on a line of its own (`znode`) or next to the node's name (`inlineZnode`).
      const { znode, inlineZnode, halfWidth } = layoutNodeText(member, buildDiagram(nodes), slots, Date.now());
      return {
        // The sequence number at the end of the name of the node's znode.
        sequenceNumber: member.sequence_number,
        displayedDigits: (znode ?? inlineZnode)?.digits,
        isZnodeInline: Boolean(inlineZnode),
        width: 2 * halfWidth,
        slotWidth: slots.slotWidth,
      };
    });
  });
}

const NODE_COUNTS = [1, 5, 7, 9, 12, 20, 30];

it.each(NODE_COUNTS)("lays out %i nodes in at least one row", (count) => {
  expect(layoutFor(count).slots.rows).toBeGreaterThan(0);
});

it.each(NODE_COUNTS)("shows the sequence number of each of %i nodes", (count) => {
  for (const label of layoutLabels(count)) expect(label.displayedDigits).toBe(String(label.sequenceNumber));
});

it.each(NODE_COUNTS)("fits the labels of %i nodes into their slots", (count) => {
  // An inline znode needs a gap to the next node's label. Any other label may fill its slot.
  const minGapPx = 10;
  const tolerancePx = 1;
  for (const { width, slotWidth, isZnodeInline } of layoutLabels(count))
    expect(width).toBeLessThanOrEqual(isZnodeInline ? slotWidth - minGapPx : slotWidth + tolerancePx);
});

it("makes the line height at least 5% larger than the font size", () => {
  for (const count of [1, 7, 9, 12]) {
    const { slots } = layoutFor(count);
    expect(slots.lineHeight).toBeGreaterThanOrEqual(slots.fontSize * 1.05);
  }
});
