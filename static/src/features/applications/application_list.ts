// The list of applications that Zooscope has detected from their znodes. The protocol calls an application a `Group`.
import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import { live } from "lit/directives/live.js";
import { repeat } from "lit/directives/repeat.js";
import { clusterUrl } from "../../api/urls";
import { escapeInvisible } from "../../format/names";
import { renderTruncatedName } from "../../format/render_truncated";
import { formatCount } from "../../format/numbers";
import type { Group } from "../../live/protocol";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock_controller";
import { icon } from "../../ui/icons";
import { QueryParam } from "../../ui/query_param";
import {
  areStatesCurrent,
  formatApplicationSummary,
  formatLayout,
  getApplicationName,
  getApplicationState,
  getMemberName,
} from "./application";
import { type ApplicationRow, buildRows } from "./application_rows";
import { renderProblemsOrStatus, renderState } from "./application_status";
import { getLeaderBarHours, renderLeaderBar } from "./leader_bar";
import { RowOrder } from "./row_order";
import { onPlainClick } from "../../ui/on_plain_click";
import "../../ui/styles/status_page.css";
import "./application_list.css";

/** The filter field appears only if there are more applications than this. */
const SHORT_LIST_LENGTH = 12;
/** With more rows than this, the rows are compact. */
const MAX_TALL_ROWS = 7;
const MAX_RENDERED_ROWS = 300;
/** How often to redraw the leader bars. Each shows who led an application during the last hours. */
const LEADER_BAR_INTERVAL_MS = 10_000;

/** The detected applications. Those that need attention come first. */
@customElement("zs-application-list")
export class ApplicationList extends AppComponent {
  /** A layout is a type of application, such as Kafka. Many applications of one layout collapse into a single row. */
  @state() private expandedLayouts: readonly string[] = [];
  private readonly filter = new QueryParam<string>(this, "application", "");
  private rows: readonly ApplicationRow[] = [];
  private readonly rowOrder = new RowOrder();
  /** The values that the last render depended on. See `shouldUpdate`. */
  private renderedInputs: unknown[] = [];

  constructor() {
    super();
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
      this.hasLeaderHistory,
      this.view.store.problem("groups"),
    ];
    const hasChanged = inputs.some((input, index) => input !== this.renderedInputs[index]);
    this.renderedInputs = inputs;
    return hasChanged;
  }

  protected override willUpdate(): void {
    const rows = buildRows(this.groups, this.filter.value, this.expandedLayouts);
    this.rows = this.rowOrder.apply(rows, JSON.stringify([this.filter.value, this.expandedLayouts]));
  }

  protected override render(): TemplateResult {
    const { view, groups } = this;
    const leaderBarHours = getLeaderBarHours(view.groups?.leader_history ?? {}, view.now);
    if (!groups.length) return this.renderEmptyState();
    const leaderBarTitle = html`<span class="leader-bar-title">Leadership, last ${leaderBarHours} h</span>`;
    return html`<section
      class="applications ${this.rows.length > MAX_TALL_ROWS ? "is-compact" : ""}"
      aria-label="Applications"
      data-leader-history=${this.hasLeaderHistory}
    >
      <header class="status-header">
        <h2>Applications</h2>
        <p>${formatApplicationSummary(view, groups)}</p>
        ${groups.length > SHORT_LIST_LENGTH || this.filter.value ? this.renderFilter() : nothing}
      </header>
      <div class="application-columns" aria-hidden="true">
        <span>Status</span><span>Name</span><span>Leader</span><span>Members</span><span>Details</span>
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
    const problem = store.problem("groups");
    const reason = problem?.message ?? "The tree has not been loaded yet.";
    // `status.znodes` is the number of znodes, which is known once the tree has been loaded.
    const isLoaded = groups && status?.znodes;
    const message = isLoaded
      ? "No known application was detected. The Sessions page lists ephemeral znodes by owner."
      : reason;
    return html`<section class="applications" aria-label="Applications">
      <header class="status-header"><h2>Applications</h2></header>
      <p class="applications-note">${message}</p>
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
    // A long name is truncated so that the part that differs from the other names stays visible.
    const allNames = this.groups.map((group) => escapeInvisible(getApplicationName(group)));
    // The list is a single tab stop. The arrow keys move between rows.
    const focusableRows = rows.filter(({ type }) => type !== "removed");
    const openGroupPath = this.view.group;
    const tabStop = focusableRows.find(({ key }) => key === openGroupPath) ?? focusableRows[0];
    const renderRow = (row: ApplicationRow) => {
      const tabIndex = row === tabStop ? 0 : -1;
      if (row.type === "application")
        return html`<li>${this.renderApplication(row.group, allNames, leaderBarHours, tabIndex)}</li>`;
      if (row.type === "layout") return html`<li>${this.renderLayoutToggle(row, tabIndex)}</li>`;
      return html`<li class="application-removed">${renderTruncatedName(row.name)} was removed.</li>`;
    };
    return repeat(rows, ({ key }) => key, renderRow);
  }

  private renderApplication(
    group: Group,
    allNames: readonly string[],
    leaderBarHours: number,
    tabIndex: number,
  ): TemplateResult {
    const { view } = this;
    const { path, members, missing = [] } = group;
    const leader = members.find((member) => member.path === group.leader);
    // If members keep their names when they rejoin, Zooscope can tell which are missing, and shows "2 of 3".
    const expectedCount = group.stable_names ? ` of ${formatCount(members.length + missing.length)}` : "";
    const history = view.groups?.leader_history?.[path] ?? [];
    const hasLeaderBar = this.hasLeaderHistory && (history.length > 0 || Boolean(group.leader));
    // A group without a `kind` has an unrecognized layout, so its row invites the user to declare the application.
    return html`<a
      class="application-row"
      data-state=${getApplicationState(group)}
      href=${clusterUrl(`/?group=${encodeURIComponent(path)}`)}
      tabindex=${tabIndex}
      aria-current=${view.group === path ? "true" : nothing}
      @click=${onPlainClick(() => this.view.dispatch({ type: "open-group", path }))}
    >
      ${renderState(view, group)}
      <span class="application-name" data-tooltip=${escapeInvisible(path)}>
        <b>${renderTruncatedName(getApplicationName(group), allNames)}</b> <small>${formatLayout(group)}</small>
      </span>
      <span class="application-leader ${leader ? "has-leader" : ""}" data-label="Leader"
        ><span class="visually-hidden">Leader: </span>${leader ? renderTruncatedName(getMemberName(leader)) : "–"}</span
      >
      <span class="application-size" data-label="Members"
        ><span class="visually-hidden">Members: </span>${formatCount(members.length)}${expectedCount}</span
      >
      <span class="application-message">
        ${renderProblemsOrStatus(group)} ${group.kind ? nothing : html`<u>Declare application</u>`}
      </span>
      ${hasLeaderBar ? renderLeaderBar(history, view.now, leaderBarHours) : nothing}
    </a>`;
  }

  private renderLayoutToggle(row: Extract<ApplicationRow, { type: "layout" }>, tabIndex: number): TemplateResult {
    const { name, groups, isExpanded } = row;
    const toggle = () => {
      const others = this.expandedLayouts.filter((layout) => layout !== name);
      this.expandedLayouts = isExpanded ? others : [...others, name];
    };
    const memberCount = groups.reduce((sum, { members }) => sum + members.length, 0);
    const areAllHealthy = areStatesCurrent(this.view) && groups.every((group) => group.state === "ok");
    return html`<button class="application-row" tabindex=${tabIndex} aria-expanded=${isExpanded} @click=${toggle}>
      ${icon(isExpanded ? "i-down" : "i-right")}
      <span class="application-name">
        <b>${escapeInvisible(name) || "Unrecognized layouts"}</b> <small>${formatCount(groups.length)} instances</small>
      </span>
      <span class="application-leader"></span>
      <span class="application-size" data-label="Members"
        ><span class="visually-hidden">Members: </span>${formatCount(memberCount)}</span
      >
      <span class="application-message">${areAllHealthy ? "All are healthy." : nothing}</span>
    </button>`;
  }

  private getNotes(): string[] {
    const notes: string[] = [];
    // Hidden rows exceed this component's limit. Omitted applications were never sent by the backend.
    const hiddenCount = this.rows.length - MAX_RENDERED_ROWS;
    const omittedCount = this.view.groups?.omitted_count;
    if (hiddenCount > 0) notes.push(`${formatCount(hiddenCount)} more are not shown. Use the filter to find them.`);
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
