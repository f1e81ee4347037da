// The summary is a list of entries, each of which is a sentence about a chain of events. A sentence consists of
// `parts`. A "numeral" part is the number of a step, and `marks` says where each step appears in the diagram.
// `eventChainId` is the ID of the entry that the user has selected. A node is a ZooKeeper client.
import { render } from "lit";
import { describe, expect, it, vi } from "vitest";
// Installs the hook through which `withGroupSummary` gets the classroom's summary.
import "../../../src/features/classroom/overview_extension";
import { sample } from "../../../gallery/samples";
import {
  getSummaryAt,
  getNextEntryId,
  getSummaryPosition,
  HIGHLIGHT_LEAD_MS,
  withGroupSummary,
} from "../../../src/features/overview/summary_entries";
import { toPlainText } from "../../../src/features/overview/summary_sentence";
import { renderSummary } from "../../../src/features/overview/summary_panel";
import type { SummaryEntry, Classroom, Mark, Node, ScenarioRun, Diagram, Summary } from "../../../src/live/protocol";
import type { ViewState } from "../../../src/live/view";

/** Three entries, "a", "b" and "c", with the same sentence. */
const SUMMARY: Summary = {
  entries: Object.fromEntries(
    ["a", "b", "c"].map((id, i) => [
      id,
      {
        id,
        at: 1_000 * i,
        parts: [
          { text: "node-2", kind: "node", ref: "node-2" },
          { text: "'s watch fired " },
          { text: "1", kind: "numeral" },
          { text: ", and <b>it</b> now leads " },
          { text: "2", kind: "numeral" },
          { text: "." },
        ],
      },
    ]),
  ),
  order: ["a", "b", "c"],
};

/** Returns the view of a demo lab with five nodes, for a user who may add nodes. */
const view = (overrides: Partial<ViewState> = {}): ViewState => ({
  ...sample("five"),
  summary: SUMMARY,
  now: 9_500,
  dispatch: vi.fn(),
  ...overrides,
});

function renderToElement(state: ViewState): HTMLElement {
  const element = document.createElement("div");
  render(renderSummary(state), element);
  return element;
}

/** Renders a summary that has only this entry. */
function renderEntry(entry: Partial<SummaryEntry>, overrides: Partial<ViewState> = {}): HTMLElement {
  const summary: Summary = { entries: { a: { id: "a", at: 0, parts: [], ...entry } }, order: ["a"] };
  return renderToElement(view({ summary, ...overrides }));
}

describe("the summary", () => {
  it("shows the latest entry unless another is selected", () => {
    expect(getSummaryPosition(view())).toMatchObject({ index: 2, previousId: "b", nextId: null });
    expect(getSummaryPosition(view({ eventChainId: "a" }))).toMatchObject({ index: 0, previousId: null, nextId: "b" });
    expect(getSummaryPosition(view({ eventChainId: "unknown" }))).toMatchObject({ index: 2 });
    expect(getSummaryPosition(view({ summary: null }))).toBeNull();
  });

  it("uses no-break spaces in durations but escapes them in names", () => {
    const parts = [
      { text: "It took 3.8 s, and only 32 ms for " },
      { text: "a\u00a0b", kind: "node" as const },
      { text: "." },
    ];
    // A no-break space in a name would be indistinguishable from a space, so it is shown as an escape sequence.
    expect(renderEntry({ at: 1_000, parts }).textContent).toContain(
      "It took 3.8\u00a0s, and only 32\u00a0ms for a\\u00A0b.",
    );
  });

  // A scenario is a scripted experiment, and its highlight is its key moment. Playback shows the summary as it was at a
  // past time (`recorded`). The entry about the highlight was published later, so it is taken from `present`.
  describe("during the playback of a scenario's highlight", () => {
    const HIGHLIGHT_AT = 1_490;
    const firstStep: Mark = { n: 1, at: HIGHLIGHT_AT + 10, on: "node", ref: "node-2" };
    const secondStep: Mark = { n: 2, at: HIGHLIGHT_AT + 70, on: "node", ref: "node-2" };
    const run: ScenarioRun = {
      run: "run",
      name: "zombie",
      title: "Split brain and fencing tokens",
      state: "holding",
      user: "ann",
      started_at: 0,
      highlight_at: HIGHLIGHT_AT,
    };
    const summaryOf = (...entries: SummaryEntry[]): Summary => ({
      entries: Object.fromEntries(entries.map((entry) => [entry.id, entry])),
      order: entries.map(({ id }) => id),
    });
    // An entry belongs to the run if its ID starts with the run's ID, which is "run".
    const setupEntry: SummaryEntry = { id: "run-setup", at: 500, end: 900, parts: [] };
    const highlightEntry: SummaryEntry = {
      id: "run-highlight",
      at: HIGHLIGHT_AT,
      end: secondStep.at,
      parts: [],
      marks: [firstStep, secondStep],
    };
    const laterEntry: SummaryEntry = { id: "run-later", at: 3_000, end: 3_500, parts: [] };
    const recorded = summaryOf(setupEntry);
    const present = summaryOf(setupEntry, highlightEntry, laterEntry);

    it("adds nothing before the replay of the highlight starts", () => {
      const beforeReplay = HIGHLIGHT_AT - HIGHLIGHT_LEAD_MS - 1;
      expect(getSummaryAt(beforeReplay, recorded, present, run)).toBe(recorded);
    });

    it("adds the first entry that ends after the highlight, with only the steps that have happened", () => {
      const betweenSteps = (firstStep.at + secondStep.at) / 2;
      const summary = getSummaryAt(betweenSteps, recorded, present, run)!;
      expect(summary.order).toEqual(["run-setup", "run-highlight"]);
      expect(summary.entries["run-highlight"]!.marks).toEqual([firstStep]);
    });

    it("adds nothing once the recording contains the entry", () => {
      const afterLastStep = secondStep.at + 1;
      const recordedWithHighlight = summaryOf(setupEntry, highlightEntry);
      expect(getSummaryAt(afterLastStep, recordedWithHighlight, present, run)).toBe(recordedWithHighlight);
    });
  });

  it("follows the latest entry again after stepping forward to it", () => {
    expect(getNextEntryId(view({ eventChainId: "a" }))).toBe("b");
    // The next entry, "c", is the latest. Null clears the selection, so that new entries are shown as they arrive.
    expect(getNextEntryId(view({ eventChainId: "b" }))).toBeNull();
  });

  it("puts a no-break space before a step number, and keeps the ordinary space after it", () => {
    const parts: SummaryEntry["parts"] = [
      { text: "hbase", kind: "znode" },
      { text: " " },
      { text: "1", kind: "numeral" },
      { text: " " },
      { text: "and" },
    ];
    expect(renderEntry({ parts }).querySelector(".headline")!.textContent).toContain("hbase\u00a01 and");
  });

  it("keeps an ordinary space after a name", () => {
    const parts: SummaryEntry["parts"] = [{ text: "node-1", kind: "node" }, { text: " leads after 4 s." }];
    expect(renderEntry({ parts }).querySelector(".headline")!.textContent.trim()).toBe("node-1 leads after 4\u00a0s.");
  });

  it("renders the sentence as text with step numbers, and escapes markup", () => {
    const headline = renderToElement(view()).querySelector(".headline") as HTMLElement;
    expect(headline.textContent?.replace(/\s+/g, " ").trim()).toBe(
      "node-2’s watch fired 1, and <b>it</b> now leads 2.",
    );
    expect([...headline.querySelectorAll(".step-number")].map((num) => num.getAttribute("aria-label"))).toEqual([
      "step 1",
      "step 2",
    ]);
    expect(headline.querySelector("b")).toBeNull();
  });

  it("keeps punctuation on the same line as the preceding name or number", () => {
    const unbreakable = [...renderToElement(view()).querySelectorAll(".headline .nowrap")].map((run) =>
      run.textContent?.trim(),
    );
    expect(unbreakable).toEqual(["node-2’s", "fired\u00a01,", "leads\u00a02."]);
  });

  it("selects a node when its name is clicked", () => {
    const state = view();
    renderToElement(state).querySelector<HTMLButtonElement>(".headline .name")?.click();
    expect(state.dispatch).toHaveBeenCalledWith({ type: "select", selection: { kind: "node", id: "node-2" } });
  });

  it("shows the end time of a finished entry and the start time of an ongoing one", () => {
    const timeLabel = (entry: Partial<SummaryEntry>): string => {
      const element = renderEntry({ at: 1_000, ...entry }, { now: 27_000 });
      return element.querySelector(".summary-header")!.textContent.replace(/\s+/g, " ").trim();
    };
    expect(timeLabel({ end: 23_000 })).toMatch(/^Last event \d\d:\d\d:23, 4 s ago/);
    expect(timeLabel({ open: true })).toMatch(/^Now since \d\d:\d\d:01$/);
  });

  it("omits step numbers from the spoken text", () => {
    expect(toPlainText(SUMMARY.entries["a"]?.parts ?? [])).toBe("node-2's watch fired, and <b>it</b> now leads.");
  });

  // A group is a znode whose children represent nodes, such as an election. The summary describes the main group.
  describe("for a group other than the main one", () => {
    const MAIN_GROUP = "/election";
    const OTHER_GROUP = "/election-ann";
    const IRRELEVANT_NODE_FIELDS = { slot: 0, numeral: "", state: "alive", since: 0 } as const;
    const node = (id: string, group: string, sequenceNumber: number): Node => ({
      ...IRRELEVANT_NODE_FIELDS,
      id,
      name: id,
      group,
      number: sequenceNumber,
      znode: `${group}/c_${sequenceNumber}`,
    });
    const diagramFor = (displayedGroup: string): Diagram => ({
      nodes: { "0xa": node("0xa", displayedGroup, 0), "0xb": node("0xb", displayedGroup, 1) },
      group: displayedGroup,
      followed: MAIN_GROUP,
    });
    const nodeStep = (ref: string, path: string): Mark => ({ n: 1, at: 0, on: "node", ref, path });
    const serverStep: Mark = { n: 1, at: 0, on: "server", ref: "1" };
    const entryIds = (state: ViewState): string[] => withGroupSummary(state).summary!.order;

    const marksById: Record<string, Mark[]> = {
      otherGroup: [nodeStep("0xa", `${OTHER_GROUP}/c_0`)],
      serversOnly: [serverStep],
      mainGroupAndServer: [nodeStep("node-1", `${MAIN_GROUP}/c_0`), serverStep],
    };
    const entries: Record<string, SummaryEntry> = {};
    for (const [id, marks] of Object.entries(marksById)) entries[id] = { id, at: 0, parts: [], marks };
    const summary: Summary = { entries, order: ["otherGroup", "serversOnly", "mainGroupAndServer"] };

    it("keeps the entries that involve a displayed node or nothing but servers", () => {
      expect(entryIds(view({ summary, diagram: diagramFor(OTHER_GROUP) }))).toEqual(["otherGroup", "serversOnly"]);
      // In contrast, nothing is filtered out while the main group is displayed.
      expect(entryIds(view({ summary, diagram: diagramFor(MAIN_GROUP) }))).toEqual(summary.order);
    });

    it("shows a placeholder if no entry remains", () => {
      const state = view({ summary: { entries, order: ["mainGroupAndServer"] }, diagram: diagramFor("/elsewhere") });
      expect(renderToElement(withGroupSummary(state)).querySelector(".headline")!.textContent.trim()).toBe(
        "No recent events in /elsewhere.",
      );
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
      const result = withGroupSummary(view({ classroom, diagram: diagramFor("/class") }));
      // The "1" after "crashed" is a step number, and 4 s is the classroom's `timeout`.
      expect(renderToElement(result).querySelector(".headline")!.textContent.trim().replace(/\s+/g, " ")).toBe(
        "ember crashed 1. Its session expires about 4 s after its last heartbeat. Until then, no other phone " +
          "can take over.",
      );
      // The phone "ember" and the node "0xa" both have sequence number 0, so they are the same participant.
      expect(result.summary!.entries["class"]!.marks).toMatchObject([{ n: 1, ref: "0xa", path: "/class/c_0" }]);
    });
  });

  it("offers to add a node only in the lab and with permission", () => {
    expect(renderToElement(view()).querySelector(".add-node")).not.toBeNull();
    expect(renderToElement(view({ permissions: new Set() })).querySelector(".add-node")).toBeNull();
    expect(
      renderToElement(
        view({ status: { ...(view().status as NonNullable<ViewState["status"]>), lab: false } }),
      ).querySelector(".add-node"),
    ).toBeNull();
  });
});
