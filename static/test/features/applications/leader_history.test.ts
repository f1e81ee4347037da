import { expect, it } from "vitest";
import {
  findFailovers,
  formatFailoverTiming,
  renderFailovers,
} from "../../../src/features/applications/leader_history";
import type { FailoverTiming } from "../../../src/live/protocol";
import { mount } from "../../support/mount";

// `reason` is why the previous leader's znode disappeared. An outage includes the time to detect a crash.
it.each<[FailoverTiming | undefined, string]>([
  [{ election_ms: 49, reason: "expired" }, "Detection: unknown, not included. Election: 49 ms"],
  [{ election_ms: 49, reason: "unknown", session_timeout_ms: 30_000 }, "if it crashed: up to about 30 s"],
  [{ election_ms: 49, reason: "released" }, "Handover without a session timeout. Election: 49 ms"],
  [undefined, "Duration unknown"],
])("does not present the election time as the whole outage: %j", (timing, text) => {
  expect(formatFailoverTiming(timing)).toContain(text);
});

it("counts a new session with the same name as a failover", () => {
  const history = [
    { leader: "a", since: 0, until: 10, session: "0x1" },
    // A period without a leader.
    { leader: "", since: 10, until: 14 },
    { leader: "a", since: 14, session: "0x2" },
  ];
  expect(findFailovers(history)).toEqual([{ previousLeader: "a", newTerm: history[2] }]);
  expect(findFailovers(history.slice(0, 2))).toEqual([]);
});

it("reports an unknown time for a failover that was not observed", async () => {
  const history = [
    { leader: "pg1", since: 0, until: 10, session: "0x1" },
    // `since_or_earlier` means that pg3 was already the leader when Zooscope first saw it.
    { leader: "pg3", since: 20, since_or_earlier: true, session: "0x3" },
  ];
  const now = 30;
  const list = await mount(renderFailovers(history, now));
  expect(list.text()).toContain("Not observed");
});
