// The Activity page, which filters events and changes by path and time.
import { html, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import { keyed } from "lit/directives/keyed.js";
import { formatExactTime, parsePointInTime } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { textField } from "../../ui/form_fields";
import { type ActivityFilter, renderChangeTable } from "./activity_lists";
import "../../ui/styles/status_page.css";
import "./page.css";

const HOUR_MS = 3_600_000;
const MAX_TIMESTAMP_MS = Date.UTC(9999, 0);
const TIME_ERROR = "Enter a time such as 22:00, yesterday 22:00 or 3 Mar 22:00.";

type FieldTexts = Partial<Record<keyof ActivityFilter, string>>;

@customElement("zs-activity-page")
export class ActivityPage extends AppComponent {
  /** What the user has typed, but not applied yet. */
  @state() private edits: FieldTexts = {};
  @state() private errors: FieldTexts = {};

  constructor() {
    super();
    this.observe(() => this.services.query);
  }

  private get filter(): ActivityFilter {
    const { query } = this.services;
    const getTime = (name: string): number | undefined => {
      const timeMs = Number(query.getParam(name));
      return timeMs > 0 && timeMs < MAX_TIMESTAMP_MS ? timeMs : undefined;
    };
    return { path: query.getParam("path") || undefined, from: getTime("from"), to: getTime("to") };
  }

  protected override render(): TemplateResult {
    const { view, filter } = this;
    const recordedLists = html`<section aria-label="Events">
        <header class="status-header"><h2>Events</h2></header>
        <zs-event-feed></zs-event-feed>
      </section>
      ${renderChangeTable()}`;
    const lists = html`<zs-activity-events .filter=${filter}></zs-activity-events>
      <zs-activity-changes .filter=${filter}></zs-activity-changes>`;
    return html`<div class="activity-page">
      <h1 class="title">Activity <span role="status">${this.describeMode()}</span></h1>
      ${view.playback ? null : this.renderFilters(filter)}
      <div class="activity-lists">${view.playback ? recordedLists : keyed(JSON.stringify(filter), lists)}</div>
    </div>`;
  }

  private describeMode(): string {
    const { playback, connection } = this.view;
    if (playback) return "Filters are available only in the live view.";
    if (connection.stale) return "The latest changes may be missing.";
    return this.filter.to ? "" : "Following live";
  }

  private renderFilters({ path = "", from, to }: ActivityFilter): TemplateResult {
    const formatTime = (timeMs?: number): string => (timeMs ? formatExactTime(timeMs, this.view.serverNow) : "");
    const renderField = (name: keyof ActivityFilter, label: string, value: string, placeholder: string) =>
      textField({
        label,
        placeholder,
        value: this.edits[name] ?? value,
        error: this.errors[name] ?? "",
        mono: name === "path",
        onInput: (text) => (this.edits = { ...this.edits, [name]: text }),
      });
    const submit = (event: Event): void => {
      event.preventDefault();
      this.apply();
    };
    const showLast = (hours: number): void => {
      const now = Math.ceil(this.services.clock.read().serverNow);
      this.apply({ from: now - hours * HOUR_MS, to: now });
    };
    return html`<form class="activity-filters" aria-label="Filters" @submit=${submit}>
      ${renderField("path", "Path", path, "/")} ${renderField("from", "From", formatTime(from), "e.g. yesterday 22:00")}
      ${renderField("to", "To", formatTime(to), "now")}
      <div class="activity-buttons">
        <button class="btn-quiet">Apply</button>
        <div class="segments" role="group" aria-label="Time range">
          <button type="button" aria-pressed=${!to} @click=${() => this.apply({ from: undefined, to: undefined })}>
            Live
          </button>
          <button type="button" @click=${() => showLast(1)}>Last hour</button>
          <button type="button" @click=${() => showLast(24)}>Last day</button>
        </div>
      </div>
    </form>`;
  }

  /** Moves the edits to the URL if they are valid. `range` overrides the typed times. */
  private apply(range?: Omit<ActivityFilter, "path">): void {
    const { from, to } = range ?? { from: this.readTime("from"), to: this.readTime("to") };
    const path = this.edits.path?.trim().replace(/\/+$/, "") ?? this.filter.path;
    const orderError = from && to && to < from ? "The end is before the start." : "";
    this.errors = {
      path: path && !path.startsWith("/") ? "A path starts with a slash." : "",
      from: from === null ? TIME_ERROR : "",
      to: to === null ? TIME_ERROR : orderError,
    };
    if (Object.values(this.errors).some(Boolean)) return;
    this.edits = {};
    for (const [name, value] of Object.entries({ path, from, to }))
      this.services.query.setParam(name, value ? String(value) : null);
  }

  /** Returns undefined for an empty field, and null for invalid input. */
  private readTime(name: "from" | "to"): number | undefined | null {
    const text = this.edits[name]?.trim();
    if (text === undefined) return this.filter[name];
    if (!text || (name === "to" && text === "now")) return undefined;
    const now = this.services.clock.read().serverNow;
    let timeMs = parsePointInTime(text, now);
    // A time without a day is in the past, unless the range would then end before its start.
    if (name === "to" && timeMs && timeMs < (this.readTime("from") ?? 0))
      timeMs = parsePointInTime(`today ${text}`, now) ?? timeMs;
    // Times are listed to the second, so the range includes all of its last one.
    return timeMs && name === "to" ? timeMs + 999 : timeMs;
  }
}
