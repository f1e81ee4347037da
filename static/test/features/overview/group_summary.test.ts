// A group is a znode whose children represent nodes (clients), such as an election. The summary of events describes the
// main group. `withGroupSummary` adapts it when the diagram displays another group.
import { render } from "lit";
import { expect, it } from "vitest";
// Installs the hook through which `withGroupSummary` gets the classroom's summary.
import "../../../src/features/classroom/overview_extension";
import { sample } from "../../../gallery/samples";
import { withGroupSummary } from "../../../src/features/overview/group_summary";
import { renderSummary } from "../../../src/features/overview/summary_panel";
import type { Classroom, Diagram, Mark, Node, Summary, SummaryEntry } from "../../../src/live/protocol";
import type { ViewState } from "../../../src/live/view";

const MAIN_GROUP = "/election";
const OTHER_GROUP = "/election-ann";

const view = (overrides: Partial<ViewState>): ViewState => ({ ...sample("five"), now: 9_500, ...overrides });

function node(id: string, group: string, sequenceNumber: number): Node {
  const irrelevantFields = { slot: 0, numeral: "", state: "alive", since: 0 } as const;
  return { ...irrelevantFields, id, name: id, group, number: sequenceNumber, znode: `${group}/c_${sequenceNumber}` };
}

function diagramOf(displayedGroup: string, nodes: Node[]): Diagram {
  return {
    group: displayedGroup,
    followed: MAIN_GROUP,
    nodes: Object.fromEntries(nodes.map((item) => [item.id, item])),
  };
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
const nodeStep = (ref: string, path: string): Mark => ({ n: 1, at: 0, on: "node", ref, path });
const serverStep: Mark = { n: 1, at: 0, on: "server", ref: "1" };

const serverEntry = entry("serversOnly", [serverStep]);
const mainGroupEntry = entry("mainGroupAndServer", [nodeStep("node-1", `${MAIN_GROUP}/c_0`), serverStep]);
const otherGroupEntry = entry("otherGroup", [nodeStep("0xa", `${OTHER_GROUP}/c_0`)]);

it("keeps the entries that involve a displayed node or nothing but servers", () => {
  const summary = summaryOf(otherGroupEntry, serverEntry, mainGroupEntry);
  const diagram = diagramOf(OTHER_GROUP, [node("0xa", OTHER_GROUP, 0), node("0xb", OTHER_GROUP, 1)]);
  expect(withGroupSummary(view({ summary, diagram })).summary!.order).toEqual(["otherGroup", "serversOnly"]);
});

it("keeps all entries while the main group is displayed", () => {
  const summary = summaryOf(otherGroupEntry, serverEntry, mainGroupEntry);
  const diagram = diagramOf(MAIN_GROUP, [node("0xa", MAIN_GROUP, 0), node("0xb", MAIN_GROUP, 1)]);
  expect(withGroupSummary(view({ summary, diagram })).summary!.order).toEqual(summary.order);
});

it("shows a placeholder if no entry remains", () => {
  const summary = summaryOf(mainGroupEntry);
  const diagram = diagramOf("/elsewhere", [node("0xa", "/elsewhere", 0), node("0xb", "/elsewhere", 1)]);
  expect(renderHeadline(withGroupSummary(view({ summary, diagram })))).toBe("No recent events in /elsewhere.");
});

// In the classroom, the students' phones are the candidates of an election. A phone that is "in" has joined it.
it("shows the classroom's own summary, with markers at the participants", () => {
  const classroom: Classroom = {
    admission: "open",
    timeout: 4_000,
    leader: "ember",
    phones: {
      ember: { state: "unresponsive", since: 9_000, number: 0, reason: "crashed" },
      basil: { state: "in", since: 1_000, number: 1 },
    },
  };
  const diagram = diagramOf("/class", [node("0xa", "/class", 0), node("0xb", "/class", 1)]);
  const result = withGroupSummary(view({ classroom, diagram, summary: summaryOf(serverEntry) }));
  // The "1" after "crashed" is a step number, and 4 s is the classroom's `timeout`.
  expect(renderHeadline(result).replace(/\s+/g, " ")).toBe(
    "ember crashed 1. Its session expires about 4 s after its last heartbeat. Until then, no other phone " +
      "can take over.",
  );
  // The phone "ember" and the node "0xa" both have sequence number 0, so they are the same participant.
  expect(result.summary!.entries["class"]!.marks).toMatchObject([{ n: 1, ref: "0xa", path: "/class/c_0" }]);
});
