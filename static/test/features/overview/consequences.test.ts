// Tests the sentences that describe a server or a node (a ZooKeeper client) and predict the effect of an action on it.
//
// `server(1)` is a running follower. `node(0)` is a running client named "node-1". The `actions` of either are those
// that are currently available. `forecastQuorum` predicts the effect of killing a server.
import { describe, expect, it } from "vitest";
import { ensemble, node, server, buildDiagram } from "../../../gallery/samples";
import { type Action, findAction } from "../../../src/features/overview/actions";
import {
  describeNodeKill,
  describeNodeAction,
  describeNodeStop,
} from "../../../src/features/overview/node_consequences";
import {
  formatNodeRole,
  type SentencePart,
  describeNode,
  getSelfReport,
  explainTimeout,
} from "../../../src/features/overview/node_description";
import {
  forecastQuorum,
  describeServerAction,
  getConfirmationParagraphs,
} from "../../../src/features/overview/server_consequences";
import type { Node } from "../../../src/live/protocol";

const action = (method: string) => findAction(method) as Action;
const NOW = 1_000_000;

const toText = (parts: readonly SentencePart[]) =>
  parts.map((part) => (typeof part === "string" ? part : part.name)).join("");

describe("servers", () => {
  const threeServers = ensemble([server(1), server(2, { role: "leading" }), server(3)]);

  it("forecasts the remaining fault tolerance", () => {
    expect(forecastQuorum(server(3), threeServers)).toEqual({
      remainingVoters: 2,
      lost: false,
      message: "Killing server 3 leaves 2 of 3 servers. There is still a quorum, and it can lose no more.",
    });
    expect(describeServerAction(action("server.kill"), server(3), threeServers)).toBe(
      "Leaves 2 of 3. There is still a quorum, and it can lose no more.",
    );
  });

  it("warns that the quorum would be lost", () => {
    const degraded = ensemble([
      server(1),
      server(2, { role: "leading" }),
      server(3, { role: "down", actions: ["start"] }),
    ]);
    const forecast = forecastQuorum(server(1), degraded);
    expect(forecast.lost).toBe(true);
    expect(forecast.message).toContain("would lose the quorum: 1 of 3 is left, and 2 are needed");
    expect(describeServerAction(action("server.kill"), server(1), degraded)).toBe("Leaves 1 of 3. The quorum is lost.");
  });

  it("warns that killing a standalone server stops the service", () => {
    const standalone = ensemble([server(1, { role: "standalone" })]);
    expect(forecastQuorum(server(1, { role: "standalone" }), standalone).message).toContain(
      "none of 1 are left, and 1 is needed",
    );
  });

  it("reports that five servers tolerate another failure", () => {
    const five = ensemble([1, 2, 3, 4, 5].map((n) => server(n, n === 1 ? { role: "leading" } : {})));
    expect(forecastQuorum(server(4), five).message).toBe(
      "Killing server 4 leaves 4 of 5 servers. There is still a quorum, and it can lose 1 more.",
    );
  });

  it("does not lose the quorum if an observer is killed", () => {
    expect(forecastQuorum(server(3, { voter: false, role: "observing" }), threeServers).lost).toBe(false);
  });

  it("does not lose a vote if the killed server was still looking for a leader", () => {
    const looking = server(1, { role: "looking" });
    const degraded = ensemble([looking, server(2, { role: "leading" }), server(3)]);
    // Only servers 2 and 3 are serving, both before and after the kill.
    expect(forecastQuorum(looking, degraded)).toMatchObject({ remainingVoters: 2, lost: false });
  });

  it("explains that killing the leader starts an election", () => {
    const leader = server(2, { role: "leading", connections: 2 });
    expect(getConfirmationParagraphs("server.kill", leader, threeServers)).toEqual([
      "Killing server 2 leaves 2 of 3 servers. There is still a quorum, and it can lose no more.",
      "It leads the ensemble. Clients have to wait until a new leader is elected. " +
        "All connections are interrupted, but sessions stay alive.",
    ]);
  });
});

describe("servers with weighted votes", () => {
  const weighted = ensemble(
    [server(1, { quorum_critical: true, weight: 3 }), server(2, { role: "leading" }), server(3)],
    {
      quorum: {
        size: 5,
        required: 3,
        up: 5,
        fault_tolerance: 0,
        has_quorum: true,
        message: "needs 3 of 5 votes, can lose none",
        unit: "votes",
      },
    },
  );
  const serverById = (id: string) => weighted.servers[id]!;

  it("uses the backend's quorum_critical flag instead of counting servers", () => {
    expect(forecastQuorum(serverById("1"), weighted)).toMatchObject({ remainingVoters: null, lost: true });
    expect(forecastQuorum(serverById("1"), weighted).message).toContain("would lose the quorum");
    expect(forecastQuorum(serverById("3"), weighted)).toMatchObject({ remainingVoters: null, lost: false });
    expect(describeServerAction(action("server.kill"), serverById("3"), weighted)).toBe("There is still a quorum.");
    expect(describeServerAction(action("server.kill"), serverById("1"), weighted)).toBe("The quorum is lost.");
  });

  it("reports a lost or uncertain quorum", () => {
    const lost = {
      ...weighted,
      quorum: { ...weighted.quorum, has_quorum: false, message: "needs 3 of 5 votes, has 2" },
    };
    expect(forecastQuorum(serverById("2"), lost).message).toBe(
      "There is no quorum now: the ensemble needs 3 of 5 votes, has 2.",
    );
    const uncertain = { ...weighted, quorum: { ...lost.quorum, uncertain: true } };
    expect(forecastQuorum(serverById("2"), uncertain).message).toMatch(/^It is not known whether there is a quorum: /);
  });
});

describe("nodes", () => {
  const nodes = [
    node(0, { position: 1, leads: true }),
    node(1, { position: 2, watches: ["node-1"] }),
    node(2, { position: 3, watches: ["node-2"] }),
  ];
  // A session expires between `expiry_low` and `expiry_high` ms after its process is killed. 0 means unknown.
  const diagram = buildDiagram(nodes, { leader: "node-1", next: "node-2", expiry_low: 2700, expiry_high: 6000 });
  const [first, second, third] = nodes as [Node, Node, Node];

  it("states when a killed node's znodes are deleted", () => {
    expect(describeNodeAction(action("node.kill"), second, diagram)).toBe(
      "Its znodes are deleted when its session expires, after 2.7–6 s.",
    );
    expect(describeNodeAction(action("node.kill"), second, { ...diagram, expiry_high: 0 })).toBe(
      "Its znodes are deleted when its session expires.",
    );
  });

  it("names the successor", () => {
    expect(describeNodeKill(first, diagram)).toContain(
      "stays alive for 2.7–6 s. Then its znodes are deleted. It is the leader. node-2 is next in line and " +
        "will take over.",
    );
    expect(describeNodeStop(third, diagram)).toContain("It is 3rd in line. The leader does not change.");
  });

  it("explains why an action is unavailable", () => {
    expect(describeNodeAction(action("node.resume"), second, diagram)).toBe("Only for a paused node.");
    expect(describeNodeAction(action("node.pause"), { ...second, state: "paused", actions: ["resume"] }, diagram)).toBe(
      "It is already paused.",
    );
    expect(describeNodeAction(action("node.kill"), { ...second, state: "dead", actions: [] }, diagram)).toBe(
      "Its process has exited.",
    );
  });

  it("explains when an exited node can be restarted", () => {
    // A node is "dead" once its session has ended. Until then, an exited node is "unresponsive".
    const dead: Node = { ...second, state: "dead", ended_at: NOW, actions: ["start", "dismiss"] };
    delete dead.pid;
    expect(describeNodeAction(action("node.start"), dead, diagram)).toBe(
      "Restarts it with the same name and a new session.",
    );
    expect(describeNodeAction(action("node.start"), { ...dead, state: "unresponsive", actions: [] }, diagram)).toBe(
      "Available after its session has expired.",
    );
    expect(describeNodeAction(action("node.start"), second, diagram)).toBe("It is still running.");
  });

  it("describes a node's position in the election", () => {
    expect(formatNodeRole(first)).toBe("leader");
    expect(formatNodeRole(third)).toBe("3rd in line");
    expect(toText(describeNode(first, diagram, NOW))).toBe(
      "It leads, because its number is the lowest. If it fails, node-2 leads.",
    );
    expect(toText(describeNode(second, diagram, NOW))).toBe(
      "It watches node-1, the leader. If node-1 fails, node-2 leads.",
    );
    expect(toText(describeNode(third, diagram, NOW))).toBe(
      "It watches node-2. If node-2 fails, node-3 moves up to 2nd. If node-1 then fails, node-3 leads.",
    );
  });

  it("describes the watched nodes, a skipped predecessor and unknown watches", () => {
    // With `lab: false`, the node is an external client, whose watches are not always known.
    const describeWatching = (watches: string[]) =>
      toText(describeNode({ ...third, lab: false, watches }, diagram, NOW));
    expect(describeWatching(["node-1"])).toMatch(
      /^It watches node-1, the leader; not its predecessor, node-2\. If node-2 fails,/,
    );
    expect(describeWatching(["node-1", "node-2"])).toMatch(/^It watches node-1, the leader and node-2\. /);
    expect(describeWatching([])).toMatch(
      /^It is not known which nodes it watches\. If node-2 fails, node-3 moves up to 2nd\./,
    );
  });

  it("omits positions if the group has no order", () => {
    const { position: _leaderPosition, ...unorderedLeader } = first;
    const { position: _memberPosition, watches: _memberWatches, ...unorderedMember } = third;
    const unordered = buildDiagram([unorderedLeader, unorderedMember], { leader: "node-1" });
    expect(toText(describeNode(unorderedLeader, unordered, NOW))).toBe("It leads.");
    expect(describeNodeKill(unorderedLeader, unordered)).toContain("It is the leader.");
    const member = unordered.nodes["node-3"]!;
    expect(formatNodeRole(member)).toBe("member");
    expect(toText(describeNode(member, unordered, NOW))).toBe("It watches no other node.");
  });

  it("describes a paused leader", () => {
    expect(toText(describeNode({ ...first, state: "paused" }, diagram, NOW))).toBe(
      "node-1 is paused. It cannot send or receive anything. According to the tree it still leads. When its " +
        "znode is deleted, node-2 leads.",
    );
  });

  it("describes a paused predecessor", () => {
    const paused = buildDiagram([first, { ...second, state: "paused" }, third], { leader: "node-1" });
    expect(toText(describeNode(third, paused, NOW))).toContain(
      "It watches node-2, which is paused. If node-2 expires, node-3 moves up to 2nd.",
    );
  });

  it("marks an estimated session expiry", () => {
    const unresponsive: Node = {
      ...second,
      state: "unresponsive",
      ended_at: NOW - 2000,
      expires_at: NOW + 1900,
      expiry: "estimated",
    };
    expect(toText(describeNode(unresponsive, diagram, NOW))).toContain(
      "node-2 has exited, but its session is still alive. Its session expires in about 1.9 s.",
    );
  });

  it("distinguishes a paused process without a session from an exited one", () => {
    // The node is "dead" because its session has ended, but it has no `ended_at` because its process still exists.
    const pausedNode: Node = { ...second, state: "dead", cause: "paused too long", actions: ["resume", "kill"] };
    expect(formatNodeRole(pausedNode)).toBe("no session");
    expect(toText(describeNode(pausedNode, diagram, NOW))).toContain("is paused. Its session has expired");
    expect(describeNodeAction(action("node.stop"), pausedNode, diagram)).toBe("A paused process cannot be stopped.");
    expect(describeNodeAction(action("node.kill"), pausedNode, diagram)).toBe(
      "Kills the paused process. Its znodes are already deleted.",
    );
  });

  it("describes how a node exited", () => {
    const dead: Node = { ...second, state: "dead", cause: "kill -9", ended_at: NOW, detection_ms: 4200 };
    expect(toText(describeNode(dead, diagram, NOW))).toMatch(
      /^node-2 exited at \d\d:\d\d:\d\d \(kill -9\)\. ZooKeeper deleted its znodes 4\.2 s later\.$/,
    );
  });

  it("reports conflicts between a node's report and the tree", () => {
    // A node with `elected_at` reports that it leads. Otherwise it reports the leader in `acknowledges`.
    expect(getSelfReport({ ...first, elected_at: NOW }, diagram)).toMatchObject({ conflict: "" });
    expect(getSelfReport({ ...second, elected_at: NOW }, diagram)?.conflict).toBe("The tree shows that node-1 leads.");
    expect(getSelfReport({ ...third, acknowledges: "node-2" }, diagram)).toEqual({
      report: "“node-2 leads”",
      conflict: "The tree shows that node-1 leads.",
    });
    expect(getSelfReport({ ...third, acknowledges: "node-1" }, diagram)?.conflict).toBe("");
  });

  it("explains why the negotiated timeout differs from the requested one", () => {
    const tickTime = 2000;
    expect(explainTimeout({ ...first, timeout: 4000, requested_timeout: 3000 }, tickTime)).toBe(
      "the server’s minimum is 2 × tickTime",
    );
    expect(explainTimeout({ ...first, timeout: 4000, requested_timeout: 4000 }, tickTime)).toBe("");
  });
});
