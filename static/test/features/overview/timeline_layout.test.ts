// The timeline has one row (lane) for each client. An event is a point in a lane, a span is a bar that shows a state,
// and a link connects a cause to its effect. Events that follow each other within 50 ms form a burst, which is drawn
// magnified.
import { expect, it } from "vitest";
import { NOW } from "../../../gallery/builders/clock";
import { node } from "../../../gallery/builders/node";
import { buildTimeline } from "../../../gallery/builders/timeline";
import { layoutTimeline, type TimelineLayout } from "../../../src/features/overview/timeline_layout";
import type { Span, TimelineEvent } from "../../../src/live/protocol";

const VIEWPORT = { width: 912, gutter: 92, laneHeight: 20, isNarrow: false, visibleLaneCount: 10 };

/** Lays out the `durationMs` before now, with lanes for the ensemble and for node-1 to node-3. */
function layOut(events: TimelineEvent[], { spans = [] as Span[], durationMs = 14_000 } = {}): TimelineLayout {
  const timeline = buildTimeline([node(0), node(1), node(2)], events, spans);
  return layoutTimeline(timeline, { start: NOW - durationMs, end: NOW }, /* entry */ null, VIEWPORT);
}

const EXPIRED_AT = NOW - 7_000;
const ELECTED_AT = EXPIRED_AT + 14;

/** The leader is killed. Its session expires 4.2 s later, which starts a burst in which node-2 takes over. */
const FAILOVER: TimelineEvent[] = [
  { id: "kill", lane: "node-1", at: EXPIRED_AT - 4_200, kind: "killed", label: "killed" },
  { id: "expiry", lane: "ensemble", at: EXPIRED_AT, kind: "expired", label: "session expired", cause: "kill" },
  { id: "watch", lane: "node-2", at: EXPIRED_AT + 6, kind: "watch", label: "watch fired", cause: "expiry" },
  { id: "election", lane: "node-2", at: ELECTED_AT, kind: "leads", label: "leads", cause: "watch" },
  { id: "ack", lane: "node-3", at: EXPIRED_AT + 19, kind: "acknowledged", label: "acknowledged", cause: "election" },
];

it("spreads out the events of a failover so that each cause precedes its effect", () => {
  const layout = layOut(FAILOVER);
  const xById = Object.fromEntries(layout.events.map(({ event, x }) => [event.id, x]));
  const getGapPx = (causeId: string, effectId: string): number => xById[effectId]! - xById[causeId]!;
  // The gaps are 6 ms and 8 ms. Without magnification, 14 s span about 800 px, so each would be under one pixel.
  const CLEARLY_VISIBLE_GAP_PX = 20;
  expect(getGapPx("expiry", "watch")).toBeGreaterThan(CLEARLY_VISIBLE_GAP_PX);
  expect(getGapPx("watch", "election")).toBeGreaterThan(CLEARLY_VISIBLE_GAP_PX);
});

it("links a fired watch to its cause, but not an acknowledgment", () => {
  const { events, links } = layOut(FAILOVER);
  const getEvent = (id: string) => events.find(({ event }) => event.id === id)!;
  const linkedEffects = links.map(({ to }) => to);
  expect(linkedEffects).toContain(getEvent("watch"));
  expect(getEvent("ack").event).toMatchObject({ kind: "acknowledged", cause: "election" });
  expect(linkedEffects).not.toContain(getEvent("ack"));
});

it("labels the events of a burst with their offset from its start, and other events without one", () => {
  const textById = Object.fromEntries(layOut(FAILOVER).labels.map(({ id, text }) => [id, text]));
  expect(textById).toMatchObject({
    kill: "killed",
    expiry: "session expired",
    watch: "watch fired +6 ms",
    election: "leads +14 ms",
    ack: "acknowledged +19 ms",
  });
});

it("labels only the most important of several overlapping events", () => {
  // The events are 60 ms apart, which exceeds the 50 ms of a burst, so they are not magnified. In a range of 10 min,
  // all four then fall within one pixel. The kind "suspended" is more important than "other".
  const start = NOW - 500_000;
  const events: TimelineEvent[] = [
    { id: "h0", lane: "node-3", at: start, kind: "other", label: "event 0" },
    { id: "h1", lane: "node-3", at: start + 60, kind: "other", label: "event 1" },
    { id: "h2", lane: "node-3", at: start + 120, kind: "suspended", label: "event 2" },
    { id: "h3", lane: "node-3", at: start + 180, kind: "other", label: "event 3" },
  ];
  const { labels } = layOut(events, { durationMs: 600_000 });
  expect(labels.map(({ text }) => text)).toEqual(["event 2"]);
});

it("labels a leader's span only if its election is not shown", () => {
  const spans: Span[] = [{ id: "term", lane: "node-2", start: ELECTED_AT, kind: "leading" }];
  const getSpanLabel = ({ labels }: TimelineLayout) => labels.find(({ id }) => id === "span term");
  expect(getSpanLabel(layOut(FAILOVER, { spans }))).toBeUndefined();
  expect(getSpanLabel(layOut([], { spans }))?.text).toBe("leads");
});
