import { expect, it } from "vitest";
import { NOW } from "../../../gallery/samples";
import { session } from "../../../gallery/sessions";
import { getRemainingTime } from "../../../src/features/sessions/expiry_countdown";

it("returns the remaining time and its fraction of the timeout, but never less than zero", () => {
  const expiring = session(0, { timeout: 4000, expires_at: NOW + 1000 });
  expect(getRemainingTime(expiring, NOW)).toEqual({ ms: 1000, fraction: 0.25 });
  expect(getRemainingTime(expiring, NOW + 5000)).toEqual({ ms: 0, fraction: 0 });
});
