// Checks the timeline's layout for every sample state of the gallery. An event is a point in time, a span is a bar that
// shows a client's state, and a link connects a cause to its effect.
import { describe, expect, it } from "vitest";
import { NOW, sample, SAMPLES } from "../../../gallery/samples";
import { getSelectedEntry } from "../../../src/features/overview/summary_entries";
import { layoutTimeline, type TimelineLayout } from "../../../src/features/overview/timeline_layout";

const VIEWPORT = { width: 912, gutter: 92, laneHeight: 20, isNarrow: false, visibleLaneCount: 10 };

/** Lays out a sample's timeline at three zoom levels: the last 14 s, 1 min and 10 min. */
function layOutAtEachZoom(sampleName: string): TimelineLayout[] {
  const { timeline, summary } = sample(sampleName);
  // A summary entry describes a chain of related events, such as a failover. The layout numbers those events.
  const latestSummaryEntry = getSelectedEntry(summary, /* entryId */ null);
  return [14_000, 60_000, 600_000].map((durationMs) =>
    layoutTimeline(timeline!, { start: NOW - durationMs, end: NOW }, latestSummaryEntry, VIEWPORT),
  );
}

const samplesWithTimeline = Object.keys(SAMPLES).filter((name) => sample(name).timeline);

it.each(samplesWithTimeline)("orders events from left to right, with causes before their effects: %s", (name) => {
  for (const { links, events } of layOutAtEachZoom(name)) {
    for (const { from, to } of links) expect(from.x).toBeLessThanOrEqual(to.x);
    const positions = events.map(({ x }) => x);
    expect(positions).toEqual([...positions].sort((a, b) => a - b));
  }
});

describe("the spans of a failover", () => {
  // In the sample "failover", the leader is unresponsive until its session expires. A successor is then elected.
  const failover = sample("failover").timeline!;
  const expiry = Object.values(failover.events).find(({ kind }) => kind === "expired")!;
  const election = Object.values(failover.events).find(({ kind }) => kind === "leads")!;
  const unresponsiveSpanId = Object.values(failover.spans).find(({ end }) => end === expiry.at)!.id;
  const successorSpanId = Object.values(failover.spans).find(({ start }) => start === election.at)!.id;

  // Several other samples include this failover, with the same IDs.
  const samplesWithFailover = samplesWithTimeline.filter((name) => successorSpanId in sample(name).timeline!.spans);

  it.each(samplesWithFailover)("end by the expiry and start at the election: %s", (name) => {
    for (const { events, spans } of layOutAtEachZoom(name)) {
      const getEventX = (id: string) => events.find(({ event }) => event.id === id)!.x;
      const getSpan = (id: string) => spans.find((span) => span.id === id)!;
      expect(getSpan(unresponsiveSpanId).right).toBeLessThanOrEqual(getEventX(expiry.id));
      expect(getSpan(successorSpanId).left).toBe(getEventX(election.id));
    }
  });
});
