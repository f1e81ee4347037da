// Tests the order of the timeline's lanes (rows). There is one for each node (client process), one for the ensemble and
// one for all znodes. The last argument of `orderLanes` and `limitLanes` is the number of lines that are available.
import { expect, it } from "vitest";
import { describeCollapsedLanes, orderLanes, limitLanes } from "../../../src/features/overview/lane_order";
import { describeHiddenLanes } from "../../../src/features/overview/timeline_fit";
import type { SummaryEntry, Span, Timeline } from "../../../src/live/protocol";

const RANGE = { start: 1_000, end: 2_000 };

/**
 * Builds a timeline in which `leaderId` leads. The nodes in `dead` exited before the range, those in `later` started
 * after it, and the others run throughout. A span is a period during which a lane was in one state.
 */
function createTimeline(lanes: string[], dead: string[] = [], leaderId = "", later: string[] = []): Timeline {
  const spans: Record<string, Span> = {};
  for (const lane of lanes) {
    if (dead.includes(lane)) spans[`a ${lane}`] = { id: `a ${lane}`, lane, kind: "alive", start: 0, end: 900 };
    else if (later.includes(lane)) spans[`a ${lane}`] = { id: `a ${lane}`, lane, kind: "alive", start: 5_000 };
    else if (lane !== "znodes") spans[`a ${lane}`] = { id: `a ${lane}`, lane, kind: "alive", start: 0 };
  }
  if (leaderId) spans["l"] = { id: "l", lane: leaderId, kind: "leading", start: 100 };
  return { lanes: lanes.map((id) => ({ id, name: id })), spans, events: {} } as Timeline;
}
const ids = (lanes: { id: string }[]): string[] => lanes.map(({ id }) => id);
const NODES = ["n1", "n2", "n3", "n4", "n5", "n6", "n7", "n8"];
const DEAD = ["n1", "n2", "n3", "n4"];
/** Builds the summary of an event that involves the given nodes. */
const entryAbout = (...lanes: string[]): SummaryEntry =>
  ({
    id: "c",
    at: 1_500,
    marks: lanes.map((ref, i) => ({ n: i + 1, at: 1_500, on: "node", ref })),
  }) as SummaryEntry;

it("keeps the original order if all lanes fit", () => {
  expect(ids(orderLanes(createTimeline([...NODES, "ensemble", "znodes"], [], "n5"), RANGE, null, 10).lanes)).toEqual([
    ...NODES,
    "ensemble",
    "znodes",
  ]);
});

it("collapses nodes that exited before the range into one line", () => {
  const timeline = createTimeline([...NODES, "ensemble"], DEAD, "n5");
  const { lanes, collapsed } = orderLanes(timeline, RANGE, null, 10);
  expect(ids(lanes)).toEqual(["n5", "n6", "n7", "n8", "ensemble"]);
  expect(ids(collapsed)).toEqual(DEAD);
  expect(describeCollapsedLanes(collapsed, timeline, RANGE)).toBe("4 exited: n1, n2, n3 and n4");
  expect(describeCollapsedLanes(collapsed.slice(0, 1), timeline, RANGE)).toBe("1 exited: n1");
});

it("does not collapse an exited node that the summary entry refers to", () => {
  expect(
    ids(orderLanes(createTimeline([...NODES, "ensemble"], DEAD, "n5"), RANGE, entryAbout("n2"), 10).lanes),
  ).toContain("n2");
});

it("does not describe a node that started after the range as exited", () => {
  const timeline = createTimeline(["n1", "n2", "ensemble"], [], "", ["n2"]);
  expect(describeCollapsedLanes(orderLanes(timeline, RANGE, null, 10).collapsed, timeline, RANGE)).toBe(
    "1 not running at that time: n2",
  );
});

it("puts the leader first if not all lanes fit, then involved nodes, then running nodes", () => {
  const { lanes } = orderLanes(createTimeline([...NODES, "znodes", "ensemble"], [], "n5"), RANGE, entryAbout("n7"), 6);
  expect(ids(lanes).slice(0, 3)).toEqual(["n5", "n7", "n1"]);
});

it("always keeps the ensemble visible above the scroll button", () => {
  for (let visibleCount = 2; visibleCount < 12; visibleCount++) {
    const { lanes } = orderLanes(
      createTimeline([...NODES, "znodes", "ensemble"], [], "n5"),
      RANGE,
      entryAbout(...NODES),
      visibleCount,
    );
    // If some lanes do not fit, a scroll button covers the last line.
    const visibleLaneCount = lanes.length > visibleCount ? visibleCount - 1 : visibleCount;
    expect(ids(lanes).slice(0, visibleLaneCount), `with ${visibleCount} lines`).toContain("ensemble");
    expect(new Set(ids(lanes)).size, "all ten lanes must still be listed").toBe(10);
  }
});

// The order of importance is: the leader, involved nodes, running nodes, the ensemble, the znodes. The ensemble is
// always kept, though. The lanes that remain keep their original order.
it("prefers the leader and the ensemble to exited nodes when limiting the lanes", () => {
  const laneIds = ids(
    limitLanes(createTimeline([...NODES, "znodes", "ensemble"], DEAD, "n5"), RANGE, entryAbout("n8"), 6).lanes,
  );
  expect(laneIds).toEqual(["n5", "n6", "n7", "n8", "znodes", "ensemble"]);
});

it("keeps the leader and the ensemble, and drops other running nodes, when limiting the lanes", () => {
  expect(ids(limitLanes(createTimeline([...NODES, "znodes", "ensemble"], [], "n8"), RANGE, null, 6).lanes)).toEqual([
    "n1",
    "n2",
    "n3",
    "n4",
    "n8",
    "ensemble",
  ]);
});

it("keeps all lanes if there are fewer than the limit", () => {
  expect(ids(limitLanes(createTimeline(["n1", "ensemble"], [], "n1"), RANGE, null, 6).lanes)).toEqual([
    "n1",
    "ensemble",
  ]);
});

it("names up to three lanes that are scrolled out of view", () => {
  // The second argument of `describeHiddenLanes` is the number of visible lanes.
  const rows = NODES.map((id) => ({ lane: { id, name: id }, y: 0 }));
  expect(describeHiddenLanes({ rows, collapsedRow: null }, 7)).toBe("1 more lane: n8");
  expect(describeHiddenLanes({ rows, collapsedRow: null }, 3)).toBe("5 more lanes: n4, n5, n6 and 2 more");
  // All eight lanes are visible, and only the line that lists the exited nodes is hidden.
  expect(describeHiddenLanes({ rows, collapsedRow: { y: 0, text: "2 exited: a and b" } }, 8)).toBe(
    "more: 2 exited: a and b",
  );
});
