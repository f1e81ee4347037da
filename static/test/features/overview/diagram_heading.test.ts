// Tests how the overview describes the displayed group: in the diagram's heading, its markers and the cluster summary.
// A group, such as an election or a service registry, is a znode whose children represent nodes (client processes).
import { render } from "lit";
import { expect, it } from "vitest";
import { chain, node, NOW, sample, buildDiagram } from "../../../gallery/samples";
import { layoutWatchArcs } from "../../../src/features/overview/watch_arcs";
import { describeWatches, describeGroup } from "../../../src/features/overview/captions";
import { renderDiagramHeading } from "../../../src/features/overview/diagram_heading";
import { anchorSteps } from "../../../src/features/overview/step_anchors";
import { layoutSlots } from "../../../src/features/overview/slot_grid";
import { renderClusterSummary } from "../../../src/app/cluster_summary";
import type { SummaryEntry, Diagram, Failover, Group, Mark, Node } from "../../../src/live/protocol";
import type { ViewState } from "../../../src/live/view";

/** A height of 0 means that the height is not limited. */
const SIZE = { width: 912, height: 0 };
const ELECTION: Group = {
  path: "/election",
  kind: "election",
  layout: "course", // The demo lab's naming scheme for znodes. No test depends on it.
  line: true, // The members are ranked by sequence number.
  members: [],
  leader: "",
};
const REGISTRY: Group = { ...ELECTION, path: "/service_registry", kind: "registry" };

function buildNode(id: `node-${number}`, overrides: Parameters<typeof node>[1] = {}): Node {
  const slot = Number(id.replace("node-", "")) - 1;
  return node(slot, overrides);
}

/** Returns the candidates of an election. The first one leads, and each of the others watches its predecessor. */
function buildChain(...ids: `node-${number}`[]): Node[] {
  return chain(ids.map((id) => buildNode(id)));
}

/** Returns a diagram that displays the registry, while the summary of recent events follows the election. */
function buildRegistryDiagram(nodes: Node[], overrides: Partial<Diagram> = {}): Diagram {
  return buildDiagram(nodes, { group: REGISTRY.path, followed: ELECTION.path, leader: "", ...overrides });
}

function headingText(view: ViewState): string {
  const root = document.createElement("div");
  render(renderDiagramHeading(view, SIZE), root);
  root.querySelectorAll(".visually-hidden").forEach((element) => element.remove());
  return root.textContent!.replace(/\s+/g, " ").trim();
}

it("distinguishes a chain of watches from a herd", () => {
  const nodes = buildChain("node-1", "node-2", "node-3");
  expect(describeWatches(buildDiagram(nodes))).toBe("each node watches its predecessor");
  const herd = nodes.map((member) => (member.watches ? { ...member, watches: ["node-1"] } : member));
  expect(describeWatches(buildDiagram(herd))).toBe("all nodes watch the leader (herd effect)");
  expect(describeGroup(buildDiagram(herd), ELECTION)).toBe(
    "Lowest number leads; all nodes watch the leader (herd effect).",
  );
  // Only node-4 watches the leader instead of its predecessor, so the watches are neither a chain nor a herd.
  const mixed = buildChain("node-1", "node-2", "node-3", "node-4").map((member) =>
    member.id === "node-4" ? { ...member, watches: ["node-1"] } : member,
  );
  expect(describeWatches(buildDiagram(mixed))).toBe("each arrow is a watch");
});

it("says when watches are unknown or old, and does not draw unknown ones", () => {
  // The lab's nodes always report their watches. For an external client, an empty list means that they are unknown.
  const external = buildChain("node-1", "node-2", "node-3").map((member) => ({ ...member, lab: false }));
  const unreported = external.map((member) => ({ ...member, watches: [] }));
  // `certain: false` means that the znodes could belong to either recipe.
  expect(describeGroup(buildDiagram(unreported), { ...ELECTION, certain: false })).toBe(
    "A lock or an election. The lowest number wins; watches unknown.",
  );
  const slots = layoutSlots(SIZE.width, unreported.length);
  const selectedId = "";
  expect(layoutWatchArcs(buildDiagram(unreported), slots, selectedId, NOW)).toEqual([]);
  // Only the watches of node-2 are unknown.
  expect(describeWatches(buildDiagram([external[0]!, unreported[1]!, external[2]!]))).toBe(
    "each arrow is a watch; other watches are unknown",
  );
  expect(describeWatches(buildDiagram(external, { watches_listed_at: NOW - 40_000 }), NOW)).toBe(
    "each node watches its predecessor, as of 40 s ago",
  );
});

it("reports no leader if a persistent znode has the lowest number", () => {
  const persistentZnode = "/election/c_0000000003";
  const waiting = buildDiagram([buildNode("node-2", { position: 2 })], { leader: "", blocked_by: persistentZnode });
  expect(describeGroup(waiting, ELECTION)).toBe("No leader: no session owns c_…3, the lowest number.");
});

/** Returns a view of `ELECTION` and `REGISTRY`, five seconds after node-5 has replaced node-2 as the leader. */
const viewWithFailover = (details: Partial<Failover> = {}): ViewState => {
  const failover: Failover = { at: NOW - 5_000, before: "node-2", after: "node-5", ...details };
  const groups = [ELECTION, REGISTRY];
  const view = sample("failover", { width: 1600, height: 900 });
  return {
    ...view,
    diagram: { ...view.diagram!, failover },
    groups: { groups: Object.fromEntries(groups.map((group) => [group.path, group])) },
  };
};

it("shows the full caption and no timing if a failover has no detection time", () => {
  const text = headingText(viewWithFailover({ election_ms: 3 }));
  expect(text).toContain("Lowest number leads; each node watches its predecessor.");
  expect(text).not.toContain("to detect");
});

it("shortens the caption to show the cause and duration of a failover", () => {
  const text = headingText(viewWithFailover({ cause: "paused", detection_ms: 4_500, election_ms: 3 }));
  expect(text).toContain("Lowest number leads.");
  expect(text).toContain("leader paused 4.5 s to detect");
  expect(text).toContain("3 ms to elect");
});

it("calls the delay a release instead of a detection if a user expired the leader's session", () => {
  const expiredByUser = "ended";
  const text = headingText(viewWithFailover({ cause: expiredByUser, detection_ms: 20, election_ms: 3 }));
  expect(text).toContain("session expired 20 ms to release");
});

it("notes that the diagram is current while an earlier event is selected in the summary", () => {
  const view = sample("failover");
  const earlier: SummaryEntry = { id: "c0", at: NOW - 60_000, parts: [], marks: [] };
  const viewingEarlier = {
    ...view,
    eventChainId: earlier.id,
    summary: { entries: { ...view.summary!.entries, c0: earlier }, order: ["c0", ...view.summary!.order] },
  };
  expect(headingText(viewingEarlier)).toMatch(/The diagram shows the current state, not \d\d:\d\d:\d\d\./);
  const viewingLatest = { ...viewingEarlier, eventChainId: null };
  expect(headingText(viewingLatest)).not.toContain("The diagram shows the current state");
});

it("describes the member that last left a registry, but only for a while", () => {
  const exited = buildNode("node-4", {
    state: "dead",
    since: NOW - 3_000,
    znode: "/service_registry/n_0000000002",
    detection_ms: 4_300,
    actions: ["dismiss"],
  });
  const registry = buildRegistryDiagram([exited, buildNode("node-1", { znode: "/service_registry/n_0000000004" })]);
  const isBrief = false;
  expect(describeGroup(registry, REGISTRY, isBrief, NOW)).toBe(
    "node-4 left: its address n_…2 was deleted 4.3 s later.",
  );
  // A departure is mentioned for one minute.
  expect(describeGroup(registry, REGISTRY, isBrief, NOW + 120_000)).toBe(
    "Members of /service_registry. This group has no leader.",
  );
});

/**
 * Returns the part of the diagram that marks the summary's step "node-5's watch in /election fired". The step names
 * only the node. The kind of its timeline event selects the part of that node.
 */
function getFiredWatchAnchor({ displayedGroup }: { displayedGroup: Group }): string {
  const view = sample("failover");
  const event = { id: "watch-fired", lane: "node-5", at: NOW, kind: "watch" as const, label: "watch fired" };
  const step: Mark = { n: 1, at: NOW, on: "node", ref: "node-5", event: event.id };
  const entry: SummaryEntry = { id: "failover", at: NOW, parts: [], marks: [step] };
  const timeline = { ...view.timeline!, events: { [event.id]: event } };
  const diagram = { ...view.diagram!, group: displayedGroup.path, followed: ELECTION.path };
  const serverIds: string[] = [];
  return anchorSteps(entry, diagram, timeline, serverIds)[0]!.anchor;
}

it("marks a fired watch on its arrow, but only while its election is displayed", () => {
  expect(getFiredWatchAnchor({ displayedGroup: ELECTION })).toBe("watch");
  expect(getFiredWatchAnchor({ displayedGroup: REGISTRY })).toBe("none");
});

it("keeps a removed group in the selector", () => {
  // The view knows only /election and /service_registry.
  const view = viewWithFailover();
  const root = document.createElement("div");
  render(renderDiagramHeading({ ...view, diagram: { ...view.diagram!, group: "/election_herd" } }, SIZE), root);
  expect(root.querySelector("select")!.value).toBe("/election_herd");
  expect(root.querySelector("option")!.textContent).toBe("/election_herd (removed)");
});

it("names the election's leader in the cluster summary of a registry", () => {
  const registry = buildRegistryDiagram([buildNode("node-1"), buildNode("node-2")], { followed_leader: "node-5" });
  const root = document.createElement("div");
  render(renderClusterSummary({ ...viewWithFailover(), diagram: registry }), root);
  expect(root.querySelector(".explanation")!.textContent!.replace(/\s+/g, " ").trim()).toBe(
    "2 members. A registry has no leader; node-5 is the leader of /election.",
  );
});
