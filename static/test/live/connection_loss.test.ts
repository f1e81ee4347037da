import { describe, expect, it } from "vitest";
import { describeConnectionLoss, type SocketState } from "../../src/live/connection_status";

const NOW = 1_000_000;

describe("describeConnectionLoss with an open socket", () => {
  const socket: SocketState = { kind: "open", since: 0 };

  it("reports a lost connection once no WebSocket frame has arrived for 3 s", () => {
    const describeSilence = (silenceMs: number) => describeConnectionLoss(socket, NOW - silenceMs, NOW);
    expect(describeSilence(2_900)).toBe("");
    expect(describeSilence(3_100)).toBe("Zooscope is not sending data.");
  });

  it("reports that the backend's bridge process is down, even though frames arrive", () => {
    const lastFrameAt = NOW;
    const bridgeState = "down";
    expect(describeConnectionLoss(socket, lastFrameAt, NOW, bridgeState)).toBe(
      "The bridge process, which monitors ZooKeeper, is unreachable.",
    );
  });
});

describe("describeConnectionLoss without an open socket", () => {
  const lastFrameAt = 0;

  it("reports nothing during the first attempt to connect", () => {
    const socket: SocketState = { kind: "connecting", since: 0, isReconnect: false, reason: "" };
    expect(describeConnectionLoss(socket, lastFrameAt, NOW)).toBe("");
  });

  it("gives the socket's reason while it waits to retry", () => {
    const socket: SocketState = { kind: "waiting", since: 0, retryAt: NOW, reason: "The connection timed out." };
    expect(describeConnectionLoss(socket, lastFrameAt, NOW)).toBe("The connection timed out.");
  });
});
