// Draws the timeline's lanes: one for the ensemble, one for each node, and one for other znodes. A lane has spans,
// which are periods in one state, and events. An event that the summary mentions is drawn as the marker of its step.
import { html, nothing, type TemplateResult } from "lit";
import { repeat } from "lit/directives/repeat.js";
import { escapeInvisible } from "../../format/names";
import { renderDistinctName } from "../../format/truncated_names";
import { formatZxid } from "../../format/numbers";
import { formatDuration, formatTimeOfDay } from "../../format/times";
import type { Lane, Span, SummaryEntry, Timeline, TimelineEvent } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { renderStepMarker } from "../../ui/step_marker";
import { styles } from "../../ui/styles_directive";
import { type TimelineRange, toPercent } from "./range";
import "./lanes.css";

/** With more lanes than this, some are out of view, so those that the summary mentions move to the top. */
const MAX_UNSORTED_LANES = 6;

/** Renders the lanes that have something to show in `range`. `entry` is the summary's current chain of events. */
export function renderLanes(
  view: ViewState,
  timeline: Timeline,
  range: TimelineRange,
  entry: SummaryEntry | null,
): unknown {
  const stepNumbers = new Map(entry?.markers?.map(({ event, number }) => [event, number]));
  const events = Object.values(timeline.events)
    .filter(({ at }) => at >= range.start && at <= range.end)
    .toSorted((a, b) => a.at - b.at);
  const spans = Object.values(timeline.spans).filter(
    ({ start, end = Infinity }) => start < range.end && end > range.start,
  );
  const steps = events
    .filter(({ id }) => stepNumbers.has(id))
    .toSorted((a, b) => a.at - b.at || stepNumbers.get(a.id)! - stepNumbers.get(b.id)!);

  const usedIds = new Set(["ensemble", ...[...events, ...spans].map(({ lane }) => lane)]);
  const lanes = timeline.lanes.filter(({ id }) => usedIds.has(id));
  const names = timeline.lanes.map(({ name }) => name);
  const getRank = ({ id }: Lane): number => {
    if (id === "ensemble") return 0;
    return lanes.length > MAX_UNSORTED_LANES && steps.some(({ lane }) => lane === id) ? 1 : 2;
  };

  const renderSpan = ({ kind, start, end = Infinity }: Span): TemplateResult => {
    const position = { left: `${toPercent(range, start)}%`, right: `${100 - toPercent(range, end)}%` };
    return html`<i class="span is-${kind}" data-tooltip=${SPAN_LABELS[kind]} style=${styles(position)}></i>`;
  };
  const renderEvent = (event: TimelineEvent, style: Record<string, string>, content: unknown): TemplateResult => {
    const description = describeEvent(event, timeline);
    return html`<button
      class="timeline-event is-${event.kind}"
      tabindex="-1"
      aria-label=${content === nothing ? description : nothing}
      aria-description=${content === nothing ? nothing : description}
      data-tooltip=${description}
      data-at=${event.at}
      style=${styles(style)}
      @click=${() => view.recording && view.dispatch({ type: "seek", at: event.at, after: true })}
    >
      ${content}
    </button>`;
  };
  // The steps of a lane stand in a row, and each is as wide as the time until the next, so they cannot overlap.
  const renderSteps = (laneSteps: TimelineEvent[]): TemplateResult => {
    const positions = [...laneSteps.map(({ at }) => toPercent(range, at)), 100];
    const renderStep = (event: TimelineEvent, index: number): TemplateResult => {
      const label = html`<span class="step-label">${escapeInvisible(event.short_label || event.label)}</span>`;
      const width = `${positions[index + 1]! - positions[index]!}%`;
      return renderEvent(event, { "--width": width }, html`${renderStepMarker(stepNumbers.get(event.id)!)}${label}`);
    };
    return html`<div class="lane-steps" style=${styles({ "--start": `${positions[0]}%` })}>
      ${laneSteps.map(renderStep)}
    </div>`;
  };
  const renderLane = ({ id, name }: Lane): TemplateResult => {
    const isSelected = view.selection?.kind === "node" && view.selection.id === id;
    const laneSteps = steps.filter(({ lane }) => lane === id);
    return html`<div class="lane ${id === "ensemble" ? "of-ensemble" : ""} ${isSelected ? "selected" : ""}">
      <bdi class="lane-name">${renderDistinctName(name, names)}</bdi>
      <div class="lane-track">
        ${spans.filter(({ lane, kind }) => lane === id || kind === "gap").map(renderSpan)}
        ${repeat(
          events.filter((event) => event.lane === id && !stepNumbers.has(event.id)),
          (event) => event.id,
          (event) => renderEvent(event, { left: `${toPercent(range, event.at)}%` }, nothing),
        )}
        ${laneSteps.length ? renderSteps(laneSteps) : nothing}
      </div>
    </div>`;
  };
  return repeat(
    lanes.toSorted((a, b) => getRank(a) - getRank(b)),
    ({ id }) => id,
    renderLane,
  );
}

const SPAN_LABELS: Record<Span["kind"], string> = {
  alive: "Running",
  leading: "Leads",
  unresponsive: "No heartbeats, but the session has not expired yet",
  paused: "Paused",
  down: "A server is down",
  gap: "No data: Zooscope was not connected",
};

/** Returns the event's exact time, label, delay after its cause, zxid and path. */
function describeEvent(event: TimelineEvent, timeline: Timeline): string {
  const cause = timeline.events[event.cause ?? ""];
  const parts = [
    formatTimeOfDay(event.at, 3),
    escapeInvisible(event.label),
    cause && event.delay_ms ? `${formatDuration(event.delay_ms)} after “${escapeInvisible(cause.label)}”` : "",
    event.zxid ? `zxid ${formatZxid(event.zxid)}` : "",
    escapeInvisible(event.path ?? ""),
  ];
  return parts.filter(Boolean).join(" · ");
}
