// Tests the text above the diagram of a group, such as an election, whose members are nodes (client processes).
import { render } from "lit";
import { expect, it } from "vitest";
import { buildDiagram, node, NOW, sample } from "../../../gallery/samples";
import { renderClusterSummary } from "../../../src/app/cluster_summary";
import { renderDiagramHeading } from "../../../src/features/overview/diagram_heading";
import type { Failover, Group, SummaryEntry } from "../../../src/live/protocol";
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

function headingText(view: ViewState): string {
  const root = document.createElement("div");
  render(renderDiagramHeading(view, SIZE), root);
  root.querySelectorAll(".visually-hidden").forEach((element) => element.remove());
  return root.textContent!.replace(/\s+/g, " ").trim();
}

/** Returns a view of `ELECTION`, in which each node watches its predecessor, five seconds after a change of leader. */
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

it("keeps a removed group in the selector", () => {
  // The view knows only /election and /service_registry.
  const view = viewWithFailover();
  const root = document.createElement("div");
  render(renderDiagramHeading({ ...view, diagram: { ...view.diagram!, group: "/election_herd" } }, SIZE), root);
  expect(root.querySelector("select")!.value).toBe("/election_herd");
  expect(root.querySelector("option")!.textContent).toBe("/election_herd (removed)");
});

it("names the election's leader in the cluster summary of a registry", () => {
  // The diagram displays the registry, while the summary of recent events follows the election.
  const members = [node(0), node(1)];
  const registry = buildDiagram(members, {
    group: REGISTRY.path,
    leader: "",
    followed: ELECTION.path,
    followed_leader: "node-5",
  });
  const root = document.createElement("div");
  render(renderClusterSummary({ ...viewWithFailover(), diagram: registry }), root);
  expect(root.querySelector(".explanation")!.textContent!.replace(/\s+/g, " ").trim()).toBe(
    "2 members. A registry has no leader; node-5 is the leader of /election.",
  );
});
