// While students vote on a question about what the cluster will do, the dashboard must not give away the answer.
import { render } from "lit";
import { expect, it } from "vitest";
import { classroom as buildClassroom } from "../../../gallery/classroom";
import { NOW, sample } from "../../../gallery/samples";
import { renderClusterSummary } from "../../../src/app/cluster_summary";
import { renderNodePane } from "../../../src/features/overview/node_pane";
import { renderDiagram } from "../../../src/features/overview/diagram_panel";
import { getNodeAriaLabel } from "../../../src/features/overview/node_status";
import { renderServerPane } from "../../../src/features/ensemble";
import { hideAnswers } from "../../../src/features/classroom/open_question";
import { renderClassroom } from "../../../src/features/classroom/projector_view";
import { renderToText } from "../../support/render_to_text";
// Adds the classroom to the overview page.
import "../../../src/features/classroom/overview_extension";

const PHONE_COUNT = 7;

/** Returns the combined text of all parts of the dashboard that describe the election or the quorum. */
function getPageText(questionState: "open" | "closed"): string {
  // This sample has an election among several clients, and an ensemble of three servers that has a quorum.
  const healthy = sample("failover");
  const view = hideAnswers({ ...healthy, classroom: buildClassroom(NOW, PHONE_COUNT, questionState) });
  const diagram = view.diagram!;
  const nodeLabels = Object.values(diagram.nodes).map((node) => getNodeAriaLabel(node, diagram, view.ensemble, NOW));
  // The projector page tells a student the position of their own phone. In the sample class, maple is second.
  const projectorPage = renderClassroom({ ...view, participation: { ...view.participation, phone: "maple" } });
  const container = document.createElement("div");
  render(renderDiagram(view), container);
  // The quorum meter's majority mark has no text, so represent it by a phrase that contains "majority".
  const majorityMark = container.querySelector(".majority") ? "a bar at the majority" : "";
  return [
    renderToText(renderClusterSummary(view)),
    renderToText(renderNodePane(view, diagram.leader!)),
    renderToText(renderServerPane(view, "1")),
    container.textContent ?? "",
    majorityMark,
    renderToText(projectorPage),
    ...nodeLabels,
  ].join(" ");
}

function expectHiddenDuringVote(phrases: string[]): void {
  const textDuringVote = getPageText("open");
  const textAfterVote = getPageText("closed");
  for (const phrase of phrases) {
    expect(textAfterVote).toContain(phrase);
    expect(textDuringVote).not.toContain(phrase);
  }
}

it("hides the order of the election during a vote", () => {
  expectHiddenDuringVote(["is next in line", "3rd in line", "2nd", "Lowest number leads"]);
});

it("hides the size of the quorum and the effects of a failure during a vote", () => {
  expectHiddenDuringVote(["needs", "can lose", "majority", "If it fails", "in a separate election"]);
});
