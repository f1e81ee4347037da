// The timeline has one row (lane) for each client. An event is a point in a lane, a span is a bar that shows a state,
// and a link connects a cause to its effect. A burst is a series of events so close together that it is magnified.
import { expect, it } from "vitest";
import { NOW, sample, SAMPLES } from "../../../gallery/samples";
import { getSelectedEntry } from "../../../src/features/overview/summary_entries";
import { layoutTimeline } from "../../../src/features/overview/timeline_layout";
import type { TimelineEvent } from "../../../src/live/protocol";

const VIEWPORT = { width: 912, gutter: 92, laneHeight: 20, isNarrow: false, visibleLaneCount: 10 };

const SAMPLE_RANGE_MS = 14_000;

/** A leader is killed. Its session expires 4.2 s later, which starts a burst that elects a successor. */
const FAILOVER = sample("failover").timeline!;
const findEvent = (kind: TimelineEvent["kind"]): TimelineEvent =>
  Object.values(FAILOVER.events).find((event) => event.kind === kind)!;
const KILL = findEvent("killed");
const EXPIRY = findEvent("expired");
const WATCH = findEvent("watch");
const ELECTION = findEvent("leads");
const ACKNOWLEDGMENT = findEvent("acknowledged");

const SPANS = Object.values(FAILOVER.spans);
const UNRESPONSIVE_SPAN = SPANS.find(({ start, end }) => start === KILL.at && end === EXPIRY.at)!;
const SUCCESSOR_LEADING_SPAN = SPANS.find(({ kind, start }) => kind === "leading" && start === ELECTION.at)!;

function layoutSample(name: string, durationMs = SAMPLE_RANGE_MS) {
  const { timeline, summary } = sample(name);
  return layoutTimeline(timeline!, { start: NOW - durationMs, end: NOW }, getSelectedEntry(summary, null), VIEWPORT);
}

it("spreads out the events of a failover so that each cause precedes its effect", () => {
  const layout = layoutSample("failover");
  const xById = Object.fromEntries(layout.events.map(({ event, x }) => [event.id, x]));
  const getGapPx = (causeId: string, effectId: string): number => xById[effectId]! - xById[causeId]!;
  // These events are milliseconds apart, which is under one pixel without magnification. The limits are loose.
  expect(getGapPx(EXPIRY.id, WATCH.id)).toBeGreaterThan(8);
  expect(getGapPx(WATCH.id, ELECTION.id)).toBeGreaterThan(20);
  expect(layout.labels.map(({ text }) => text)).toContain(`leads +${ELECTION.at - EXPIRY.at} ms`);
});

it("links a fired watch to its cause, but not an acknowledgment", () => {
  const { events, links } = layoutSample("failover");
  const getEvent = (id: string) => events.find(({ event }) => event.id === id)!;
  const linkedEffects = links.map(({ to }) => to);
  expect(linkedEffects).toContain(getEvent(WATCH.id));
  expect(getEvent(ACKNOWLEDGMENT.id).event).toMatchObject({ kind: "acknowledged", cause: ELECTION.id });
  expect(linkedEffects).not.toContain(getEvent(ACKNOWLEDGMENT.id));
});

it("labels the events of a burst with their offset from its start, and other events without one", () => {
  const textById = Object.fromEntries(layoutSample("failover").labels.map(({ id, text }) => [id, text]));
  expect(textById).toMatchObject({
    [KILL.id]: "killed",
    [EXPIRY.id]: "session expired",
    [WATCH.id]: `watch fired +${WATCH.at - EXPIRY.at} ms`,
    [ACKNOWLEDGMENT.id]: `acknowledged +${ACKNOWLEDGMENT.at - EXPIRY.at} ms`,
  });
});

it.each(Object.keys(SAMPLES))("keeps events in order and aligns spans with their events: %s", (name) => {
  if (!sample(name).timeline) return;
  for (const durationMs of [14_000, 60_000, 600_000]) {
    const layout = layoutSample(name, durationMs);
    for (const { from, to } of layout.links) expect(from.x).toBeLessThanOrEqual(to.x);
    const positions = layout.events.map(({ x }) => x);
    expect(positions).toEqual([...positions].sort((a, b) => a - b));

    const getEventX = (id: string) => layout.events.find(({ event }) => event.id === id)!.x;
    // Only the samples that are based on "failover" have these spans.
    const unresponsiveSpan = layout.spans.find(({ id }) => id === UNRESPONSIVE_SPAN.id);
    const leadingSpan = layout.spans.find(({ id }) => id === SUCCESSOR_LEADING_SPAN.id);
    if (unresponsiveSpan) expect(unresponsiveSpan.right).toBeLessThanOrEqual(getEventX(EXPIRY.id));
    if (leadingSpan) expect(leadingSpan.left).toBe(getEventX(ELECTION.id));
  }
});

it("labels only the most important of several overlapping events", () => {
  // The events are 60 ms apart in a range of 10 min, so they overlap. "suspended" is more important than "other".
  const events: Record<string, TimelineEvent> = {};
  for (const index of [0, 1, 2, 3]) {
    const id = `h${index}`;
    const kind = index === 2 ? "suspended" : "other";
    events[id] = { id, lane: "node-3", at: NOW - 500_000 + 60 * index, kind, label: `event ${index}` };
  }
  const timeline = { ...FAILOVER, events, spans: {} };
  const { labels } = layoutTimeline(timeline, { start: NOW - 600_000, end: NOW }, null, VIEWPORT);
  expect(labels.map(({ text }) => text)).toEqual(["event 2"]);
});

it("labels a leader's span only if its election is not shown", () => {
  const getSpanLabel = ({ labels }: ReturnType<typeof layoutTimeline>) =>
    labels.find(({ id }) => id === `span ${SUCCESSOR_LEADING_SPAN.id}`);
  expect(getSpanLabel(layoutSample("failover"))).toBeUndefined();

  const timeline = { ...FAILOVER, events: {} };
  const layout = layoutTimeline(timeline, { start: NOW - SAMPLE_RANGE_MS, end: NOW }, null, VIEWPORT);
  expect(getSpanLabel(layout)?.text).toBe("leads");
});
