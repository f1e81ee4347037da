import { describe, expect, it } from "vitest";
import { buildDiagram, node } from "../../../gallery/samples";
import { getClockIntervalMs } from "../../../src/features/overview/clock_interval";
import { startApp } from "../../app/app_fixture";

describe("the diagram's clock interval", () => {
  it("is short only while a node's session counts down to its expiry", () => {
    const { app, backend } = startApp();
    expect(getClockIntervalMs(app.view())).toBe(1_000);
    backend.sendSnapshot("diagram", buildDiagram([node(0, { state: "paused", expires_at: Date.now() + 3_000 })]), {
      seq: 2,
    });
    expect(getClockIntervalMs(app.view())).toBe(100);
  });
});
