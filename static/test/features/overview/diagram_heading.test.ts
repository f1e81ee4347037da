// Tests the heading and the captions of the overview's diagram.
//
// A group is a znode whose children represent nodes (client processes). `node(i)` builds "node-<i + 1>", and `chain`
// makes the first node the leader and has each other node watch its predecessor. In the "failover" sample, node-5 has
// replaced node-2 as the leader of /election.
//
// A diagram's `group` is the displayed group. Its `followed` group is the election that Zooscope keeps tracking, and
// that the summary of recent events describes.
import { render } from "lit";
import { expect, it } from "vitest";
import { chain, node, NOW, sample, buildDiagram } from "../../../gallery/samples";
import { layoutWatchArcs } from "../../../src/features/overview/watch_arcs";
import { describeWatches, describeGroup } from "../../../src/features/overview/captions";
import { renderDiagramHeading } from "../../../src/features/overview/diagram_heading";
import { anchorSteps } from "../../../src/features/overview/step_anchors";
import { layoutSlots } from "../../../src/features/overview/slot_grid";
import { renderClusterSummary } from "../../../src/app/cluster_summary";
import type { SummaryEntry, Failover, Group, Mark } from "../../../src/live/protocol";
import type { ViewState } from "../../../src/live/view";

/** A height of 0 means that the height is not limited. */
const SIZE = { width: 912, height: 0 };
/** `layout` names the recognized recipe, and `line` means that the members are ranked by sequence number. */
const ELECTION: Group = { path: "/election", kind: "election", layout: "course", members: [], leader: "", line: true };
const REGISTRY: Group = { ...ELECTION, path: "/service_registry", kind: "registry" };

function headingText(view: ViewState): string {
  const root = document.createElement("div");
  render(renderDiagramHeading(view, SIZE), root);
  root.querySelectorAll(".visually-hidden").forEach((element) => element.remove());
  return root.textContent!.replace(/\s+/g, " ").trim();
}

it("distinguishes a chain of watches from a herd", () => {
  const nodes = chain([node(0), node(1), node(2)]);
  expect(describeWatches(buildDiagram(nodes))).toBe("each node watches its predecessor");
  const herd = nodes.map((member) => (member.watches ? { ...member, watches: ["node-1"] } : member));
  expect(describeWatches(buildDiagram(herd))).toBe("all nodes watch the leader (herd effect)");
  expect(describeGroup(buildDiagram(herd), ELECTION)).toBe(
    "Lowest number leads; all nodes watch the leader (herd effect).",
  );
  // Only node-4 watches the leader instead of its predecessor, so the watches are neither a chain nor a herd.
  const mixed = chain([node(0), node(1), node(2), node(3)]).map((member) =>
    member.id === "node-4" ? { ...member, watches: ["node-1"] } : member,
  );
  expect(describeWatches(buildDiagram(mixed))).toBe("each arrow is a watch");
});

it("says when watches are unknown or old, and does not draw unknown ones", () => {
  // The lab's nodes always report their watches. For an external client, an empty list means that they are unknown.
  const external = chain([node(0), node(1), node(2)]).map((member) => ({ ...member, lab: false }));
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
  // `blocked_by` is the persistent znode.
  const waiting = buildDiagram([node(1, { position: 2 })], { leader: "", blocked_by: "/election/c_0000000003" });
  expect(describeGroup(waiting, ELECTION)).toBe("No leader: no session owns c_…3, the lowest number.");
});

/**
 * Returns a view that has the groups `ELECTION` and `REGISTRY`. In the failover, `before` and `after` are the old and
 * the new leader, and `detection_ms` is the time that ZooKeeper took to notice the failure.
 */
const viewWithFailover = (failover: Failover = { at: 0, before: "", after: "" }): ViewState => {
  const groups = [ELECTION, REGISTRY];
  const view = sample("failover", { width: 1600, height: 900 });
  return {
    ...view,
    diagram: { ...view.diagram!, failover },
    groups: { groups: Object.fromEntries(groups.map((group) => [group.path, group])) },
  };
};

it("keeps the caption if a failover has no detection time", () => {
  expect(
    headingText(viewWithFailover({ at: NOW - 5_000, before: "node-2", after: "node-5", election_ms: 3 })),
  ).toContain("Lowest number leads");
});

it("shows the cause and duration of a failover", () => {
  const text = headingText(
    viewWithFailover({
      at: NOW - 5_000,
      before: "node-2",
      after: "node-5",
      detection_ms: 4_500,
      election_ms: 3,
      cause: "paused",
    }),
  );
  expect(text).toContain("Lowest number leads.");
  expect(text).toContain("leader paused 4.5 s to detect");
  expect(text).toContain("3 ms to elect");
});

it("calls the delay a release instead of a detection if the leader's session was ended", () => {
  const ended = headingText(
    viewWithFailover({
      at: NOW - 5_000,
      before: "node-2",
      after: "node-5",
      detection_ms: 20,
      election_ms: 3,
      cause: "ended",
    }),
  );
  expect(ended).toContain("session expired 20 ms to release");
});

it("notes that the diagram is current while an earlier event is selected in the summary", () => {
  const view = sample("failover");
  const earlier: SummaryEntry = { id: "c0", at: NOW - 60_000, parts: [], marks: [] };
  const viewingEarlier = {
    ...view,
    // The ID of the selected entry. Null selects the latest one.
    eventChainId: "c0",
    summary: { entries: { ...view.summary!.entries, c0: earlier }, order: ["c0", ...view.summary!.order] },
  };
  expect(headingText(viewingEarlier)).toMatch(/The diagram shows the current state, not \d\d:\d\d:\d\d\./);
  expect(headingText({ ...viewingEarlier, eventChainId: null })).not.toContain("The diagram shows the current state");
});

it("describes the member that last left a registry, but only for a while", () => {
  const exited = node(3, {
    state: "dead",
    since: NOW - 3_000,
    znode: "/service_registry/n_0000000002",
    detection_ms: 4_300,
    actions: ["dismiss"],
  });
  const registry = buildDiagram([exited, node(0, { znode: "/service_registry/n_0000000004" })], {
    group: "/service_registry",
    followed: "/election",
    leader: "",
  });
  const isBrief = false;
  expect(describeGroup(registry, REGISTRY, isBrief, NOW)).toBe(
    "node-4 left: its address n_…2 was deleted 4.3 s later.",
  );
  // A departure is mentioned for one minute.
  expect(describeGroup(registry, REGISTRY, isBrief, NOW + 120_000)).toBe(
    "Members of /service_registry. This group has no leader.",
  );
});

it("does not show an election's step markers in a registry", () => {
  const view = sample("failover");
  // A mark is a numbered step of the summary. This one is step 4, and refers to the timeline event "w" of node-5.
  const marks: Mark[] = [{ n: 4, at: NOW, on: "node", ref: "node-5", event: "w" }];
  const timeline = {
    ...view.timeline!,
    events: { w: { id: "w", lane: "node-5", at: NOW, kind: "watch" as const, label: "watch fired" } },
  };
  const entry: SummaryEntry = { id: "c", at: NOW, parts: [], marks };
  const serverIds: string[] = [];
  /** Returns the part of the diagram at which the step's marker is drawn while `group` is displayed. */
  const getAnchor = (group: string) => {
    const diagram = { ...view.diagram!, group, followed: "/election" };
    return anchorSteps(entry, diagram, timeline, serverIds)[0]!.anchor;
  };
  expect(getAnchor("/election")).toBe("watch");
  expect(getAnchor("/service_registry")).toBe("none");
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
  const registry = buildDiagram([node(0), node(1)], {
    group: "/service_registry",
    followed: "/election",
    followed_leader: "node-5",
    leader: "",
  });
  const root = document.createElement("div");
  render(renderClusterSummary({ ...viewWithFailover(), diagram: registry }), root);
  expect(root.querySelector(".explanation")!.textContent!.replace(/\s+/g, " ").trim()).toBe(
    "2 members. A registry has no leader; node-5 is the leader of /election.",
  );
});
