// A node is a ZooKeeper client that is a candidate in a leader election.
import { describe, expect, it } from "vitest";
import { buildDiagram, node, NOW } from "../../../gallery/samples";
import { getNodeAriaLabel } from "../../../src/features/overview/node_aria_label";
import { getNodeStatusLines } from "../../../src/features/overview/node_status";
import type { Node } from "../../../src/live/protocol";

const MINUTE_MS = 60_000;

/** Returns the healthy node "node-1", which is first in line and therefore leads. */
function node1(fields: Partial<Node> = {}): Node {
  return node(0, { leads: true, position: 1, ...fields });
}

/** Returns the node "node-2", which is healthy unless `fields` says otherwise. */
function node2(fields: Partial<Node>): Node {
  return node(1, fields);
}

/** Returns a node's status lines. Each has variants for different widths, of which this takes the longest. */
function getLines(subject: Node): (string | undefined)[] {
  const election = buildDiagram(subject.leads ? [subject] : [node1(), subject]);
  return getNodeStatusLines(subject, election, NOW).map((line) => line.variants[0]);
}

describe("the status of the leader", () => {
  // `leads_since` is when the node became first in line. `elected_at` is when the node itself learned of that.
  const threeMinutesAgo = NOW - 3 * MINUTE_MS;

  it("shows how long it has led", () => {
    const leader = node1({ leads_since: threeMinutesAgo, elected_at: threeMinutesAgo });
    expect(getLines(leader)).toEqual(["LEADER", "for 3 min"]);
  });

  it("flags a leader that does not know yet that it leads", () => {
    const leaderWithoutElectedAt = node1({ leads_since: threeMinutesAgo });
    expect(getLines(leaderWithoutElectedAt)[1]).toBe("not notified yet");
  });
});

describe("the status of a waiting candidate", () => {
  it("shows its position and the time since it joined", () => {
    expect(getLines(node2({ position: 3, joined_at: NOW - 12_000 }))).toEqual(["3rd in line · 12 s"]);
  });

  it("shows that it is starting", () => {
    expect(getLines(node2({ state: "starting" }))[0]).toBe("starting");
  });

  it("flags a candidate that acknowledges itself as the leader", () => {
    expect(getLines(node2({ position: 2, acknowledges: "node-2" }))[0]).toBe("still claims to lead");
  });

  it("flags a candidate that implements the election incorrectly, and omits the time since it joined", () => {
    const candidate = node2({ position: 3, joined_at: NOW - 12_000, problem: "Watches all children." });
    expect(getLines(candidate)).toEqual(["3rd in line", "election bug"]);
  });
});

describe("the status of a failing node", () => {
  it("counts down to the session expiry that the server reports", () => {
    const paused = node2({ state: "paused", timeout: 4_000, expires_at: NOW + 1_900, expiry: "server" });
    expect(getLines(paused)).toEqual(["paused", "1.9 s left of 4 s"]);
  });

  it("marks an estimated expiry as approximate, and omits the timeout", () => {
    const killed = node2({
      state: "unresponsive",
      cause: "kill -9",
      timeout: 4_000,
      expires_at: NOW + 1_900,
      expiry: "estimated",
    });
    expect(getLines(killed)).toEqual(["kill -9", "about 1.9 s left"]);
  });

  it("stops the countdown once the expiry is due", () => {
    expect(getLines(node2({ state: "paused", expires_at: NOW - 5 }))).toEqual(["paused", "expires now"]);
  });

  it("has no countdown if the expiry is unknown", () => {
    expect(getLines(node2({ state: "paused" }))).toEqual(["paused"]);
  });

  it("shows the cause and the detection time after the session has ended", () => {
    const lines = getLines(node2({ state: "dead", cause: "kill -9", ended_at: NOW, detection_ms: 4_212 }));
    expect(lines[0]).toMatch(/^kill -9 at \d\d:\d\d:\d\d$/);
    expect(lines[1]).toBe("detected after 4.2 s");
  });

  it("does not describe a lost connection as a partition at any width", () => {
    const disconnected = node2({ connection: "suspended", position: 2 });
    const [firstLine] = getNodeStatusLines(disconnected, buildDiagram([]), NOW);
    expect(firstLine!.variants).toEqual(["connection lost", "conn. lost", "lost"]);
  });
});

it("describes a node completely for screen readers", () => {
  const candidate = node2({
    position: 2,
    joined_at: NOW - 3 * MINUTE_MS,
    znode: "/election/c_0000000001",
    watches: ["node-1"],
    server: "2",
  });
  expect(getNodeAriaLabel(candidate, buildDiagram([node1(), candidate]), /* ensemble */ null, NOW)).toBe(
    "node-2, 2nd in line · 3 min, znode /election/c_0000000001, watches node-1, session on server 2",
  );
});
