// The list of applications that Zooscope has detected from their znodes.
import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import { live } from "lit/directives/live.js";
import { repeat } from "lit/directives/repeat.js";
import { escapeInvisible } from "../../format/names";
import { formatCount } from "../../format/numbers";
import { explainNeedsMirror, isOnDemand } from "../../live/on_demand";
import type { Group } from "../../live/protocol";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import { icon } from "../../ui/icons";
import { QueryParam } from "../../ui/query_param";
import { canHaveLeader, formatApplicationSummary, getApplicationName } from "./application";
import { type ApplicationRow, buildRows, getLeaderHeading, RowOrder, RowRenderer } from "./application_rows";
import { getLeaderBarHours } from "./leader_history";
import "../../ui/styles/status_page.css";
import "./application_list.css";

/** The filter field appears only if there are more applications than this. */
const SHORT_LIST_LENGTH = 12;
/** With more rows than this, the rows are compact. */
const MAX_TALL_ROWS = 7;
const MAX_RENDERED_ROWS = 300;
/** How often to redraw the leader bars. Each shows who led an application during the last hours. */
const LEADER_BAR_INTERVAL_MS = 10_000;

/** The detected applications. The applications that need attention come first. */
@customElement("zs-application-list")
export class ApplicationList extends AppComponent {
  /** Many applications of one layout collapse into a single row. */
  @state() private expandedLayouts: readonly string[] = [];
  private readonly filter = new QueryParam<string>(this, "application", "");
  private rows: readonly ApplicationRow[] = [];
  /** Freezes the order of the rows for a while after an interaction, so that they do not move under the pointer. */
  private readonly rowOrder = new RowOrder();
  /** The values that the last render depended on. See `shouldUpdate`. */
  private renderedInputs: unknown[] = [];

  constructor() {
    super();
    // Requests an update every second, with a new `view.now`.
    new ClockController(this);
  }

  private get groups(): Group[] {
    return Object.values(this.view.groups?.groups ?? {});
  }

  /** False when data files are viewed offline. Applications are then known only as of the last transaction. */
  private get hasLeaderHistory(): boolean {
    return !this.view.status?.data_directory;
  }

  /** Skips the render unless an input of the list has changed, because a long list is expensive to render. */
  protected override shouldUpdate(): boolean {
    const { groups, group: openGroupPath, connection, now, status } = this.view;
    const isTreeLoaded = Boolean(status?.znodes);
    const leaderBarTick = Math.floor(now / LEADER_BAR_INTERVAL_MS);
    const inputs = [
      groups,
      openGroupPath,
      connection.state,
      leaderBarTick,
      this.filter.value,
      this.expandedLayouts,
      this.rowOrder.isFrozen,
      isTreeLoaded,
      isOnDemand(this.view),
      this.hasLeaderHistory,
      this.view.store.error("groups"),
    ];
    const hasChanged = inputs.some((input, index) => input !== this.renderedInputs[index]);
    this.renderedInputs = inputs;
    return hasChanged;
  }

  protected override willUpdate(): void {
    const rows = buildRows(this.groups, this.filter.value, this.expandedLayouts);
    // If the user changes one of these options, the rows are reordered even while the order is frozen.
    const optionsKey = JSON.stringify([this.filter.value, this.expandedLayouts]);
    this.rows = this.rowOrder.apply(rows, optionsKey);
  }

  protected override render(): TemplateResult {
    const { view, groups } = this;
    const leaderBarHours = getLeaderBarHours(view.groups?.leader_history ?? {}, view.now);
    if (!groups.length || isOnDemand(view)) return this.renderEmptyState();
    const hasLeaders = this.rows.some((row) => row.type === "application" && canHaveLeader(row.group));
    const leaderBarTitle = html`<span class="leader-bar-title">History, last ${leaderBarHours} h</span>`;
    return html`<section
      class="applications ${this.rows.length > MAX_TALL_ROWS ? "is-compact" : ""}"
      aria-label="Applications"
      data-leader-history=${this.hasLeaderHistory}
      data-leaders=${hasLeaders}
    >
      <header class="status-header">
        <h2>Applications</h2>
        <p>${formatApplicationSummary(view, groups)}</p>
        ${groups.length > SHORT_LIST_LENGTH || this.filter.value ? this.renderFilter() : nothing}
      </header>
      <div class="application-columns" aria-hidden="true">
        <span>Status</span><span>Name</span
        ><span class="application-leader">${getLeaderHeading(view, Object.values(view.groups?.groups ?? {}))}</span
        ><span>Members</span><span>Details</span>
        ${this.hasLeaderHistory ? leaderBarTitle : nothing}
      </div>
      <ul
        @keydown=${moveFocus}
        @focusin=${this.rowOrder.freeze}
        @pointermove=${this.rowOrder.freeze}
        @pointerdown=${this.rowOrder.freeze}
      >
        ${this.renderRows(leaderBarHours)}
      </ul>
      ${this.getNotes().map((text) => html`<p class="applications-note">${text}</p>`)}
    </section>`;
  }

  private renderEmptyState(): TemplateResult {
    const { groups, status, store } = this.view;
    const error = store.error("groups");
    const reason = error?.message ?? "The tree has not been loaded yet.";
    // `status.znodes` is the number of znodes, which is known once the tree has been loaded.
    const isLoaded = groups && status?.znodes;
    const message = isLoaded
      ? "No known application was detected. The Sessions page lists ephemeral znodes by owner."
      : reason;
    return html`<section class="applications" aria-label="Applications">
      <header class="status-header"><h2>Applications</h2></header>
      <p class="applications-note">${isOnDemand(this.view) ? explainNeedsMirror("Application monitoring") : message}</p>
    </section>`;
  }

  private renderFilter(): TemplateResult {
    return html`<label class="applications-filter">
      ${icon("i-search")}
      <input
        type="search"
        placeholder="Filter applications"
        aria-label="Filter applications"
        .value=${live(this.filter.value)}
        @input=${(event: Event) => (this.filter.value = (event.target as HTMLInputElement).value)}
      />
    </label>`;
  }

  private renderRows(leaderBarHours: number): unknown {
    const rows = this.rows.slice(0, MAX_RENDERED_ROWS);
    const renderer = new RowRenderer(this.view, {
      allNames: this.groups.map((group) => escapeInvisible(getApplicationName(group))),
      hasLeaderHistory: this.hasLeaderHistory,
      leaderBarHours,
      onToggleLayout: this.toggleLayout,
    });
    // A "removed" row is only a placeholder for an application that disappeared while the order was frozen.
    const focusableRows = rows.filter(({ type }) => type !== "removed");
    // The list is a single tab stop: the open application, or else the first row. The arrow keys move between rows.
    const openGroupPath = this.view.group;
    const tabStop = focusableRows.find(({ key }) => key === openGroupPath) ?? focusableRows[0];
    const renderRow = (row: ApplicationRow) => renderer.render(row, /* tabIndex */ row === tabStop ? 0 : -1);
    return repeat(rows, ({ key }) => key, renderRow);
  }

  private readonly toggleLayout = (layout: string): void => {
    const others = this.expandedLayouts.filter((other) => other !== layout);
    this.expandedLayouts = this.expandedLayouts.includes(layout) ? others : [...others, layout];
  };

  private getNotes(): string[] {
    const notes: string[] = [];
    // Hidden rows exceed this component's limit. Omitted applications were never sent by the backend.
    const hiddenCount = this.rows.length - MAX_RENDERED_ROWS;
    const omittedCount = this.view.groups?.omitted_count;
    if (hiddenCount > 0) notes.push(`Use the filter to find ${formatCount(hiddenCount)} more.`);
    if (omittedCount) {
      notes.push(
        `${formatCount(omittedCount)} more are omitted because the list is too large. ` +
          "Applications that need attention are listed first.",
      );
    }
    if (!this.rows.length) {
      notes.push(`No application has “${escapeInvisible(this.filter.value.trim())}” in its name, path or members.`);
    }
    return notes;
  }
}

function moveFocus(event: KeyboardEvent): void {
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (!step || event.ctrlKey || event.altKey || event.metaKey) return;
  event.preventDefault();
  const rows = [...(event.currentTarget as Element).querySelectorAll<HTMLElement>(".application-row")];
  const focusedIndex = rows.findIndex((row) => row.contains(event.target as Node));
  rows[focusedIndex + step]?.focus();
}
