// Tests the diagram in presentation mode, which enlarges it for a projector.
// The diagram draws each node (a client process) in a slot of a grid, with a label below it.
import { expect, it } from "vitest";
import { node, sample, buildDiagram } from "../../../gallery/samples";
import { layoutDiagram } from "../../../src/features/overview/diagram_layout";
import { layoutNodeText } from "../../../src/features/overview/node_text";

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
        sequenceNumber: member.number,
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
