import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { repeat } from "lit/directives/repeat.js";
import { renderMessage } from "../../format/names";
import { capitalize } from "../../format/text";
import { formatPointInTime } from "../../format/times";
import type { Event } from "../../live/protocol";
import { encode } from "../../live/topics";
import { formatExactTime, timeTravelLink } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { renderLink } from "../../ui/links";
import { TopicController } from "../../ui/topic_controller";
import "./event_feed.css";

/** A shorter interval is within the precision of a time that is shown to the second. */
const MIN_DISPLAYED_INTERVAL_MS = 2_000;
/** The history uses the servers' timestamps, which differ slightly from when Zooscope received the changes. */
const HISTORY_MARGIN_MS = 5_000;

/** Whether an event counts changes to znodes. Most of these are routine. */
export function isChangeSummary({ kind }: Event): boolean {
  return ["znodes-created", "znodes-changed", "znodes-deleted", "acls-changed"].includes(kind);
}

/** Returns the time that an event is listed under. As in the bridge, that is the start of a change summary. */
export function getRowTime(event: Event): number {
  return isChangeSummary(event) ? (event.earliest ?? event.at) : event.at;
}

/** Returns "between 03:12:09 and 03:12:40" if only that much is known about the time of an event, and otherwise "". */
export function formatInterval({ at, earliest = at }: Pick<Event, "at" | "earliest">, now: number): string {
  if (at - earliest < MIN_DISPLAYED_INTERVAL_MS) return "";
  return `between ${formatExactTime(earliest, now)} and ${formatExactTime(at, now)}`;
}

/** The recent events, newest first. The bridge selects them, and the Activity page has the others. */
@customElement("zs-event-feed")
export class EventFeed extends AppComponent {
  /** Limits the events to a subtree, such as an application's. */
  @property() path = "";
  /** Shows only the newest event that is not a change summary. */
  @property({ type: Boolean }) latestOnly = false;

  /** Only the whole feed is recorded, so time travel filters that one instead. */
  private readonly feed = new TopicController(this, () =>
    this.path && !this.view.playback ? (`events?path=${encode(this.path)}` as const) : "events",
  );

  protected override render(): unknown {
    const { events: feedEvents = [], has_more: hasMore } = this.feed.value ?? {};
    const needsFilter = this.path && this.view.playback;
    const events = needsFilter ? feedEvents.filter(({ application }) => application === this.path) : feedEvents;
    if (this.latestOnly) {
      const latest = events.find((event) => !isChangeSummary(event));
      return latest ? html`<div class="latest-event">${renderEvents(this, [latest])}</div>` : nothing;
    }
    if (!this.feed.value) return html`<p class="events-note">${this.feed.error?.message ?? "No data."}</p>`;
    const target = { page: "activity", params: this.path ? { path: this.path } : {} } as const;
    return html`<div class="event-feed">
      ${events.length ? renderEvents(this, events) : html`<p class="events-note">${needsFilter ? "No recent events were recorded." : "No events yet."}</p>`}
      ${hasMore && !this.view.playback ? renderLink(this, target, "More events", "text-link") : nothing}
    </div>`;
  }
}

/** Renders one row for each event, in the given order. */
export function renderEvents(host: AppComponent, events: readonly Event[]): TemplateResult {
  return html`<ol class="events">
    ${repeat(
      events,
      ({ id }) => id,
      (event) => renderRow(host, event),
    )}
  </ol>`;
}

function renderRow(host: AppComponent, event: Event): TemplateResult {
  const { view } = host;
  const { message = "" } = event;
  const at = getRowTime(event);
  const interval = formatInterval(event, view.now);
  return html`<li data-kind=${event.kind} data-change-summary=${isChangeSummary(event)}>
    <time>${timeTravelLink(view, at, formatPointInTime(at, view.now))}</time>
    <p>
      ${renderMessage(message)} ${renderSubjectLink(host, event)}
      ${interval ? html`<small>${capitalize(interval)}</small>` : nothing}
    </p>
  </li>`;
}

function renderSubjectLink(host: AppComponent, event: Event): unknown {
  const { view, services } = host;
  const { at, earliest = at, incident, application, server, session, path } = event;
  if (incident) {
    if (incident === services.query.getParam("incident")) return nothing;
    return renderLink(host, { page: "health", params: { incident } }, "Incident", "text-link");
  }
  if (path && isChangeSummary(event)) {
    const range = { from: earliest - HISTORY_MARGIN_MS, to: at + HISTORY_MARGIN_MS };
    const showChanges = () => services.navigation.showChanges(path, range);
    return html`<button class="text-link" @click=${showChanges}>History</button>`;
  }
  const isOpen = view.page === "overview" && view.group === application;
  if (application && !isOpen) return renderLink(host, { group: application }, "Application", "text-link");
  const hasSessionEnded = event.kind === "session-expired" || (event.kind === "member-left" && event.detail);
  if (session && hasSessionEnded)
    return renderLink(host, { page: "sessions", params: { tab: "ended", ended: session } }, "Session", "text-link");
  return server ? renderLink(host, { server }, "Server", "text-link") : nothing;
}
