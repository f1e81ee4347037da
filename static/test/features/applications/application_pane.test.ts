// Tests the pane with the details of one application that uses ZooKeeper. The protocol calls an application a `Group`.
import { html } from "lit";
import { expect, it } from "vitest";
import { NOW } from "../../samples/samples";
import "../../../src/features/applications";
import { buildDeclaration } from "../../../src/features/applications/application_pane";
import type { Group, Leadership } from "../../../src/live/protocol";
import { mount } from "../../support/mount";

const PATH = "/app";

/** Returns the text of the pane for the application at PATH. With null, there is no such application. */
async function getPaneText(group: Omit<Group, "path"> | null, leaderHistory: Leadership[] = []): Promise<string> {
  const groups = {
    groups: group ? { [PATH]: { path: PATH, ...group } } : {},
    leader_history: { [PATH]: leaderHistory },
  };
  const pane = await mount(html`<zs-application-pane .path=${PATH}></zs-application-pane>`, {
    view: { groups, now: NOW },
  });
  return pane.text();
}

const member = (name: string, note = "") => ({
  path: `${PATH}/${name}`,
  label: name,
  session: `session-${name}`,
  note,
});

it("lists the members with their notes, the leader first", async () => {
  const replica = member("pg1", "replica, 3,200,000,000 bytes behind");
  const primary = member("pg3", "primary, 10.0.3.13:5432");
  const text = await getPaneText({
    kind: "election",
    layout: "Patroni",
    members: [replica, primary],
    leader: primary.path,
    leader_title: "primary",
  });
  expect(text).toMatch(/pg3 primary, 10\.0\.3\.13:5432.*pg1 replica, 3,200,000,000 bytes behind/);
});

it("lists the failovers with their timing", async () => {
  // The session of pg1 expires, there is no leader for 36 s, and then pg3 takes over.
  const failover = { reason: "expired", session_timeout_ms: 30_000, election_ms: 36_000 } as const;
  const leaderHistory = [
    { leader: "pg1", session: "session-pg1", since: NOW - 100_000, until: NOW - 36_000 },
    { leader: "", since: NOW - 36_000, until: NOW },
    { leader: "pg3", session: "session-pg3", since: NOW, failover },
  ];
  const text = await getPaneText({ kind: "election", layout: "Patroni", members: [member("pg3")] }, leaderHistory);
  // The time to detect the failure was not measured, so the pane shows the session timeout as its upper bound.
  expect(text).toContain("pg1 to pg3 Failure, noticed after up to about 30 s. The role was then vacant for 36 s");
});

it("uses no term of an election for a lock", async () => {
  const failover = { reason: "released", election_ms: 5_000 } as const;
  const holders = [
    { leader: "a", session: "session-a", since: NOW - 9_000, until: NOW - 5_000 },
    { leader: "b", session: "session-b", since: NOW, failover },
  ];
  const text = await getPaneText({ kind: "lock", layout: "kazoo Lock", members: [member("b")] }, holders);
  expect(text).toContain("a to b");
  expect(text).not.toMatch(/leader|failover|election|role/i);
});

it("marks the successor", async () => {
  const members = [member("worker-1"), member("worker-2")];
  const text = await getPaneText({
    kind: "election",
    layout: "Curator LeaderLatch",
    members,
    successor: `${PATH}/worker-2`,
  });
  expect(text).toContain("worker-2 next in line");
});

it("reports a removed application", async () => {
  expect(await getPaneText(null)).toContain("no longer exists");
});

it("proposes Python code that declares an unrecognized application, using its members' common prefix", async () => {
  // An empty `layout` means that the znodes match no known application, such as Patroni.
  const text = await getPaneText({ kind: "", layout: "", members: [member("worker-1"), member("worker-2")] });
  // Only the regular expression depends on the members. The rest is a fixed template.
  const memberPattern = "worker-.+";
  expect(text).toContain(`MY_APPLICATION = Declaration("My application", "${memberPattern}", "membership")`);
});

it("proposes a pattern with the parent's name if the members' names have no common prefix", () => {
  const members = [{ path: "/x/jobs/a" }, { path: "/x/jobs/b" }];
  const pythonCode = buildDeclaration({ path: "/x/jobs", kind: "", layout: "", members });
  expect(pythonCode).toContain('"jobs/.+"');
});
