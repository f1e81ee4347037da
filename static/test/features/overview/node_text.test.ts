import { expect, it } from "vitest";
import { buildDiagram, node, NOW, sample } from "../../../gallery/samples";
import { layoutDiagram } from "../../../src/features/overview/diagram_layout";
import { layoutNodeText } from "../../../src/features/overview/node_text";
import { textWidth } from "../../../src/ui/text_width";

it("truncates a bold status line to the width of its slot", () => {
  const failedNode = node(0, { state: "unresponsive", cause: "killed ".repeat(20) });
  const diagram = buildDiagram([failedNode]);
  const { slots } = layoutDiagram(diagram, sample("failover").ensemble, { width: 1504, height: 500 });
  const line = layoutNodeText(failedNode, diagram, slots, NOW).lines[0]!;
  expect(line).toEqual({ tone: "fail", text: expect.stringMatching(/^killed.*…$/) });
  expect(textWidth(line.text, slots.fontSize, { bold: true })).toBeLessThanOrEqual(slots.slotWidth);
});
