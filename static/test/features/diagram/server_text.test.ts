import { expect, it } from "vitest";
import { NOW, sample, server } from "../../../gallery/samples";
import { layoutServerBoxes } from "../../../src/features/diagram/layout";
import { getServerStatusLines, layoutServerText } from "../../../src/features/diagram/server_text";
import type { Server } from "../../../src/live/protocol";

/** Returns a server's two status lines. Each has variants for different widths, of which this takes the longest. */
function getLines(fields: Partial<Server>) {
  const [firstVariants, secondVariants] = getServerStatusLines(server(1, fields), NOW);
  return { first: firstVariants[0], second: secondVariants[0] };
}

it("shows why a server is down", () => {
  expect(getLines({ role: "down", reason: "connection refused" }).first).toBe("connection refused");
  expect(getLines({ role: "down", process: "killed", reason: "" }).first).toBe("process killed");
});

it("shows how far a follower lags behind", () => {
  expect(getLines({ role: "following", zxid: "0x500001a2f", lag: 2 }).second).toBe("zxid 0x500001a2f · 2 behind");
});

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
