// Tests the text above the diagram of a group, such as an election, whose members are nodes (client processes).
import { render } from "lit";
import { expect, it } from "vitest";
import { rankCandidates } from "../../../gallery/builders/rank_candidates";
import { buildDiagram, node, NOW, sample } from "../../../gallery/samples";
import { renderDiagramHeading } from "../../../src/features/overview/diagram_heading";
import type { Diagram, Failover, Group, SummaryEntry } from "../../../src/live/protocol";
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

/** Returns a view whose diagram shows `ELECTION`, with one leader and two nodes that watch their predecessors. */
function electionView(diagramOverrides: Partial<Diagram> = {}): ViewState {
  const nodes = rankCandidates([node(0), node(1), node(2)]);
  return {
    ...sample("five"), // Provides the fields that these tests do not depend on.
    now: NOW,
    diagram: buildDiagram(nodes, { group: ELECTION.path, ...diagramOverrides }),
    groups: { groups: { [ELECTION.path]: ELECTION, [REGISTRY.path]: REGISTRY } },
  };
}

/** Returns a view of the election five seconds after a failover, which is a change of leader. */
function viewWithFailover(details: Partial<Failover>): ViewState {
  return electionView({ failover: { at: NOW - 5_000, before: "node-4", after: "node-1", ...details } });
}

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
  const expiredByUser = "ended"; // The protocol's name for this cause.
  const text = headingText(viewWithFailover({ cause: expiredByUser, detection_ms: 20, election_ms: 3 }));
  expect(text).toContain("session expired 20 ms to release");
});

it("notes that the diagram is current while an earlier event is selected in the summary", () => {
  const earlier: SummaryEntry = { id: "earlier", at: NOW - 60_000, parts: [] };
  const latest: SummaryEntry = { id: "latest", at: NOW - 5_000, parts: [] };
  const summary = { entries: { earlier, latest }, order: [earlier.id, latest.id] };
  // `eventChainId` is the selected entry. Null selects the latest.
  const viewingEarlier = { ...electionView(), summary, eventChainId: earlier.id };
  expect(headingText(viewingEarlier)).toMatch(/The diagram shows the current state, not \d\d:\d\d:\d\d\./);
  const viewingLatest = { ...viewingEarlier, eventChainId: null };
  expect(headingText(viewingLatest)).not.toContain("The diagram shows the current state");
});

it("keeps a removed group in the selector", () => {
  // The view knows only /election and /service_registry.
  const view = electionView({ group: "/election_herd" });
  const root = document.createElement("div");
  render(renderDiagramHeading(view, SIZE), root);
  expect(root.querySelector("select")!.value).toBe("/election_herd");
  expect(root.querySelector("option")!.textContent).toBe("/election_herd (removed)");
});
