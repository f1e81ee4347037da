// While students vote on a question about what the cluster will do, the dashboard must not give away the answer.
import { render } from "lit";
import { expect, it } from "vitest";
import { classroom as buildClassroom } from "../../../gallery/classroom";
import { NOW, sample } from "../../../gallery/samples";
import { renderClusterSummary } from "../../../src/app/cluster_summary";
import { renderNodePane } from "../../../src/features/overview/node_pane";
import { renderDiagram } from "../../../src/features/overview/diagram_panel";
import { getNodeAriaLabel } from "../../../src/features/overview/node_aria_label";
import { renderServerPane } from "../../../src/features/ensemble";
import { hideAnswers } from "../../../src/features/classroom/open_question";
import { renderClassroom } from "../../../src/features/classroom/projector_view";
import type { ViewState } from "../../../src/live/view";
import { renderToText } from "../../support/render_to_text";
// Adds the classroom to the overview page.
import "../../../src/features/classroom/overview_extension";

const PHONE_COUNT = 7;

/** Returns what the dashboard may show while the vote on a question is open, or after it has closed. */
function getView(questionState: "open" | "closed"): ViewState {
  // Three servers are up. Among the clients, node-5 is the leader, node-6 is 2nd in line, and node-4 is 3rd.
  const cluster = sample("failover");
  // The students' phones have their own election, in which "otter" is the leader and "maple" is 2nd in line.
  const classroom = buildClassroom(NOW, PHONE_COUNT, questionState);
  return hideAnswers({ ...cluster, classroom });
}

function getDiagramElement(view: ViewState): HTMLElement {
  const container = document.createElement("div");
  render(renderDiagram(view), container);
  return container;
}

/** Returns the text of each part of the dashboard that describes the election or the quorum. */
function getTextByPart(view: ViewState) {
  const diagram = view.diagram!;
  const serverId = "1";
  const nodes = Object.values(diagram.nodes);
  // The page as the student with the phone "maple" sees it.
  const studentView = { ...view, participation: { ...view.participation, phone: "maple" } };
  return {
    clusterSummary: renderToText(renderClusterSummary(view)),
    leaderPane: renderToText(renderNodePane(view, diagram.leader!)),
    serverPane: renderToText(renderServerPane(view, serverId)),
    diagram: getDiagramElement(view).textContent ?? "",
    nodeAriaLabels: nodes.map((node) => getNodeAriaLabel(node, diagram, view.ensemble, NOW)).join(" "),
    projectorPage: renderToText(renderClassroom(studentView)),
  };
}

const getAllText = (view: ViewState): string => Object.values(getTextByPart(view)).join(" ");

it.each([
  { reveals: "the next leader", part: "clusterSummary", phrase: "is next in line" },
  // As in "If it fails, node-6 leads."
  { reveals: "who takes over from the leader", part: "leaderPane", phrase: "If it fails" },
  { reveals: "the position of node-4", part: "nodeAriaLabels", phrase: "3rd in line" },
  { reveals: "the position of maple", part: "projectorPage", phrase: "2nd" },
  { reveals: "the rule of the election", part: "diagram", phrase: "Lowest number leads" },
  { reveals: "how the servers choose their leader", part: "diagram", phrase: "in a separate election" },
  // As in "needs 2 of 3".
  { reveals: "the size of the quorum", part: "clusterSummary", phrase: "needs" },
  { reveals: "how many servers may fail", part: "serverPane", phrase: "can lose" },
] as const)("hides $reveals everywhere during a vote, and shows it in $part afterward", ({ part, phrase }) => {
  expect(getAllText(getView("open"))).not.toContain(phrase);
  expect(getTextByPart(getView("closed"))[part]).toContain(phrase);
});

it("hides the majority mark of the quorum meter during a vote, and does not mention a majority", () => {
  expect(getDiagramElement(getView("open")).querySelector(".majority")).toBeNull();
  expect(getAllText(getView("open"))).not.toContain("majority");
  expect(getDiagramElement(getView("closed")).querySelector(".majority")).not.toBeNull();
});
