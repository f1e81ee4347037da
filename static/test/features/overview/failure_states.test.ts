// A node is a ZooKeeper client. `node(0)` is named "node-1". Its state is "dead" once its session has ended, even if
// its process is still running. `elected_at` is set while the node believes that it leads.
// Each status line has several `variants` for different widths, longest first.
import { html, render } from "lit";
import { describe, expect, it } from "vitest";
import { chain, ensemble, NOW, node, sample, server, buildDiagram } from "../../../gallery/samples";
import { layoutWatchArcs } from "../../../src/features/overview/watch_arcs";
import { anchorSteps } from "../../../src/features/overview/step_anchors";
import { layoutNodeText } from "../../../src/features/overview/node_text";
import {
  findObstacles,
  layoutStepMarkers,
  getCandidates,
  type DiagramScene,
} from "../../../src/features/overview/step_marker_layout";
import { placeMarkers } from "../../../src/features/overview/marker_placement";
import { getSlotCenter } from "../../../src/features/overview/slot_grid";
import { layoutDiagram } from "../../../src/features/overview/diagram_layout";
import { getNodeStatusLines } from "../../../src/features/overview/node_status";
import { getServerStatusLines } from "../../../src/features/overview/server_status";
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
} from "../../../src/features/overview/node_description";
import { forecastQuorum, describeServerAction } from "../../../src/features/overview/server_consequences";
import { renderExpireAction } from "../../../src/features/sessions";
import type { Mark } from "../../../src/live/protocol";

const toText = (parts: readonly SentencePart[]) =>
  parts.map((part) => (typeof part === "string" ? part : part.name)).join("");
const action = (method: string) => findAction(method) as Action;

describe("a partitioned leader whose session has expired", () => {
  const partitioned = node(0, {
    state: "dead",
    cause: "partitioned too long",
    link: "partitioned",
    connection: "suspended",
    elected_at: NOW - 60_000,
    actions: ["stop", "kill", "pause"],
  });
  // `chain` lines up the other two nodes in the election.
  const diagram = buildDiagram([partitioned, ...chain([node(1), node(2)])], { leader: "node-2" });
  it("is described as running without a session", () => {
    expect(getNodeStatusLines(partitioned, diagram, NOW).map((line) => line.variants[0])).toEqual([
      "running, partitioned",
      "claims to lead",
    ]);
    expect(formatNodeRole(partitioned)).toBe("no session");
    expect(toText(describeNode(partitioned, diagram, NOW))).toBe(
      "node-1 has lost its session and its znodes. The process is still running, partitioned. It may still " +
        "believe that it leads.",
    );
    expect(getSelfReport(partitioned, diagram)).toEqual({
      report: expect.stringContaining("“I am the leader”"),
      conflict: "The tree shows that node-2 leads.",
    });
    expect(describeNodeAction(action("node.pause"), partitioned, diagram)).toBe(
      "Pauses the process. Its session has already expired.",
    );
  });
  it("is distinguished from a killed node", () => {
    const killed = node(0, { state: "dead", cause: "kill -9", ended_at: NOW, actions: ["dismiss"] });
    expect(formatNodeRole(killed)).toBe("down");
  });
});

describe("without a quorum", () => {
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
    expect(getNodeStatusLines(unresponsive, diagramWithoutQuorum, NOW).map((line) => line.variants[0])).toEqual([
      "kill -9",
      "no quorum: cannot expire",
    ]);
    expect(toText(describeNode(unresponsive, diagramWithoutQuorum, NOW))).toContain(
      "Its session cannot expire while there is no quorum.",
    );
    expect(
      describeNodeAction(
        action("node.resume"),
        { ...unresponsive, state: "paused", actions: ["resume"] },
        diagramWithoutQuorum,
      ),
    ).toBe("Resumes the process. Its session is still alive.");
  });
  it("disables the Expire button", () => {
    const root = document.createElement("div");
    const view = { ...sample("failover"), permissions: new Set(["session.expire"]), diagram: diagramWithoutQuorum };
    render(html`${renderExpireAction(view, diagramWithoutQuorum.nodes["node-1"]!)}`, root);
    expect(root.textContent).toContain("Sessions cannot expire while there is no quorum.");
    expect(root.querySelector("button")!.disabled).toBe(true);
  });
  it("explains that Stop and Kill cannot end the session", () => {
    const healthy = node(1, { position: 2 });
    expect(describeNodeAction(action("node.stop"), healthy, diagramWithoutQuorum)).toBe(
      "Stops the process. Its session and its znodes stay until there is a quorum.",
    );
    expect(describeNodeAction(action("node.kill"), healthy, diagramWithoutQuorum)).toBe(
      "Its session and its znodes stay until there is a quorum.",
    );
    expect(describeNodeStop(healthy, diagramWithoutQuorum)).toContain("Its znodes stay until there is a quorum again");
    expect(describeNodeKill(healthy, diagramWithoutQuorum)).toContain("Its znodes stay until there is a quorum again");
  });
});

describe("while a server is looking for a leader", () => {
  const looking = server(3, { role: "looking", actions: ["stop", "kill", "pause"] });
  const threeServers = ensemble([
    server(1, { actions: ["stop", "kill", "pause"] }),
    server(2, { role: "leading" }),
    looking,
  ]);
  it("counts serving voters, not responding ones", () => {
    // All three servers respond, but only servers 1 and 2 serve clients.
    expect(threeServers.quorum.up).toBe(3);
    // Killing the looking server still leaves those two.
    expect(describeServerAction(action("server.kill"), looking, threeServers)).toBe(
      "Leaves 2 of 3. There is still a quorum, and it can lose no more.",
    );
    const afterKillingServer1 = forecastQuorum(threeServers.servers["1"]!, threeServers, "server.kill");
    expect(afterKillingServer1).toMatchObject({ remainingVoters: 1, lost: true });
  });
  it("counts responding voters if there is no quorum", () => {
    const noQuorum = ensemble([looking, server(1, { role: "looking" }), server(2, { role: "down" })]);
    expect(forecastQuorum(looking, noQuorum, "server.kill").message).toBe(
      "There is no quorum now. Killing server 3 would leave 1 of 3 servers, and 2 are needed.",
    );
  });
});

it("shows how long a server has been partitioned, not how long it has had its role", () => {
  const partitioned = server(1, { link: "partial partition", since: NOW - 480_000, link_since: NOW - 9_000 });
  const [, durationLine] = getServerStatusLines(partitioned, NOW);
  expect(durationLine).toEqual(["for 9 s"]);
});

// A step marker is a numbered circle in the diagram that corresponds to a step in the summary sentence. Its anchor is
// the node's "disc", the line to its server ("session"), or its first or second status line ("status", "detail").
describe("step markers", () => {
  // Step number 2, which concerns the session of node-1.
  const step: Mark = { n: 2, at: NOW - 10_000, on: "session", ref: "node-1", label: "session expired" };
  const MARKER_RADIUS = 8;
  /** Returns the anchor of `step` if node-1 has these fields. */
  const anchorFor = (overrides: Parameters<typeof node>[1]) => {
    const summaryEntry = { id: "c", at: NOW, parts: [], marks: [step] };
    const diagram = buildDiagram([node(0, overrides)]);
    const timeline = null;
    const serverIds: string[] = [];
    return anchorSteps(summaryEntry, diagram, timeline, serverIds)[0]!.anchor;
  };
  type Point = { x: number; y: number };
  const getDistance = (a: Point, b: Point): number => Math.hypot(a.x - b.x, a.y - b.y);

  it("are placed on the session line if the node still has the session that it had at that step", () => {
    expect(anchorFor({ joined_at: step.at - 50_000 })).toBe("session");
  });

  it("are placed on the disc if the node has rejoined with a new session since that step", () => {
    expect(anchorFor({ joined_at: step.at + 5_000 })).toBe("disc");
  });

  it("are placed on the second status line of a dead node, which has no session line", () => {
    expect(anchorFor({ state: "dead", joined_at: step.at - 50_000 })).toBe("detail");
  });

  // node-2, node-4, node-6 and node-8 are dead, so that they have two status lines.
  const eightNodes = Array.from({ length: 8 }, (_, slot) =>
    node(
      slot,
      slot % 2 ? { state: "dead", cause: "kill -9", ended_at: NOW, detection_ms: 4_200, actions: ["dismiss"] } : {},
    ),
  );
  /** Lays out a diagram in which each node watches its predecessor. The bounds add a margin around it. */
  const buildScene = (nodes: typeof eightNodes): DiagramScene => {
    const diagram = buildDiagram(chain(nodes));
    const layout = layoutDiagram(diagram, sample("failover").ensemble, { width: 812, height: 460 });
    const texts = new Map(
      Object.values(diagram.nodes).map((member) => [member.id, layoutNodeText(member, diagram, layout.slots, NOW)]),
    );
    return {
      diagram,
      slots: layout.slots,
      texts,
      serverBoxes: layout.serverBoxes,
      now: NOW,
      watchArcs: layoutWatchArcs(diagram, layout.slots, "", NOW),
      sessionLines: [],
      bounds: { left: -10, right: 822, top: -8, bottom: layout.height },
    };
  };

  it("are placed one line lower for the detail anchor than for the status anchor", () => {
    const diagramScene = buildScene(eightNodes);
    const candidateY = (anchor: "status" | "detail") =>
      getCandidates({ step, anchor, targetId: "node-2" }, diagramScene, MARKER_RADIUS)[0]!.y;
    const minLineSpacing = 10;
    expect(candidateY("detail")).toBeGreaterThan(candidateY("status") + minLineSpacing);
  });

  it("avoid the rings of neighboring nodes if possible", () => {
    const diagramScene = buildScene(eightNodes);
    const { rings } = findObstacles(diagramScene);
    for (const targetId of ["node-1", "node-3", "node-5"]) {
      const marker = layoutStepMarkers([{ step, anchor: "disc", targetId }], diagramScene)[0]!;
      const touchedRings = rings
        .filter((ring) => ring.nodeId !== targetId)
        .filter((ring) => getDistance(ring.center, marker.center) < ring.radius + marker.radius);
      expect(touchedRings).toEqual([]);
    }
  });

  // A request to place a marker for the node "a". Each test adds `candidates`, the possible centers, best first.
  const request = { step, radius: MARKER_RADIUS, lineId: "", nodeId: "a" };

  it("are placed on another node's ring if there is no other position", () => {
    const insideOtherRing = { x: 0, y: 0 };
    const obstacles = {
      ...findObstacles(buildScene(eightNodes)),
      boxes: [],
      circles: [],
      lines: [],
      rings: [{ nodeId: "b", center: { x: 4, y: 0 }, radius: 9 }],
    };
    expect(placeMarkers([{ ...request, candidates: [insideOtherRing] }], obstacles)).toHaveLength(1);
  });

  it("stay within their node's grid cell unless there is no other position", () => {
    const obstacles = { boxes: [], circles: [], lines: [], bounds: { left: -100, right: 400, top: -50, bottom: 50 } };
    const slotRange = { left: 0, right: 100 };
    const outsideCell = { x: -30, y: 0 };
    const insideCell = { x: 20, y: 0 };
    const getChosenX = (candidates: Point[]) =>
      placeMarkers([{ ...request, candidates, slotRange }], obstacles)[0]!.center.x;
    expect(getChosenX([outsideCell, insideCell])).toBe(insideCell.x);
    expect(getChosenX([outsideCell])).toBe(outsideCell.x);
  });

  it("cover no arrowhead", () => {
    // The arrow for node-2's watch points at node-1, which also gets the marker.
    const diagramScene = buildScene([node(0), node(1)]);
    // The arrowhead is an SVG path that starts at its tip: "Mx y…".
    const [, tipX, tipY] = /^M([\d.]+) ([\d.]+)/.exec(diagramScene.watchArcs[0]!.head)!;
    const tip = { x: Number(tipX), y: Number(tipY) };
    const marker = layoutStepMarkers([{ step, anchor: "disc", targetId: "node-1" }], diagramScene)[0]!;
    const clearance = 4;
    expect(getDistance(tip, marker.center)).toBeGreaterThan(marker.radius + clearance);
    expect(getSlotCenter(diagramScene.slots, 0).x).toBeGreaterThan(0);
  });
});
