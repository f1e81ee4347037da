import { expect, it } from "vitest";
import { layoutArc } from "../../../src/features/overview/arc_shape";

it("makes longer arcs higher, within the available height", () => {
  const centerY = 140;
  const ringRadius = 42;
  const maxHeight = 90;
  const slotWidth = 130;
  const maxSpan = 6 * slotWidth;
  const slotCenter = (slot: number) => ({ x: (slot + 0.5) * slotWidth, y: centerY });
  // The y axis points down, so a higher arc has a smaller top.
  const tops = [1, 2, 3, 4, 5, 6].map((distance) => {
    const { points } = layoutArc(slotCenter(distance), slotCenter(0), ringRadius, maxHeight, maxSpan);
    return Math.min(...points.map(({ y }) => y));
  });
  for (let i = 1; i < tops.length; i++) expect(tops[i]).toBeLessThan(tops[i - 1]!);
  const ringTop = centerY - ringRadius;
  const tolerance = 1;
  expect(Math.min(...tops)).toBeGreaterThanOrEqual(ringTop - maxHeight - tolerance);
});
