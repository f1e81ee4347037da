import { expect, it } from "vitest";
import { NOW, sample, SAMPLES } from "../../../gallery/samples";
import { getSelectedEntry } from "../../../src/features/overview/summary_entries";
import { layoutTimeline } from "../../../src/features/overview/timeline_layout";
import type { TimelineEvent } from "../../../src/live/protocol";

const VIEWPORT = { width: 912, gutter: 92, laneHeight: 20, isNarrow: false, visibleLaneCount: 10 };

function layoutSample(name: string, durationMs = 14_000) {
  const { timeline, summary } = sample(name);
  return layoutTimeline(timeline!, { start: NOW - durationMs, end: NOW }, getSelectedEntry(summary, null), VIEWPORT);
}

it("spreads out the events of a failover so that each cause precedes its effect", () => {
  const layout = layoutSample("failover");
  const xById = Object.fromEntries(layout.events.map(({ event, x }) => [event.id, x]));
  expect(xById["m2"]! + 8).toBeLessThan(xById["m4"]!);
  expect(xById["m4"]! + 20).toBeLessThan(xById["m5"]!);
  expect(layout.labels.map(({ text }) => text)).toContain("leads +14 ms");
});

it("labels the events of a burst with their offset from its start, and other events without one", () => {
  const textById = Object.fromEntries(layoutSample("failover").labels.map(({ id, text }) => [id, text]));
  expect(textById).toMatchObject({
    m1: "killed",
    m2: "session expired",
    m4: "watch fired +6 ms",
    m7: "acknowledged +19 ms",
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
    const unresponsiveSpan = layout.spans.find(({ id }) => id === "a2s");
    const leadingSpan = layout.spans.find(({ id }) => id === "a5l");
    if (unresponsiveSpan) expect(unresponsiveSpan.right).toBeLessThanOrEqual(getEventX("m2"));
    if (leadingSpan) expect(leadingSpan.left).toBe(getEventX("m5"));
  }
});

it("labels only the most important of several overlapping events", () => {
  const events: Record<string, TimelineEvent> = {};
  for (const index of [0, 1, 2, 3]) {
    const id = `h${index}`;
    const kind = index === 2 ? "suspended" : "other";
    events[id] = { id, lane: "node-3", at: NOW - 500_000 + 60 * index, kind, label: `event ${index}` };
  }
  const timeline = { ...sample("failover").timeline!, events, spans: {} };
  const { labels } = layoutTimeline(timeline, { start: NOW - 600_000, end: NOW }, null, VIEWPORT);
  expect(labels.map(({ text }) => text)).toEqual(["event 2"]);
});

it("labels a leader's span only if its election is not shown", () => {
  const getSpanLabel = ({ labels }: ReturnType<typeof layoutTimeline>) => labels.find(({ id }) => id === "span a5l");
  expect(getSpanLabel(layoutSample("failover"))).toBeUndefined();

  const timeline = { ...sample("failover").timeline!, events: {} };
  const layout = layoutTimeline(timeline, { start: NOW - 14_000, end: NOW }, null, VIEWPORT);
  expect(getSpanLabel(layout)?.text).toBe("leads");
});
