// Tests how the overview describes a node, which is a ZooKeeper client, during a failure. `node(0)` is named "node-1".
import { html, render } from "lit";
import { describe, expect, it } from "vitest";
import { chain, NOW, node, sample, buildDiagram } from "../../../gallery/samples";
import { getNodeStatusLines } from "../../../src/features/overview/node_status";
import { type Action, findAction } from "../../../src/features/overview/actions";
import {
  describeNodeKill,
  describeNodeAction,
  describeNodeStop,
} from "../../../src/features/overview/node_consequences";
import { formatNodeRole, describeNode } from "../../../src/features/overview/node_description";
import type { SentencePart } from "../../../src/features/overview/sentence_part";
import { getSelfReport } from "../../../src/features/overview/self_report";
import { renderExpireAction } from "../../../src/features/sessions";
import type { Diagram, Node } from "../../../src/live/protocol";

const toText = (parts: readonly SentencePart[]) =>
  parts.map((part) => (typeof part === "string" ? part : part.name)).join("");
const action = (method: string) => findAction(method) as Action;
/** Returns the status lines below a node in the diagram. Each has `variants` for different widths, longest first. */
const getStatusTexts = (member: Node, diagram: Diagram) =>
  getNodeStatusLines(member, diagram, NOW).map((line) => line.variants[0]);

describe("a partitioned leader whose session has expired", () => {
  const partitioned = node(0, {
    id: "node-1",
    // The state is "dead" once the session has ended, even if the process is still running.
    state: "dead",
    cause: "partitioned too long",
    link: "partitioned",
    connection: "suspended",
    // The node was elected a minute ago, and has not learned of its replacement.
    elected_at: NOW - 60_000,
    actions: ["stop", "kill", "pause"],
  });
  // The other two nodes remain in the election (`chain` makes each watch its predecessor), and node-2 now leads.
  const diagram = buildDiagram([partitioned, ...chain([node(1), node(2)])], { leader: "node-2" });

  it("has status lines that show the partition and its claim to lead", () => {
    expect(getStatusTexts(partitioned, diagram)).toEqual(["running, partitioned", "claims to lead"]);
  });

  it("is described as running without a session", () => {
    expect(toText(describeNode(partitioned, diagram, NOW))).toBe(
      "node-1 has lost its session and its znodes. The process is still running, partitioned. It may still " +
        "believe that it leads.",
    );
  });

  it("reports that it leads, which conflicts with the znode tree", () => {
    expect(getSelfReport(partitioned, diagram)).toEqual({
      report: expect.stringContaining("“I am the leader”"),
      conflict: "The tree shows that node-2 leads.",
    });
  });

  it("explains that Pause can no longer affect the session", () => {
    expect(describeNodeAction(action("node.pause"), partitioned, diagram)).toBe(
      "Pauses the process. Its session has already expired.",
    );
  });

  it("is distinguished from a killed node", () => {
    const killed = node(0, { state: "dead", cause: "kill -9", ended_at: NOW, actions: ["dismiss"] });
    expect(formatNodeRole(partitioned)).toBe("no session");
    expect(formatNodeRole(killed)).toBe("down");
  });
});

describe("without a quorum", () => {
  // This node was killed 9 s ago, but its session still exists. The diagram would normally count down to the expiry.
  const unresponsive = node(1, {
    state: "unresponsive",
    ended_at: NOW - 9_000,
    cause: "kill -9",
    position: 2,
    watches: ["node-1"],
  });
  // `leaderless` means that the ZooKeeper ensemble has no leader. It does not refer to the nodes' election.
  const diagramWithoutQuorum = buildDiagram([node(0, { position: 1, leads: true }), unresponsive], {
    leaderless: true,
  });

  it("shows no session countdown", () => {
    expect(getStatusTexts(unresponsive, diagramWithoutQuorum)).toEqual(["kill -9", "no quorum: cannot expire"]);
    expect(toText(describeNode(unresponsive, diagramWithoutQuorum, NOW))).toContain(
      "Its session cannot expire while there is no quorum.",
    );
  });

  it("explains that a paused node still has its session, even after the session timeout", () => {
    // With a quorum, the session would have expired 4 s into this pause of 9 s.
    const paused = node(1, { state: "paused", since: NOW - 9_000, timeout: 4_000, actions: ["resume"] });
    expect(describeNodeAction(action("node.resume"), paused, diagramWithoutQuorum)).toBe(
      "Resumes the process. Its session is still alive.",
    );
  });

  it("disables the Expire button", () => {
    const root = document.createElement("div");
    const view = { ...sample("failover"), permissions: new Set(["session.expire"]), diagram: diagramWithoutQuorum };
    render(html`${renderExpireAction(view, diagramWithoutQuorum.nodes["node-1"]!)}`, root);
    expect(root.textContent).toContain("Sessions cannot expire while there is no quorum.");
    expect(root.querySelector("button")!.disabled).toBe(true);
  });

  it("explains next to the Stop and Kill buttons that they cannot end the session", () => {
    const healthy = node(1, { position: 2 });
    expect(describeNodeAction(action("node.stop"), healthy, diagramWithoutQuorum)).toBe(
      "Stops the process. Its session and its znodes stay until there is a quorum.",
    );
    expect(describeNodeAction(action("node.kill"), healthy, diagramWithoutQuorum)).toBe(
      "Its session and its znodes stay until there is a quorum.",
    );
  });

  it("repeats that in the dialogs that confirm Stop and Kill", () => {
    const healthy = node(1, { position: 2 });
    expect(describeNodeStop(healthy, diagramWithoutQuorum)).toContain("Its znodes stay until there is a quorum again");
    expect(describeNodeKill(healthy, diagramWithoutQuorum)).toContain("Its znodes stay until there is a quorum again");
  });
});
