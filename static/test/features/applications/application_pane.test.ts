// Tests the pane with the details of one application that uses ZooKeeper. The "systems-9" sample includes:
//
// - /service/orders-db, a Patroni cluster. pg3 is the primary at 10.0.3.13:5432, and pg1 is a replica 3.2 GB behind.
//   pg3 took over from pg1 after a session timeout of 30 s and an election of 36 s.
// - /apps/payments, an election in which worker-2 is next in line.
// - /legacy/sync, whose children worker-1 to worker-3 match no known application.
import { html } from "lit";
import { expect, it } from "vitest";
import { sample } from "../../../gallery/samples";
import "../../../src/features/applications";
import { buildDeclaration } from "../../../src/features/applications/declaration_help";
import { findFailovers, formatFailoverTiming, renderFailovers } from "../../../src/features/applications/failovers";
import type { FailoverTiming } from "../../../src/live/protocol";
import { mount } from "../../support/mount";

async function getPaneText(path: string): Promise<string> {
  const pane = await mount(html`<zs-application-pane .path=${path}></zs-application-pane>`, {
    view: sample("systems-9"),
  });
  return pane.text();
}

it("lists the members with their notes, and the failovers", async () => {
  const text = await getPaneText("/service/orders-db");
  expect(text).toMatch(/pg3 primary, 10\.0\.3\.13:5432.*pg1 replica, 3,200,000,000 bytes behind/);
  expect(text).toContain("pg1 to pg3 Detection: up to about 30 s (session timeout). Election: 36 s");
});

it("marks the successor", async () => {
  expect(await getPaneText("/apps/payments")).toContain("worker-2 next in line");
});

it("reports a removed application", async () => {
  expect(await getPaneText("/removed")).toContain("This application no longer exists.");
});

it("proposes Python code that declares an unrecognized application, using its members' common prefix", async () => {
  expect(await getPaneText("/legacy/sync")).toContain(
    'MY_APPLICATION = Declaration("My application", "worker-.+", "membership")',
  );
});

it("matches the members by their parent's name if they have no common prefix", () => {
  const members = [{ path: "/x/jobs/a" }, { path: "/x/jobs/b" }];
  expect(buildDeclaration({ path: "/x/jobs", kind: "", layout: "", members })).toContain('"jobs/.+"');
});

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
  expect(list.text()).toContain("Not observed. It happened at or before this time");
});
