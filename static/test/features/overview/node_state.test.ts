import { expect, it } from "vitest";
import { node, NOW } from "../../../gallery/samples";
import { getSessionFraction } from "../../../src/features/overview/node_state";

it("computes the remaining fraction of the session timeout only for a node that misses heartbeats", () => {
  expect(getSessionFraction(node(0, { state: "paused", expires_at: NOW + 1_000, timeout: 4_000 }), NOW)).toBe(0.25);
  expect(getSessionFraction(node(0, { state: "unresponsive", expires_at: NOW - 1_000 }), NOW)).toBe(0);
  expect(getSessionFraction(node(0, { state: "alive", expires_at: NOW + 1_000 }), NOW)).toBeNull();
});
