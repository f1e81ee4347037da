import { html, nothing, type TemplateResult } from "lit";
import { customElement, property, state } from "lit/decorators.js";
import { repeat } from "lit/directives/repeat.js";
import { renderMessage } from "../../format/names";
import { capitalize } from "../../format/text";
import { formatPointInTime } from "../../format/times";
import type { ErrorInfo, Event, Events } from "../../live/protocol";
import { encode } from "../../live/topics";
import { formatExactTime, timeTravelLink } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { errorNote } from "../../ui/form";
import { renderLink } from "../../ui/links";
import { TopicController } from "../../ui/topic_controller";
import "./event_feed.css";

/** A shorter interval is within the precision of a time that is shown to the second. */
const MIN_DISPLAYED_INTERVAL_MS = 2_000;
/** The history uses the servers' timestamps, which differ slightly from when Zooscope received the changes. */
const HISTORY_MARGIN_MS = 5_000;

/** Whether an event counts changes to znodes. Most of these are routine. */
export function isBurst({ kind }: Event): boolean {
  return ["znodes-created", "znodes-changed", "znodes-deleted", "acls-changed"].includes(kind);
}

/** Returns the time that an event is listed under. Like the bridge's feed, this places a burst at its start. */
function getRowTime(event: Event): number {
  return isBurst(event) ? (event.earliest ?? event.at) : event.at;
}

/** Returns "between 03:12:09 and 03:12:40" if only that much is known about the time of an event, and otherwise "". */
export function formatInterval({ at, earliest = at }: Pick<Event, "at" | "earliest">, now: number): string {
  if (at - earliest < MIN_DISPLAYED_INTERVAL_MS) return "";
  return `between ${formatExactTime(earliest, now)} and ${formatExactTime(at, now)}`;
}

/** The recent events, newest first. The bridge selects them, and the user can load the others. */
@customElement("zs-event-feed")
export class EventFeed extends AppComponent {
  /** Limits the events to a subtree, such as an application's. */
  @property() path = "";
  /** Shows only the newest event that is not a burst. */
  @property({ type: Boolean }) latestOnly = false;
  /** The pages of the event log that the user has loaded, and the path that they are about. */
  @state() private log: (Required<Events> & { path: string }) | null = null;
  @state() private loadError: ErrorInfo | null = null;

  /** Only the whole feed is recorded, so time travel filters that one instead. */
  private readonly feed = new TopicController(this, () =>
    this.path && !this.view.playback ? (`events?path=${encode(this.path)}` as const) : "events",
  );

  protected override willUpdate(): void {
    // The log is read in the present, so it would mix later events into a past view.
    if (this.view.playback || this.log?.path !== this.path) this.log = null;
  }

  protected override render(): unknown {
    const { events: feedEvents = [], has_more: feedHasMore } = this.feed.value ?? {};
    const needsFilter = this.path && this.view.playback;
    const recent = needsFilter ? feedEvents.filter(({ application }) => application === this.path) : feedEvents;
    if (this.latestOnly) {
      const latest = recent.find((event) => !isBurst(event));
      return latest ? html`<div class="latest-event">${renderEvents(this, [latest])}</div>` : nothing;
    }
    if (!this.feed.value) return html`<p class="events-note">${this.feed.error?.message ?? "No data."}</p>`;
    const eventsById = new Map([...(this.log?.events ?? []), ...recent].map((event) => [event.id, event]));
    const events = this.log ? [...eventsById.values()].sort((a, b) => getRowTime(b) - getRowTime(a)) : recent;
    const hasMore = !this.view.playback && (this.log?.has_more ?? feedHasMore);
    const moreButton = html`<button class="text-link" @click=${this.loadMore}>Show more events</button>`;
    return html`<div class="event-feed">
      ${events.length ? renderEvents(this, events) : html`<p class="events-note">No events yet.</p>`}
      ${errorNote(this.loadError)} ${hasMore ? moreButton : nothing}
    </div>`;
  }

  /** Loads the next page of the log. The first page starts at the present, because the feed omits some events. */
  private readonly loadMore = async (): Promise<void> => {
    const { path } = this;
    const loaded = this.log?.events ?? [];
    const oldest = loaded.at(-1);
    const query = { path: path || undefined, to: oldest && Math.ceil(oldest.at) };
    const { ok, value, error } = await this.services.api.request("GET", "/api/events", { query });
    this.loadError = error;
    if (ok) this.log = { path, events: [...loaded, ...(value.events ?? [])], has_more: value.has_more ?? false };
  };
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
  return html`<li data-kind=${event.kind} data-burst=${isBurst(event)}>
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
  if (path && isBurst(event)) {
    const range = { from: earliest - HISTORY_MARGIN_MS, to: at + HISTORY_MARGIN_MS };
    const showChanges = () => services.navigation.showChanges(path, range);
    return html`<button class="text-link" @click=${showChanges}>History</button>`;
  }
  const isOpen = view.page === "overview" && view.group === application;
  if (application && !isOpen) return renderLink(host, { group: application }, "Application", "text-link");
  if (session && event.kind === "session-expired")
    return renderLink(host, { page: "sessions", params: { tab: "ended", ended: session } }, "Session", "text-link");
  return server ? renderLink(host, { server }, "Server", "text-link") : nothing;
}
