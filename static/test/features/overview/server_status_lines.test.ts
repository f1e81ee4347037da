import { expect, it } from "vitest";
import { NOW, server } from "../../../gallery/samples";
import { getServerStatusLines } from "../../../src/features/overview/server_status_lines";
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
