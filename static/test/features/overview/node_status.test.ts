// A node is a ZooKeeper client. `node(0)` is named "node-1", joined almost 4 min ago, and has a session timeout of 4 s.
// `chain` makes the first node the leader, as of 190 s ago, and has each other node watch its predecessor.
// Each status line has several `variants` for different widths, longest first.
import { describe, expect, it } from "vitest";
import { truncateToWidth, truncateNameToWidth, textWidth } from "../../../src/ui/text_width";
import { getSessionFraction } from "../../../src/features/overview/node_state";
import { getNodeAriaLabel, getNodeStatusLines } from "../../../src/features/overview/node_status";
import { splitZnodeName } from "../../../src/features/overview/labels";
import { getServerStatusLines } from "../../../src/features/overview/server_status";
import { wrapQuorumText } from "../../../src/features/overview/quorum_meter";
import type { Ensemble } from "../../../src/live/protocol";
import { chain, ensemble, node, NOW, server, buildDiagram } from "../../../gallery/samples";

/** Returns the longest variant of each status line of node-2, in an election that node-1 leads. */
const node2StatusLines = (overrides: Parameters<typeof node>[1]) =>
  getNodeStatusLines(
    node(1, overrides),
    buildDiagram([node(0, { leads: true, position: 1 }), node(1, overrides)]),
    NOW,
  ).map((line) => line.variants[0]);

describe("getNodeStatusLines", () => {
  it("shows the session countdown and labels estimates", () => {
    expect(node2StatusLines({ state: "paused", expires_at: NOW + 1_900, expiry: "server" })).toEqual([
      "paused",
      "1.9 s left of 4 s",
    ]);
    expect(
      node2StatusLines({ state: "unresponsive", cause: "kill -9", expires_at: NOW + 1_900, expiry: "estimated" }),
    ).toEqual(["kill -9", "about 1.9 s left"]);
    expect(node2StatusLines({ state: "paused", expires_at: NOW - 5 })).toEqual(["paused", "expires now"]);
    expect(node2StatusLines({ state: "paused" })).toEqual(["paused"]);
  });
  it("shows how long the leader has led", () => {
    const [leader] = chain([node(0)]);
    expect(getNodeStatusLines(leader!, buildDiagram([leader!]), NOW).map((line) => line.variants[0])).toEqual([
      "LEADER",
      "for 3 min",
    ]);
  });
  it("flags a leader that does not know yet that it leads", () => {
    // The node has the lowest sequence number, but no `elected_at`.
    const unawareLeader = node(0, { leads: true, leads_since: NOW - 190_000, position: 1, acknowledges: "node-1" });
    const [, secondLine] = getNodeStatusLines(unawareLeader, buildDiagram([unawareLeader]), NOW);
    expect(secondLine!.variants[0]).toBe("not notified yet");
  });
  it("flags a waiting candidate that believes that it leads", () => {
    // `acknowledges` is the node that node-2 believes to be the leader: itself.
    expect(node2StatusLines({ position: 2, acknowledges: "node-2" })[0]).toBe("still claims to lead");
  });
  it("shows the cause and detection time of a failure", () => {
    const lines = node2StatusLines({ state: "dead", cause: "kill -9", ended_at: NOW, detection_ms: 4_212 });
    expect(lines[0]).toMatch(/^kill -9 at \d\d:\d\d:\d\d$/);
    expect(lines[1]).toBe("detected after 4.2 s");
  });
  it("flags a node that implements the election incorrectly", () => {
    expect(node2StatusLines({ position: 3, joined_at: NOW - 12_000, problem: "Watches all children." })).toEqual([
      "3rd in line",
      "election bug",
    ]);
  });
  it("describes a starting node and a waiting candidate", () => {
    expect(node2StatusLines({ state: "starting" })[0]).toBe("starting");
    expect(node2StatusLines({ position: 3, joined_at: NOW - 12_000 })).toEqual(["3rd in line · 12 s"]);
  });
  it("does not describe a lost connection as a partition", () => {
    const [first] = getNodeStatusLines(node(1, { connection: "suspended", position: 2 }), buildDiagram([]), NOW);
    expect(first!.variants).toEqual(["connection lost", "conn. lost", "lost"]);
  });
});

it("wraps the quorum description at phone width", () => {
  const phoneWidth = 358;
  const ensembleWithMessage = (message: string): Ensemble => ({
    ...ensemble([]),
    quorum: { size: 4, required: 3, up: 3, fault_tolerance: 0, has_quorum: false, message },
  });
  for (const message of [
    "needs 3 of 4, but has no leader",
    "needs 3 of 4, has none confirmed and 4 servers unreachable",
  ]) {
    const lines = wrapQuorumText(ensembleWithMessage(message), phoneWidth);
    expect(lines.map(({ text }) => text).join(" ")).toBe(message);
    expect(lines.every(({ end: rightEdge }) => rightEdge <= phoneWidth)).toBe(true);
    // Without a maximum width, the text is not wrapped.
    expect(wrapQuorumText(ensembleWithMessage(message))).toHaveLength(1);
  }
});

it("computes the remaining fraction of the session timeout only for a node that misses heartbeats", () => {
  expect(getSessionFraction(node(0, { state: "paused", expires_at: NOW + 1_000, timeout: 4_000 }), NOW)).toBe(0.25);
  expect(getSessionFraction(node(0, { state: "unresponsive", expires_at: NOW - 1_000 }), NOW)).toBe(0);
  expect(getSessionFraction(node(0, { state: "alive", expires_at: NOW + 1_000 }), NOW)).toBeNull();
});

it("describes a node completely for screen readers", () => {
  const nodes = chain([node(0), node(1, { server: "2" })]);
  // A node's sequence number is its index, so node-2 owns the znode that ends in 1.
  expect(getNodeAriaLabel(nodes[1]!, buildDiagram(nodes), null, NOW)).toBe(
    "node-2, 2nd in line · 3 min, znode /election/c_0000000001, watches node-1, session on server 2",
  );
});

/** Returns the longest variant of each of the two status lines of a server. */
function serverLines(...serverArguments: Parameters<typeof server>) {
  const [firstVariants, secondVariants] = getServerStatusLines(server(...serverArguments), NOW);
  return { first: firstVariants[0], second: secondVariants[0] };
}

it("shows why a server is down", () => {
  expect(serverLines(1, { role: "down", reason: "connection refused", since: NOW - 42_000 }).first).toBe(
    "connection refused",
  );
  expect(serverLines(1, { role: "down", process: "killed", reason: "" }).first).toBe("process killed");
});

it("shows how far a server lags behind", () => {
  expect(serverLines(3, { zxid: "0x500001a2f", lag: 2 }).second).toBe("zxid 0x500001a2f · 2 behind");
});

it("splits a znode's name into its prefix, leading zeros and sequence number", () => {
  expect(splitZnodeName("/election/c_0000000010")).toEqual({ prefix: "c_", zeros: "00000000", digits: "10" });
  expect(splitZnodeName("/workers/a")).toEqual({ prefix: "a", zeros: "", digits: "" });
});

const FONT_SIZE = 15;

it("truncates text to a width", () => {
  const maxWidth = 80;
  for (const text of ["n".repeat(5_000), "工作者节点一二三四五六七", "iiiiiiiiiiiiiii"])
    expect(textWidth(truncateToWidth(text, maxWidth, FONT_SIZE), FONT_SIZE)).toBeLessThanOrEqual(maxWidth);
  expect(truncateToWidth("short", maxWidth, FONT_SIZE)).toBe("short");
});

it("truncates similar names to a width and keeps them distinct", () => {
  const maxWidth = 66;
  const sessions = ["0x1000192114d0003", "0x1000192114d0004", "0x300019211c50003"];
  const short = sessions.map((id) => truncateNameToWidth(id, sessions, maxWidth, FONT_SIZE, { bold: true }));
  expect(new Set(short).size).toBe(3);
  for (const text of [...short, truncateNameToWidth("n".repeat(5_000), [], maxWidth, FONT_SIZE, { bold: true })])
    expect(textWidth(text, FONT_SIZE, { bold: true })).toBeLessThanOrEqual(maxWidth);
});
