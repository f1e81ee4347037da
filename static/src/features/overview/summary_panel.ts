// The summary is a list of entries. Each entry is one sentence about a chain of related events, such as a failover.
// This panel shows one entry at a time. A `SummaryPosition` is that entry and its place in the list.
import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { escapeInvisible } from "../../format/names";
import { formatDuration, formatTimeAgo } from "../../format/times";
import type { ViewState } from "../../live/view";
import { timeTravelLink } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock_controller";
import { icon } from "../../ui/icons";
import { ADD_NODE } from "./actions";
import { renderDismissButton } from "./dismiss_nodes";
import { overviewHooks } from "./extensions";
import { getNextEntryId, getSummaryPosition, type SummaryPosition } from "./summary_entries";
import { getSentenceLength, renderSentence } from "./summary_sentence";
import "./summary.css";

/** The maximum number of characters for each length class. See `classifyLength`. */
const MAX_CHARACTERS = { short: 120, medium: 150, long: 240 };
const MIN_DISPLAYED_AGE_MS = 1_000;

/** The headline of the overview: one sentence about what has just happened. */
@customElement("zs-summary")
export class SummaryPanel extends AppComponent {
  constructor() {
    super();
    new ClockController(this);
  }

  protected override render(): TemplateResult {
    return renderSummary(this.view);
  }
}

export function renderSummary(view: ViewState): TemplateResult {
  const position = getSummaryPosition(view);
  const length = getSentenceLength(position?.entry.parts ?? []);
  const header = position
    ? [renderTime(view, position), renderNavigation(view, position)]
    : html`<b>${view.status ? "So far" : "…"}</b>`;
  return html`<div class="summary">
    <div class="summary-text">
      <div class="summary-header">${header}</div>
      <p class="headline" data-length=${classifyLength(length)}>
        ${position ? renderSentence(view, position.entry.parts) : getEmptyMessage(view)}
      </p>
    </div>
    <div class="summary-actions">${renderAddButton(view)}${renderDismissButton(view)}</div>
  </div>`;
}

/** Returns a sentence's length class. The style sheet sets longer sentences in smaller type, so that they fit. */
function classifyLength(characters: number): string {
  if (characters > MAX_CHARACTERS.long) return "very-long";
  if (characters > MAX_CHARACTERS.medium) return "long";
  return characters > MAX_CHARACTERS.short ? "medium" : "short";
}

function renderTime(view: ViewState, { entry, nextId }: SummaryPosition): TemplateResult {
  // An entry is open while more of its events are expected, such as a pending session expiry.
  const time = entry.open ? entry.at : (entry.end ?? entry.at);
  const ageMs = view.now - time;
  const link = timeTravelLink(view, time);
  // During playback, "now" and "ago" would be read as relative to the present.
  if (view.playback)
    return html`<b>${link}</b>
      <span>${ageMs < MIN_DISPLAYED_AGE_MS ? nothing : `${formatDuration(ageMs)} earlier`}</span>`;
  const isLatest = nextId === null;
  if (entry.open && isLatest) return html`<b>Now</b> <span>since ${link}</span>`;
  return html`<b>${isLatest ? "Last event" : "Earlier"}</b>
    <span>${link}<span class="ago">, ${formatTimeAgo(ageMs)}</span></span>`;
}

function renderNavigation(view: ViewState, { index, count, previousId, nextId }: SummaryPosition): TemplateResult {
  const show = (id: string | null): void => view.dispatch({ type: "show-event-chain", id });
  return html`
    <button
      aria-label="Previous event"
      data-tooltip="Previous event ([)"
      ?disabled=${!previousId}
      @click=${() => show(previousId)}
    >
      ${icon("i-left")}
    </button>
    <button
      aria-label="Next event"
      data-tooltip="Next event (])"
      ?disabled=${!nextId}
      @click=${() => show(getNextEntryId(view))}
    >
      ${icon("i-right")}
    </button>
    ${
      nextId === null
        ? nothing
        : html`<span>${index + 1} of ${count}</span>
            <button class="back-to-live" @click=${() => show(null)}>Latest</button>`
    }
  `;
}

function getEmptyMessage({ status, diagram }: ViewState): string {
  if (!status || status.state === "connecting") return "Waiting for ZooKeeper.";
  // A group is an election, a lock or a list of members. `diagram.group` is the displayed group, and `diagram.followed`
  // is the default one. For any group but the default, the summary has only that group's events.
  if (diagram?.group && diagram.group !== diagram.followed)
    return `No recent events in ${escapeInvisible(diagram.group)}.`;
  return `Watching ${status.cluster}. No events yet.`;
}

/** Renders the button that starts another node (a client process). It exists only in the demo lab. */
function renderAddButton(view: ViewState): TemplateResult | typeof nothing {
  const { method } = ADD_NODE;
  if (!view.permissions.has(method) || !view.status?.lab || overviewHooks.hidesAddButton(view)) return nothing;
  // A running action is listed as "method id". This action has no target, so the key ends with the space.
  const isBusy = view.runningActions.has(`${method} `);
  return html`<button
    class="add-node"
    data-tooltip="Starts a new node, which joins at the end of the line (a)"
    ?disabled=${view.connection.stale}
    aria-busy=${isBusy}
    @click=${() => isBusy || view.dispatch({ type: "run-action", method, id: "" })}
  >
    ${icon(ADD_NODE.icon)}<span>${isBusy ? "Adding" : "Add node"}</span>
  </button>`;
}
