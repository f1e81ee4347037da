import { describe, expect, it } from "vitest";
import { NOW } from "../../../gallery/builders/clock";
import { SERVER_COLUMNS } from "../../../src/features/ensemble/server_columns";
import type { Server } from "../../../src/live/protocol";

describe("the latency cell of a server whose long-term latency averages 0.5 ms and ranges from 0 to 508 ms", () => {
  const WORD_JOINER = "\u2060";
  const RANGE = `0–${WORD_JOINER}508`;

  function getLatencyCell(recent: Pick<Server, "recent_latency" | "requests">) {
    const { getCell } = SERVER_COLUMNS.find(({ key }) => key === "latency")!;
    const server: Server = { id: "1", address: "zk1:2181", role: "following", since: NOW, latency: 0.5, ...recent };
    return getCell(server, { latency_min: 0, latency_max: 508 }, NOW);
  }

  it("shows the latency of recent requests above the average", () => {
    const cell = getLatencyCell({ recent_latency: 507, requests: 20 });
    expect(cell).toEqual({ value: "507 ms", secondLine: `avg 0.5, ${RANGE}` });
  });

  it("shows that the server is idle if it had no recent requests", () => {
    expect(getLatencyCell({ requests: 0 })).toEqual({ value: "idle", secondLine: `avg 0.5, ${RANGE}` });
  });

  it("shows the average as the value if the number of recent requests is unknown", () => {
    expect(getLatencyCell({})).toEqual({ value: "0.5 ms", secondLine: `avg, ${RANGE}` });
  });
});
