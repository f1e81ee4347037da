// Tests the sentences that predict the effect of an action on a node, which is a ZooKeeper client process.
// A node's `actions` are those that are currently available.
import { expect, it } from "vitest";
import { buildDiagram, node } from "../../../gallery/samples";
import { type Action, findAction } from "../../../src/features/overview/actions";
import {
  describeNodeAction,
  describeNodeKill,
  describeNodeStop,
} from "../../../src/features/overview/node_consequences";
import type { Node } from "../../../src/live/protocol";

const action = (method: string) => findAction(method) as Action;
const NOW = 1_000_000;

// A leader election among three running nodes. `node` takes a zero-based index, so `node(0)` is named "node-1".
const node1 = node(0, { position: 1, leads: true });
const node2 = node(1, { position: 2, watches: ["node-1"] });
const node3 = node(2, { position: 3, watches: ["node-2"] });
// A session expires between `expiry_low` and `expiry_high` ms after its process is killed. 0 means unknown.
const diagram = buildDiagram([node1, node2, node3], {
  leader: "node-1",
  next: "node-2",
  expiry_low: 2700,
  expiry_high: 6000,
});

it("states when a killed node's znodes are deleted", () => {
  expect(describeNodeAction(action("node.kill"), node2, diagram)).toBe(
    "Its znodes are deleted when its session expires, after 2.7–6 s.",
  );
  expect(describeNodeAction(action("node.kill"), node2, { ...diagram, expiry_high: 0 })).toBe(
    "Its znodes are deleted when its session expires.",
  );
});

it("names the successor", () => {
  expect(describeNodeKill(node1, diagram)).toContain(
    "stays alive for 2.7–6 s. Then its znodes are deleted. It is the leader. node-2 is next in line and " +
      "will take over.",
  );
  expect(describeNodeStop(node3, diagram)).toContain("It is 3rd in line. The leader does not change.");
});

it("explains why an action is unavailable", () => {
  expect(describeNodeAction(action("node.resume"), node2, diagram)).toBe("Only for a paused node.");
  expect(describeNodeAction(action("node.pause"), { ...node2, state: "paused", actions: ["resume"] }, diagram)).toBe(
    "It is already paused.",
  );
  expect(describeNodeAction(action("node.kill"), { ...node2, state: "dead", actions: [] }, diagram)).toBe(
    "Its process has exited.",
  );
});

it("explains when an exited node can be restarted", () => {
  // A node is "dead" once its session has ended. Until then, an exited node is "unresponsive".
  const dead: Node = { ...node2, state: "dead", ended_at: NOW, actions: ["start", "dismiss"] };
  delete dead.pid;
  expect(describeNodeAction(action("node.start"), dead, diagram)).toBe(
    "Restarts it with the same name and a new session.",
  );
  expect(describeNodeAction(action("node.start"), { ...dead, state: "unresponsive", actions: [] }, diagram)).toBe(
    "Available after its session has expired.",
  );
  expect(describeNodeAction(action("node.start"), node2, diagram)).toBe("It is still running.");
});

it("can kill but not stop a paused process whose session has expired", () => {
  // The node is "dead" because its session has ended, but it has no `ended_at` because its process still exists.
  const pausedNode: Node = { ...node2, state: "dead", cause: "paused too long", actions: ["resume", "kill"] };
  expect(describeNodeAction(action("node.stop"), pausedNode, diagram)).toBe("A paused process cannot be stopped.");
  expect(describeNodeAction(action("node.kill"), pausedNode, diagram)).toBe(
    "Kills the paused process. Its znodes are already deleted.",
  );
});

it("mentions that the node leads even if the group has no order", () => {
  const { position: _leaderPosition, ...unorderedLeader } = node1;
  const { position: _memberPosition, watches: _memberWatches, ...unorderedMember } = node3;
  const unordered = buildDiagram([unorderedLeader, unorderedMember], { leader: "node-1" });
  expect(describeNodeKill(unorderedLeader, unordered)).toContain("It is the leader.");
});

it("does not predict the deletion of znodes when stopping a node whose session has expired", () => {
  expect(describeNodeStop({ ...node2, state: "dead" }, diagram)).toBe(
    "Its session has expired and its znodes are deleted. This stops the process.",
  );
});
