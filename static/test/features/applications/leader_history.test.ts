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
  [{ election_ms: 158, reason: "expired" }, "Failure, noticed after a session timeout"],
  [
    { election_ms: 158, reason: "unknown", session_timeout_ms: 30_000 },
    "Role released, or a failure noticed after up to about 30 s",
  ],
  [{ election_ms: 158, reason: "released" }, "Role released without a session timeout"],
  [undefined, "Duration unknown"],
])("does not present a brief election as the downtime: %j", (timing, text) => {
  expect(formatFailoverTiming(timing)).toBe(text);
});

it("counts each new timeline once, whatever the sessions", () => {
  const history = [
    { leader: "a", since: 0, session: "0x1", timeline: 1 },
    { leader: "a", since: 10, session: "0x1", timeline: 2 },
    { leader: "a", since: 20, session: "0x2", timeline: 2 },
    // This member took the lock, but was never promoted.
    { leader: "b", since: 30, session: "0x3" },
    { leader: "c", since: 40, session: "0x4", timeline: 3 },
  ];
  expect(findFailovers(history).map(({ newTerm }) => newTerm.since)).toEqual([40, 10]);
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
  const list = await mount(renderFailovers(history, now, "leader"));
  expect(list.text()).toContain("Not observed");
});
