// A group is a znode whose children represent nodes (clients), such as an election. The summary of events describes the
// main group. `withGroupSummary` adapts it when the diagram displays another group.
import { render } from "lit";
import { expect, it } from "vitest";
import { sample } from "../../../gallery/samples";
import { withGroupSummary } from "../../../src/features/overview/group_summary";
import { renderSummary } from "../../../src/features/overview/summary_panel";
import type { Diagram, Mark, Node, Summary, SummaryEntry } from "../../../src/live/protocol";
import type { ViewState } from "../../../src/live/view";

const MAIN_GROUP = "/election";
const OTHER_GROUP = "/election-ann";

/** Returns a view whose diagram displays `group`, with one node. */
function viewOf({ group, nodeId, summary }: { group: string; nodeId: string; summary: Summary }): ViewState {
  const irrelevantFields = { slot: 0, numeral: "", state: "alive", since: 0, number: 0 } as const;
  const node: Node = { ...irrelevantFields, id: nodeId, name: nodeId, group, znode: `${group}/c_0` };
  // `followed` is the wire name of the main group.
  const diagram: Diagram = { group, followed: MAIN_GROUP, nodes: { [nodeId]: node } };
  return { ...sample("five"), now: 9_500, summary, diagram };
}

function summaryOf(...entries: SummaryEntry[]): Summary {
  return { entries: Object.fromEntries(entries.map((item) => [item.id, item])), order: entries.map(({ id }) => id) };
}

function renderHeadline(state: ViewState): string {
  const element = document.createElement("div");
  render(renderSummary(state), element);
  return element.querySelector(".headline")!.textContent.trim();
}

// The `marks` of an entry are its steps. Each happens at the node or server whose ID is `ref`.
const entry = (id: string, marks: Mark[]): SummaryEntry => ({ id, at: 0, parts: [], marks });
const mainNodeStep: Mark = { n: 1, at: 0, on: "node", ref: "main-node", path: `${MAIN_GROUP}/c_0` };
const otherNodeStep: Mark = { n: 1, at: 0, on: "node", ref: "other-node", path: `${OTHER_GROUP}/c_0` };
const serverStep: Mark = { n: 1, at: 0, on: "server", ref: "1" };

it("keeps the entries that involve a displayed node or nothing but servers", () => {
  const summary = summaryOf(
    entry("displayedNode", [otherNodeStep]),
    entry("serversOnly", [serverStep]),
    entry("hiddenNodeAndServer", [mainNodeStep, serverStep]),
  );
  const view = viewOf({ group: OTHER_GROUP, nodeId: "other-node", summary });
  expect(withGroupSummary(view).summary!.order).toEqual(["displayedNode", "serversOnly"]);
});

it("keeps all entries while the main group is displayed", () => {
  const summary = summaryOf(
    entry("hiddenNode", [otherNodeStep]),
    entry("serversOnly", [serverStep]),
    entry("displayedNodeAndServer", [mainNodeStep, serverStep]),
  );
  const view = viewOf({ group: MAIN_GROUP, nodeId: "main-node", summary });
  expect(withGroupSummary(view).summary!.order).toEqual(summary.order);
});

it("shows a placeholder if no entry remains", () => {
  const summary = summaryOf(entry("hiddenNodeAndServer", [mainNodeStep, serverStep]));
  const view = viewOf({ group: "/elsewhere", nodeId: "other-node", summary });
  expect(renderHeadline(withGroupSummary(view))).toBe("No recent events in /elsewhere.");
});
