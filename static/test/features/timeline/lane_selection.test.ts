import { describe, expect, it } from "vitest";
import { describeCollapsedLanes } from "../../../src/features/timeline/lane_selection";
import { orderLanes, limitLanes } from "../../../src/features/timeline/lane_selection";
import type { SummaryEntry, Span, Timeline } from "../../../src/live/protocol";

/** The time range that the timeline shows. */
const RANGE = { start: 1_000, end: 2_000 };

interface TimelineOptions {
  leader?: string;
  /** The nodes that exited before the range. */
  exited?: string[];
  /** The nodes that started after the range. */
  startedLater?: string[];
}

/** Builds a timeline. Unless the options say otherwise, every node runs throughout the range. */
function createTimeline(lanes: string[], { leader, exited = [], startedLater = [] }: TimelineOptions = {}): Timeline {
  // A span is a period during which a lane was in one state. Without an `end`, it is still in progress.
  const spans: Record<string, Span> = {};
  // The lane of the znodes stands for no process, so it is never "alive".
  for (const lane of lanes.filter((id) => id !== "znodes")) {
    const span: Span = { id: `alive ${lane}`, lane, kind: "alive", start: 0 };
    if (exited.includes(lane)) span.end = RANGE.start - 100;
    if (startedLater.includes(lane)) span.start = RANGE.end + 3_000;
    spans[span.id] = span;
  }
  if (leader) spans["leading"] = { id: "leading", lane: leader, kind: "leading", start: 100 };
  return { lanes: lanes.map((id) => ({ id, name: id })), spans, events: {} } as Timeline;
}

const ids = (lanes: { id: string }[]): string[] => lanes.map(({ id }) => id);
const NODES = ["n1", "n2", "n3", "n4", "n5", "n6", "n7", "n8"];

/** Builds an event that the user has selected. It has one step (a "mark") for each node that it involves. */
function selectedEventAt(...nodeIds: string[]): SummaryEntry {
  const marks = nodeIds.map((nodeId, index) => ({ number: index + 1, at: 1_500, target_kind: "node", target: nodeId }));
  return { id: "event", at: 1_500, markers: marks } as SummaryEntry;
}

const NO_SELECTED_EVENT = null;
// The numbers of lines that are available. Eight nodes, the ensemble and the znodes need ten.
const TEN_LINES = 10;
const SIX_LINES = 6;

describe("orderLanes", () => {
  it("keeps the original order if all lanes fit", () => {
    const timeline = createTimeline([...NODES, "ensemble", "znodes"], { leader: "n5" });
    expect(ids(orderLanes(timeline, RANGE, NO_SELECTED_EVENT, TEN_LINES).lanes)).toEqual([
      ...NODES,
      "ensemble",
      "znodes",
    ]);
  });

  it("collapses nodes that exited before the range into one line", () => {
    const timeline = createTimeline([...NODES, "ensemble"], { leader: "n5", exited: ["n1", "n2", "n3", "n4"] });
    const { lanes, collapsed } = orderLanes(timeline, RANGE, NO_SELECTED_EVENT, TEN_LINES);
    expect(ids(lanes)).toEqual(["n5", "n6", "n7", "n8", "ensemble"]);
    expect(ids(collapsed)).toEqual(["n1", "n2", "n3", "n4"]);
    expect(describeCollapsedLanes(collapsed, timeline, RANGE)).toBe("4 exited: n1, n2, n3 and n4");
    expect(describeCollapsedLanes(collapsed.slice(0, 1), timeline, RANGE)).toBe("1 exited: n1");
  });

  it("does not collapse an exited node that the selected event involves", () => {
    const timeline = createTimeline([...NODES, "ensemble"], { leader: "n5", exited: ["n1", "n2", "n3", "n4"] });
    expect(ids(orderLanes(timeline, RANGE, selectedEventAt("n2"), TEN_LINES).lanes)).toContain("n2");
  });

  it("does not describe a node that started after the range as exited", () => {
    const timeline = createTimeline(["n1", "n2", "ensemble"], { startedLater: ["n2"] });
    const { collapsed } = orderLanes(timeline, RANGE, NO_SELECTED_EVENT, TEN_LINES);
    expect(describeCollapsedLanes(collapsed, timeline, RANGE)).toBe("1 not running at that time: n2");
  });

  it("puts the leader first if not all lanes fit, then the nodes of the selected event, then other nodes", () => {
    const timeline = createTimeline([...NODES, "znodes", "ensemble"], { leader: "n5" });
    const { lanes } = orderLanes(timeline, RANGE, selectedEventAt("n7"), SIX_LINES);
    const [leader, involvedNode, firstOtherNode] = ["n5", "n7", "n1"];
    expect(ids(lanes).slice(0, 3)).toEqual([leader, involvedNode, firstOtherNode]);
  });

  it("always keeps the ensemble visible above the scroll button", () => {
    const timeline = createTimeline([...NODES, "znodes", "ensemble"], { leader: "n5" });
    for (let lineCount = 2; lineCount < 12; lineCount++) {
      const { lanes } = orderLanes(timeline, RANGE, selectedEventAt(...NODES), lineCount);
      // If some lanes do not fit, a scroll button covers the last line.
      const visibleLaneCount = lanes.length > lineCount ? lineCount - 1 : lineCount;
      expect(ids(lanes).slice(0, visibleLaneCount), `with ${lineCount} lines`).toContain("ensemble");
      expect(new Set(ids(lanes)).size, "all ten lanes must still be listed").toBe(10);
    }
  });
});

describe("limitLanes", () => {
  it("drops exited nodes first, and keeps the original order", () => {
    const timeline = createTimeline([...NODES, "znodes", "ensemble"], {
      leader: "n5",
      exited: ["n1", "n2", "n3", "n4"],
    });
    const { lanes } = limitLanes(timeline, RANGE, selectedEventAt("n8"), SIX_LINES);
    expect(ids(lanes)).toEqual(["n5", "n6", "n7", "n8", "znodes", "ensemble"]);
  });

  it("drops the znodes and the last running nodes, but not the leader or the ensemble", () => {
    const timeline = createTimeline([...NODES, "znodes", "ensemble"], { leader: "n8" });
    const { lanes } = limitLanes(timeline, RANGE, NO_SELECTED_EVENT, SIX_LINES);
    // The leader and the ensemble take two lines. The first four other nodes take the rest.
    expect(ids(lanes)).toEqual(["n1", "n2", "n3", "n4", "n8", "ensemble"]);
  });

  it("keeps all lanes if there are fewer than the limit", () => {
    const timeline = createTimeline(["n1", "ensemble"], { leader: "n1" });
    expect(ids(limitLanes(timeline, RANGE, NO_SELECTED_EVENT, SIX_LINES).lanes)).toEqual(["n1", "ensemble"]);
  });
});
