import { expect, it } from "vitest";
import { NOW, sample } from "../../../gallery/samples";
import { layoutServerBoxes } from "../../../src/features/overview/server_layout";
import { layoutServerText } from "../../../src/features/overview/server_text";

it("writes out a server's name and role if its box is too narrow for the badge with its ID", () => {
  // The sample has three servers, of which server 2 is the leader. The width is that of a small phone.
  const [diagramWidth, top] = [292, 0];
  const boxes = layoutServerBoxes(sample("failover").ensemble!, diagramWidth, top);
  expect(boxes.map(({ badgeSize }) => badgeSize)).toEqual([0, 0, 0]);
  const texts = boxes.map((box) => layoutServerText(box, NOW));
  expect(texts.map(({ title }) => title)).toEqual(["server 1", "server 2", "server 3"]);
  expect(texts[0]!.lines[0].text).toBe("follower");
  // The leader's role, "quorum leader", wraps onto two lines.
  expect(texts[1]!.lines.map(({ text }) => text)).toEqual(["quorum", "leader"]);
});
