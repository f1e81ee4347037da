import { html } from "lit";
import { describe, expect, it } from "vitest";
import { FakeApi } from "../../samples/fake_api";
import { NOW, sample } from "../../samples/samples";
import type { SessionActivity, SessionActivityList } from "../../../src/api/endpoints";
import "../../../src/features/sessions/top_writers";
import { type Fixture, mount } from "../../support/mount";

const EXPIRED_SESSION: SessionActivity = {
  id: "0x7",
  name: "worker-3",
  client: "10.0.0.7:1",
  writes: 7_200,
  created: 3,
  last_write_at: NOW - 60_000,
  started_at: NOW - 3_600_000,
  ended_at: NOW - 50_000,
  cause: "expired",
  exists: false,
};
const SESSION_WITHOUT_START_TIME: SessionActivity = { id: "0x8", writes: 1_800, exists: true };
/** The writers during the last hour. `unknown` counts the writes whose session is not known. */
const WRITERS: SessionActivityList = {
  since: NOW - 3_600_000,
  writes: 9_000,
  unattributed_writes: 0,
  sessions: [EXPIRED_SESSION, SESSION_WITHOUT_START_TIME],
};

function mountWriters(
  writers: SessionActivityList,
  otherResponsesByPath: Record<string, object> = {},
  hasLearner = false,
): Promise<Fixture> {
  const server = new FakeApi();
  const responsesByPath: Record<string, object> = { "/api/history/sessions": writers, ...otherResponsesByPath };
  server.handlers.push(({ pathname }) => responsesByPath[pathname]);
  const view = { serverNow: NOW, status: { ...sample("failover").status!, has_learner: hasLearner } };
  return mount(html`<zs-top-writers></zs-top-writers>`, { server, view });
}

describe("top writers", () => {
  it("lists a session with its name, write count and write rate", async () => {
    const session = { ...EXPIRED_SESSION, name: "worker-3", writes: 7_200 };
    const text = (await mountWriters({ ...WRITERS, since: NOW - 3_600_000, sessions: [session] })).text();
    expect(text).toContain("worker-3");
    // 7,200 writes in about an hour are 2 per second. The markup has no space between the two values.
    const writeCount = "7,200";
    const writeRate = "2/s";
    expect(text).toContain(writeCount + writeRate);
  });

  it("shows why a session ended, followed by the time", async () => {
    const session: SessionActivity = { ...EXPIRED_SESSION, cause: "expired", ended_at: NOW - 50_000 };
    const page = await mountWriters({ ...WRITERS, sessions: [session] });
    expect(page.text()).toMatch(/expired, \d/);
  });

  it("identifies a session without a name by its ID", async () => {
    const page = await mountWriters({ ...WRITERS, sessions: [{ id: "0x8", writes: 1_800, exists: true }] });
    expect(page.text()).toContain("Session 0x8");
  });

  it("does not mention unknown sessions if every write has a known one", async () => {
    expect((await mountWriters({ ...WRITERS, unattributed_writes: 0 })).text()).not.toContain("session is unknown");
  });

  it("shows the lifetime, top paths and deleted ephemerals of a session", async () => {
    const session = {
      ...EXPIRED_SESSION,
      id: "0x7",
      name: "worker-3",
      client: "10.0.0.7:1",
      started_at: NOW - 3_600_000,
      ended_at: NOW - 50_000,
    };
    const details = {
      since: 0,
      session,
      subtrees: [{ path: "/jobs", writes: 7_100 }],
      deleted_ephemerals: ["/members/worker-3"],
    };
    const dataUpdate = { id: "5-0", zxid: "0x5", at: NOW - 60_000, kind: "data", path: "/jobs/9" };
    const page = await mountWriters(
      { ...WRITERS, sessions: [session, SESSION_WITHOUT_START_TIME] },
      {
        "/api/history/sessions/0x7": details,
        // The fake API reads an array as [status, body].
        "/api/history": [200, [dataUpdate]],
      },
    );
    await page.click("worker-3");
    const text = page.text();
    // The session started an hour ago and ended 50 s ago.
    expect(text).toContain("Duration: 59 min");
    expect(text).toContain("Client address: 10.0.0.7:1.");
    expect(text).toContain("/jobs 7,100 writes");
    expect(text).toContain("Ephemeral znodes deleted /members/worker-3");
    expect(text).toContain("updated /jobs/9");
    const changesRequest = page.server.requests.at(-1)!;
    expect(changesRequest.query.get("session")).toBe("0x7");
  });

  it("attributes writes with no known session to late detection if --learner is in use", async () => {
    const writers = { ...WRITERS, unattributed_writes: 8_000, sessions: [SESSION_WITHOUT_START_TIME] };
    const text = (await mountWriters(writers, {}, true)).text();
    expect(text).toContain("8,000 of 9,000");
    expect(text).toContain("detected the changes later");
  });

  it("recommends the transaction stream for writes with no known session if it is not in use", async () => {
    const page = await mountWriters({ ...WRITERS, unattributed_writes: 8_000, sessions: [SESSION_WITHOUT_START_TIME] });
    expect(page.text()).toContain('learner = "plain"');
  });
});
