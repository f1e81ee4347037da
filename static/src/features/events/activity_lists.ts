// The two lists of the Activity page. They keep their position for one filter, so render them with `keyed`.
import { html, nothing, type TemplateResult } from "lit";
import { customElement, property, state } from "lit/decorators.js";
import { guard } from "lit/directives/guard.js";
import type { RecordedChange } from "../../api/endpoints";
import { formatHistoryReach } from "../../format/history_reach";
import { formatCount, pluralize } from "../../format/numbers";
import { ROOT } from "../../format/paths";
import { formatDate } from "../../format/times";
import { truncateName } from "../../format/truncated_names";
import { isOnDemand } from "../../live/on_demand";
import type { Event as ClusterEvent, Events } from "../../live/protocol";
import { formatExactTime, timeTravelLink } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { errorNote } from "../../ui/form";
import { QueryParam } from "../../ui/query_param";
import { renderTable } from "../../ui/table";
import { describeChange, isStartOfHistory, toChange } from "./change_table";
import { getRowTime, isChangeSummary, renderEvents } from "./event_feed";
import { Poller } from "./poller";

/** A subtree, and a time range in ms since the epoch. Undefined means no limit. */
export interface ActivityFilter {
  path: string | undefined;
  from: number | undefined;
  to: number | undefined;
}

const PAGE_ROWS = 100;
/** The API's limit. Events have no cursor, because their intervals overlap. */
const MAX_EVENTS = 1_000;
const MAX_PATH_LENGTH = 200;

type EventKind = ClusterEvent["kind"];

const KIND_LABELS: Record<EventKind, string> = {
  "znodes-created": "Znodes created",
  "znodes-changed": "Znodes written",
  "znodes-deleted": "Znodes deleted",
  "acls-changed": "ACLs changed",
  "application-leader-elected": "Application leader elected",
  "application-leader-lost": "Application leader lost",
  "shard-leader-elected": "Shard leader elected",
  "member-joined": "Member joined",
  "member-left": "Member left",
  "session-expired": "Session expired",
  "problem-started": "Problem started",
  "problem-resolved": "Problem resolved",
  "problem-closed": "Problem closed",
  "server-unreachable": "Server unreachable",
  "server-not-serving": "Server not serving",
  "server-serving": "Server serving",
  "leader-elected": "Quorum leader elected",
  "quorum-lost": "Quorum lost",
  "quorum-restored": "Quorum restored",
  reconfigured: "Ensemble reconfigured",
  "rolling-restart-started": "Rolling restart started",
  "rolling-restart-finished": "Rolling restart finished",
  "data-lost": "Data lost",
  "data-loss-accepted": "Data loss accepted",
  "zooscope-started": "Zooscope started",
  "zooscope-disconnected": "Zooscope disconnected",
  "zooscope-connected": "Zooscope connected",
  "records-erased": "Records erased",
};

const LOADING = html`<p class="events-note">Loading…</p>`;

@customElement("zs-activity-events")
export class ActivityEvents extends AppComponent {
  @property({ attribute: false }) filter!: ActivityFilter;
  @state() private limit = PAGE_ROWS;

  private readonly kind = new QueryParam<EventKind | "">(this, "kind", "", Object.keys(KIND_LABELS) as EventKind[]);
  private readonly events = new Poller(
    this,
    () => ({ ...this.filter, kind: this.kind.value ? [this.kind.value] : undefined, limit: this.limit }),
    (query) => this.services.api.request("GET", "/api/events", { query }),
  );

  protected override render(): TemplateResult {
    const { value, error } = this.events;
    const select = ({ target }: Event) => (this.kind.value = (target as HTMLSelectElement).value as EventKind);
    const options = Object.entries({ "": "All kinds", ...KIND_LABELS }).map(
      ([kind, label]) => html`<option value=${kind} ?selected=${kind === this.kind.value}>${label}</option>`,
    );
    return html`<section aria-label="Events">
      <header class="status-header">
        <h2>Events</h2>
        <select aria-label="Kind of event" @change=${select}>
          ${options}
        </select>
      </header>
      ${errorNote(error)} ${value || error ? nothing : LOADING}
      ${value && guard([value, ...getRowInputs(this)], () => this.renderList(value))}
    </section>`;
  }

  private renderList({
    events,
    has_more: hasMore,
    complete_since: completeSince = 0,
    has_gaps: hasGaps,
  }: Events): TemplateResult {
    const { path = "", from = 0 } = this.filter;
    const listedSince = hasMore ? events.at(-1)!.at : from;
    const moreButton = html`<button class="text-link" @click=${() => (this.limit = MAX_EVENTS)}>Show more</button>`;
    const more = this.limit < MAX_EVENTS ? moreButton : "Narrow the filters to see older ones.";
    const hasWiderSummary = events.some((event) => isChangeSummary(event) && (event.path ?? "").length < path.length);
    const rows = events.toSorted((a, b) => getRowTime(b) - getRowTime(a));
    return html`<p class="activity-note">
        ${hasMore ? html`Only the newest ${formatCount(events.length)} are listed. ${more}` : nothing}
        ${listedSince < completeSince ? `Events before ${formatExactTime(completeSince, this.view.now)} may be missing.` : nothing}
        ${hasGaps ? "Zooscope’s records of this period have gaps." : nothing}
        ${hasWiderSummary ? "Changes under an ancestor may not concern this path." : nothing}
      </p>
      ${rows.length ? html`<div class="activity-rows" tabindex="0">${renderEvents(this, rows)}</div>` : html`<p class="events-note">No events match.</p>`}`;
  }
}

@customElement("zs-activity-changes")
export class ActivityChanges extends AppComponent {
  @property({ attribute: false }) filter!: ActivityFilter;
  /** The last change of each page that precedes the displayed one. */
  @state() private cursors: readonly RecordedChange[] = [];

  private readonly routine = new QueryParam<"show" | "hide" | "">(this, "routine", "", ["show", "hide"]);
  private readonly author = new QueryParam<string>(this, "author", "");
  private readonly changes = new Poller(
    this,
    () =>
      isOnDemand(this.view)
        ? null
        : {
            ...this.filter,
            routine: this.showsRoutine,
            author: this.author.value || undefined,
            before: this.cursors.at(-1)?.id,
          },
    async ({ path = ROOT, ...bounds }) => {
      let routineCount = 0;
      const outcome = await this.services.api.request("GET", "/api/history", {
        // The extra row shows whether there is another page.
        query: { path, ...bounds, recursive: true, latest: true, gaps: true, data: false, limit: PAGE_ROWS + 1 },
        onHeaders: (headers) => (routineCount = Number(headers.get("Zooscope-Routine-Count"))),
      });
      return outcome.ok ? { ...outcome, value: { changes: outcome.value, routineCount } } : outcome;
    },
  );

  /** On a real cluster, locks and queues would crowd out all other changes. In the lab, they are the subject. */
  private get showsRoutine(): boolean {
    const { value } = this.routine;
    return value ? value === "show" : Boolean(this.view.status?.lab);
  }

  private readonly toggleRoutine = (): void => {
    this.routine.value = this.showsRoutine ? "hide" : "show";
    this.cursors = [];
  };

  private readonly setAuthor = ({ target }: Event): void => {
    this.author.value = (target as HTMLInputElement).value.trim();
    this.cursors = [];
  };

  protected override render(): TemplateResult {
    const { view, cursors } = this;
    const { value, error } = this.changes;
    if (isOnDemand(view)) return renderChangeTable();
    if (error?.code === "no-recording" && !cursors.length)
      return renderChangeTable("The filters do not apply, because the history is disabled.");
    const rows =
      value?.changes
        .slice(-PAGE_ROWS)
        .filter((change) => !isStartOfHistory(change))
        .reverse() ?? [];
    const hasOlder = (value?.changes.length ?? 0) > PAGE_ROWS;
    // A button that became `disabled` would lose the keyboard focus.
    const renderButton = (label: string, isEnabled: boolean, target: readonly RecordedChange[]) =>
      html`<button
        class="btn-quiet"
        data-repeatable
        aria-disabled=${!isEnabled}
        @click=${() => isEnabled && (this.cursors = target)}
      >
        ${label}
      </button>`;
    return html`<section aria-label="Changes">
      <header class="status-header">
        <h2>Changes</h2>
        <label
          class="activity-toggle"
          data-tooltip="Hides ephemeral znodes, the items of queues, and the znodes that change often, such as a heartbeat."
        >
          <input type="checkbox" .checked=${!this.showsRoutine} @change=${this.toggleRoutine} />
          Hide routine changes
        </label>
        <input
          type="search"
          class="activity-author"
          aria-label="Author"
          placeholder="Author or session"
          maxlength="200"
          .value=${this.author.value}
          @change=${this.setAuthor}
        />
        ${renderButton("Newer", cursors.length > 0, cursors.slice(0, -1))}
        ${renderButton("Older", hasOlder, [...cursors, ...rows.slice(-1)])}
      </header>
      ${errorNote(error)} ${value || error ? nothing : LOADING}
      ${value && html`<p class="activity-note">${this.describeLimits(rows, hasOlder)}</p>`}
      ${value && guard([value, ...getRowInputs(this)], () => this.renderRows(rows))}
    </section>`;
  }

  private describeLimits(rows: readonly RecordedChange[], hasOlder: boolean): string {
    const { status, serverNow } = this.view;
    const notes = [];
    if (this.cursors.length) notes.push(`Page ${this.cursors.length + 1}. Newer changes are not listed.`);
    else if (hasOlder) notes.push(`Only the newest ${PAGE_ROWS} are listed.`);
    const routineCount = this.changes.value?.routineCount;
    if (routineCount)
      notes.push(`${pluralize(routineCount, "routine change")} ${routineCount === 1 ? "is" : "are"} hidden.`);
    const listedSince = hasOlder ? rows.at(-1)!.at : (this.filter.from ?? 0);
    if (listedSince < (status?.history?.complete_since ?? Infinity))
      notes.push(formatHistoryReach(status?.history, serverNow), "Earlier changes may be missing.");
    return notes.join(" ");
  }

  private renderRows(rows: readonly RecordedChange[]): TemplateResult {
    if (!rows.length) return html`<p class="events-note">No recorded changes match.</p>`;
    const { view } = this;
    const table = renderTable({
      label: "Changes, newest first",
      rows,
      getKey: ({ id, path }) => id + path,
      getRowClasses: ({ kind }) => ({ [`is-${kind}`]: true }),
      columns: [
        { label: "Time", render: ({ at }) => timeTravelLink(view, at, formatExactTime(at, view.now), { exact: true }) },
        { label: "Znode", render: (change) => this.renderPath(change) },
        { label: "Change", render: (change) => renderDescription(change, view.now) },
      ],
    });
    return html`<div class="activity-rows" tabindex="0">${table}</div>`;
  }

  /** Links to the znode's history up to this change, which shows how the value differs from the one before. */
  private renderPath({ kind, path, at }: RecordedChange): unknown {
    if (kind === "gap") return "Not recorded";
    const show = () => this.services.navigation.showChanges(path, { from: 0, to: at });
    return html`<button class="path" @click=${show}><bdi>${truncateName(path, MAX_PATH_LENGTH)}</bdi></button>`;
  }
}

function renderDescription(change: RecordedChange, now: number): unknown {
  if (change.kind === "gap") return `from ${formatExactTime(change.from!, now)} to ${formatExactTime(change.at, now)}`;
  const { action, details } = describeChange(toChange(change, 0));
  return html`${action} <small>${details}</small>`;
}

/** The parts of the view that rows depend on. The rest changes many times per second on a busy cluster. */
function getRowInputs({ view }: AppComponent): unknown[] {
  return [view.recording, formatDate(view.now)];
}

/** Renders the unfiltered table, which does not need the history. */
export function renderChangeTable(note = ""): TemplateResult {
  return html`<section aria-label="Changes">
    <header class="status-header"><h2>Changes</h2></header>
    <p class="activity-note">${note}</p>
    <div class="log-frame"><zs-change-table></zs-change-table></div>
  </section>`;
}
