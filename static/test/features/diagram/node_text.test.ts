import { expect, it } from "vitest";
import { buildDiagram, node, NOW, sample } from "../../../gallery/samples";
import { layoutDiagram } from "../../../src/features/diagram/layout";
import { layoutNodeText } from "../../../src/features/diagram/node_text";
import { textWidth } from "../../../src/ui/text_width";

it("truncates a bold status line to the width of its slot", () => {
  const failedNode = node(0, { state: "unresponsive", cause: "killed ".repeat(20) });
  const diagram = buildDiagram([failedNode]);
  const { slots } = layoutDiagram(diagram, sample("failover").ensemble, { width: 1504, height: 500 });
  const line = layoutNodeText(failedNode, diagram, slots, NOW).lines[0]!;
  expect(line).toEqual({ tone: "fail", text: expect.stringMatching(/^killed.*…$/) });
  expect(textWidth(line.text, slots.fontSize, { bold: true })).toBeLessThanOrEqual(slots.slotWidth);
});

it("shortens a status line that would run into that of the adjacent node", () => {
  const deadNode = node(0, { state: "dead", cause: "kill -9", lab: { exited_at: NOW, detection_ms: 4_000 } });
  const diagram = buildDiagram([deadNode, ...[1, 2, 3, 4, 5, 6].map((slot) => node(slot))]);
  const { slots } = layoutDiagram(diagram, sample("failover").ensemble, { width: 358, height: 0 });
  expect(layoutNodeText(deadNode, diagram, slots, NOW).lines.at(-1)!.text).toBe("4 s");
});
