// Tests the caption that explains a group, such as an election or a service registry, and the watches between its nodes
// (client processes).
import { expect, it } from "vitest";
import { buildDiagram, chain, node, NOW } from "../../../gallery/samples";
import { describeWatches } from "../../../src/features/overview/describe_watches";
import { describeGroup } from "../../../src/features/overview/group_captions";
import { layoutSlots } from "../../../src/features/overview/slot_grid";
import { layoutWatchArcs } from "../../../src/features/overview/watch_arcs";
import type { Group, Node } from "../../../src/live/protocol";

const ELECTION: Group = {
  path: "/election",
  kind: "election",
  layout: "course", // The demo lab's naming scheme for znodes.
  line: true, // The members are ranked by sequence number.
  members: [],
  leader: "",
};

function buildNode(id: `node-${number}`, overrides: Parameters<typeof node>[1] = {}): Node {
  const slot = Number(id.replace("node-", "")) - 1;
  return node(slot, overrides);
}

/** Returns the candidates of an election. The first one leads, and each of the others watches its predecessor. */
function buildChain(...ids: `node-${number}`[]): Node[] {
  return chain(ids.map((id) => buildNode(id)));
}

/** Replaces the watches of the nodes with the given IDs. */
function withWatches(nodes: Node[], watchesById: Record<string, string[]>): Node[] {
  return nodes.map((member) => {
    const watches = watchesById[member.id];
    return watches ? { ...member, watches } : member;
  });
}

it("recognizes a chain of watches", () => {
  const nodes = buildChain("node-1", "node-2", "node-3");
  expect(describeWatches(buildDiagram(nodes))).toBe("each node watches its predecessor");
});

it("recognizes a herd", () => {
  const herd = withWatches(buildChain("node-1", "node-2", "node-3"), { "node-2": ["node-1"], "node-3": ["node-1"] });
  expect(describeWatches(buildDiagram(herd))).toBe("all nodes watch the leader (herd effect)");
  expect(describeGroup(buildDiagram(herd), ELECTION)).toBe(
    "Lowest number leads; all nodes watch the leader (herd effect).",
  );
});

it("names no pattern if the watches are neither a chain nor a herd", () => {
  const nodes = withWatches(buildChain("node-1", "node-2", "node-3", "node-4"), {
    "node-3": ["node-2"],
    "node-4": ["node-1"],
  });
  expect(describeWatches(buildDiagram(nodes))).toBe("each arrow is a watch");
});

/**
 * Returns a chain of three clients outside the demo lab. For them, an empty list of watches means "unknown", except for
 * the leader (node-1), which needs no watch.
 */
function buildExternalChain(): Node[] {
  return buildChain("node-1", "node-2", "node-3").map((member) => ({ ...member, lab: false }));
}

it("says when all watches are unknown, and draws no arrows", () => {
  const nodes = buildExternalChain().map((member) => ({ ...member, watches: [] }));
  // `certain: false` means that the znodes could belong to either recipe.
  expect(describeGroup(buildDiagram(nodes), { ...ELECTION, certain: false })).toBe(
    "A lock or an election. The lowest number wins; watches unknown.",
  );
  const widthPx = 912;
  const slots = layoutSlots(widthPx, nodes.length);
  const selectedId = "";
  expect(layoutWatchArcs(buildDiagram(nodes), slots, selectedId, NOW)).toEqual([]);
});

it("says when some watches are unknown", () => {
  const nodes = withWatches(buildExternalChain(), { "node-2": [] });
  expect(describeWatches(buildDiagram(nodes))).toBe("each arrow is a watch; other watches are unknown");
});

it("gives the age of an old list of watches", () => {
  expect(describeWatches(buildDiagram(buildExternalChain(), { watches_listed_at: NOW - 40_000 }), NOW)).toBe(
    "each node watches its predecessor, as of 40 s ago",
  );
});

it("reports no leader if a persistent znode has the lowest number", () => {
  const persistentZnode = "/election/c_0000000003";
  const waiting = buildDiagram([buildNode("node-2", { position: 2 })], { leader: "", blocked_by: persistentZnode });
  // Captions abbreviate the leading zeros of a sequence number.
  expect(describeGroup(waiting, ELECTION)).toBe("No leader: no session owns c_…3, the lowest number.");
});

it("describes the member that last left a registry, but only for a while", () => {
  const registry: Group = { ...ELECTION, path: "/service_registry", kind: "registry" };
  const exited = buildNode("node-4", {
    state: "dead",
    since: NOW - 3_000, // When it left.
    znode: "/service_registry/n_0000000002",
    detection_ms: 4_300, // From the exit of the process until ZooKeeper deleted its znode.
    actions: ["dismiss"],
  });
  const remaining = buildNode("node-1", { znode: "/service_registry/n_0000000004" });
  const diagram = buildDiagram([exited, remaining], { group: registry.path, leader: "" });
  expect(describeGroup(diagram, registry, { now: NOW })).toBe("node-4 left: its address n_…2 was deleted 4.3 s later.");
  // A departure is mentioned for one minute.
  expect(describeGroup(diagram, registry, { now: NOW + 120_000 })).toBe(
    "Members of /service_registry. This group has no leader.",
  );
});
