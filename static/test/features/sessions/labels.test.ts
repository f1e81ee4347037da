import { describe, expect, it } from "vitest";
import { querySessions } from "../../../gallery/session_query";
import { session } from "../../../gallery/sessions";
import { formatChurn, formatSessionTotals } from "../../../src/features/sessions/labels";
import type { Session } from "../../../src/live/protocol";

/** Returns the backend's unfiltered list of these sessions, with its totals. */
const sessionList = (sessions: Session[]) => querySessions(sessions, new URLSearchParams());

describe("formatChurn", () => {
  it("qualifies session churn that is a lower bound or an estimate", () => {
    expect(formatChurn({ ended: 2_000, complete: true })).toBe(
      "Session churn: 2,000 sessions ended in the last minute.",
    );
    expect(formatChurn({ ended: 5, complete: false })).toContain("at least 5 sessions");
    expect(formatChurn({ ended: 5, complete: true, estimated: true })).toContain("about 5 sessions");
  });
});

describe("formatSessionTotals", () => {
  it("does not say '0 sessions' if there are none", () => {
    expect(formatSessionTotals(sessionList([]))).not.toContain("0 sessions");
  });

  it("does not say '0 ephemeral znodes', because the tree may not have been read", () => {
    expect(formatSessionTotals({ ...sessionList([session(0)]), ephemerals: 0 })).toBe("1 session.");
  });

  it("does not predict an expiry while there is no leader to expire sessions", () => {
    const disconnected = { ...session(0), connected: false };
    const sessions = { ...sessionList([disconnected]), has_leader: true };
    expect(formatSessionTotals(sessions)).toContain("1 session has no connection and will expire");
    expect(formatSessionTotals({ ...sessions, has_leader: false })).toMatch(/1 session has no connection\.$/);
  });
});
