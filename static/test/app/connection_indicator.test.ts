import { expect, it } from "vitest";
import { formatConnectionState } from "../../src/app/connection_indicator";

const NOW = 1_000_000;

it.each([
  { state: "STALE", ageMs: 3_240, stale: true, label: "STALE 3 s" },
  { state: "CATCHING UP", ageMs: 2_000, stale: false, label: "CATCHING UP 2 s" },
  { state: "BRIDGE DOWN", ageMs: 75_000, stale: true, label: "BRIDGE DOWN 1 min" },
] as const)("says how long the state $state has lasted", ({ state, ageMs, stale, label }) => {
  expect(formatConnectionState({ state, since: NOW - ageMs, reason: "", stale }, NOW)).toBe(label);
});

it("shows no duration for a live connection", () => {
  expect(formatConnectionState({ state: "LIVE", since: 0, reason: "", stale: false }, NOW)).toBe("LIVE");
});

it("rounds up the time until the next attempt to connect", () => {
  const offline = { state: "OFFLINE", since: NOW - 2_000, retryAt: NOW + 2_500, reason: "Gone.", stale: true } as const;
  expect(formatConnectionState(offline, NOW)).toBe("OFFLINE, retry in 3 s");
});
