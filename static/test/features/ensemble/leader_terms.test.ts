import { expect, it } from "vitest";
import { formatElectionTime, formatPolledOutage } from "../../../src/features/ensemble/leader_terms";
import type { LeaderTerm } from "../../../src/live/protocol";

// `gap_low` and `gap_high` are the bounds of the time without a leader, in ms, as observed by polling. `outage` is
// the exact time that the new leader reports.
const term = (fields: Partial<LeaderTerm>): LeaderTerm => ({ epoch: 1, leader: "1", since: 0, ...fields });

it.each([
  [{}, ""],
  [{ gap_low: 0, gap_high: 1_000 }, "less than 1 s"],
  [{ gap_low: 1_000, gap_high: 3_020 }, "1 s to 3 s"],
  [{ gap_low: 900, gap_high: 900 }, "900 ms"],
])("formats the bounds %j", (bounds, text) => expect(formatPolledOutage(term(bounds))).toBe(text));

it("prefers the leader's own measurement", () => {
  expect(formatElectionTime(term({ gap_low: 0, gap_high: 1_000, outage: 553 }))).toBe("553 ms");
  expect(formatElectionTime(term({ gap_low: 0, gap_high: 1_000 }))).toBe("less than 1 s");
});
