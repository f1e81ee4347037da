import { describe, expect, it } from "vitest";
import { NOW } from "../../../gallery/samples";
import { querySessions } from "../../../gallery/session_query";
import { session } from "../../../gallery/sessions";
import { getRemainingTime } from "../../../src/features/sessions/expiry_countdown";
import { formatChurn, formatSessionTotals } from "../../../src/features/sessions/labels";
import type { Session } from "../../../src/live/protocol";

/** Returns the backend's unfiltered list of these sessions, with its totals. */
const sessionList = (sessions: Session[]) => querySessions(sessions, new URLSearchParams());

describe("labels", () => {
  it("qualifies session churn that is a lower bound or an estimate", () => {
    expect(formatChurn({ ended: 2_000, complete: true })).toBe(
      "Session churn: 2,000 sessions ended in the last minute.",
    );
    expect(formatChurn({ ended: 5, complete: false })).toContain("at least 5 sessions");
    expect(formatChurn({ ended: 5, complete: true, estimated: true })).toContain("about 5 sessions");
  });

  it("never shows a negative remaining time", () => {
    const expiring = session(0, { timeout: 4000, expires_at: NOW + 1000 });
    expect(getRemainingTime(expiring, NOW)).toEqual({ ms: 1000, fraction: 0.25 });
    expect(getRemainingTime(expiring, NOW + 5000)).toEqual({ ms: 0, fraction: 0 });
  });

  it("does not say '0 sessions' if there are none", () => {
    expect(formatSessionTotals(sessionList([]))).not.toContain("0 sessions");
  });

  it("does not predict an expiry while there is no leader to expire sessions", () => {
    const sessions = sessionList([session(0, { connected: false })]);
    expect(formatSessionTotals(sessions)).toContain("1 session has no connection and will expire");
    expect(formatSessionTotals({ ...sessions, has_leader: false })).toMatch(/1 session has no connection\.$/);
  });
});
