// Builds, orders and renders the rows of the application list. Many applications can have the same layout.
import { html, nothing, type TemplateResult } from "lit";
import { clusterUrl } from "../../api/urls";
import { countMembers } from "../../format/groups";
import { escapeInvisible } from "../../format/names";
import { formatCount } from "../../format/numbers";
import { capitalize } from "../../format/text";
import { renderTruncatedName } from "../../format/truncated_names";
import { getLeaderQualifier } from "../../live/nodes";
import type { Group } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import { onPlainClick } from "../../ui/links";
import {
  type ApplicationState,
  formatLayout,
  getApplicationName,
  getApplicationState,
  getLeaderNoun,
  getMemberName,
  needsAttention,
  renderProblemsOrStatus,
  renderState,
} from "./application";
import { renderLeaderBar } from "./leader_history";

/** If a layout has more than this many applications without problems, they collapse into a single row. */
const MAX_ROWS_PER_LAYOUT = 12;

const STATE_ORDER: readonly ApplicationState[] = ["critical", "warning", "unknown", "changing", "detected"];

/** A row for one application, for the collapsed applications of a layout, or in place of a row that was removed. */
export type ApplicationRow = { key: string; name: string } & (
  | { type: "application"; group: Group }
  | { type: "layout"; groups: readonly Group[]; isExpanded: boolean }
  | { type: "removed" }
);

/** Filters, sorts and collapses the applications. The applications of an expanded layout follow its row. */
export function buildRows(
  groups: readonly Group[],
  filter: string,
  expandedLayouts: readonly string[],
): ApplicationRow[] {
  const keywords = filter.toLowerCase().split(/\s+/).filter(Boolean);
  const matches = groups
    .filter((group) => keywords.every((keyword) => getSearchText(group).includes(keyword)))
    .sort(compareApplications);
  const hasSingleLayout = matches.every(({ layout }) => layout === matches[0]!.layout);
  return keywords.length || hasSingleLayout ? matches.map(toRow) : collapseByLayout(matches, expandedLayouts);
}

/** Collapses the applications of each large layout into one row. Applications with problems keep their own rows. */
function collapseByLayout(groups: readonly Group[], expandedLayouts: readonly string[]): ApplicationRow[] {
  const collapsibleByLayout = new Map<string, Group[]>(groups.map(({ layout }) => [layout, []]));
  // The processes in Dubbo's registry are also the instances of its services, so one row must not add them up.
  const layoutsOfServices = new Set(groups.filter((group) => group.is_service).map(({ layout }) => layout));
  const hasOwnRow = (group: Group) =>
    needsAttention(group) || (layoutsOfServices.has(group.layout) && !group.is_service);
  for (const group of groups) if (!hasOwnRow(group)) collapsibleByLayout.get(group.layout)!.push(group);
  return groups.flatMap((group): ApplicationRow[] => {
    const { layout } = group;
    const collapsible = collapsibleByLayout.get(layout)!;
    if (hasOwnRow(group) || collapsible.length <= MAX_ROWS_PER_LAYOUT) return [toRow(group)];
    // The layout's row takes the place of its first collapsed application.
    if (group !== collapsible[0]) return [];
    const isExpanded = expandedLayouts.includes(layout);
    return [
      { type: "layout", key: `layout ${layout}`, name: layout, groups: collapsible, isExpanded },
      ...(isExpanded ? collapsible.map(toRow) : []),
    ];
  });
}

/** Keeps rows in their previous positions. New rows are appended, and removed ones leave a placeholder. */
export function keepRowOrder(
  rows: readonly ApplicationRow[],
  previousRows: readonly ApplicationRow[],
): ApplicationRow[] {
  const rowsByKey = new Map<string, ApplicationRow>(
    previousRows.map(({ key, name }) => [key, { type: "removed", key, name }]),
  );
  // Replacing the value of a key does not change its position in a map.
  for (const row of rows) rowsByKey.set(row.key, row);
  return [...rowsByKey.values()];
}

function toRow(group: Group): ApplicationRow {
  return { type: "application", key: group.path, name: getApplicationName(group), group };
}

function getSearchText({ path, name, layout, message, members }: Group): string {
  return [path, name, layout, message, ...members.map(getMemberName)].join("\n").toLowerCase();
}

function compareApplications(a: Group, b: Group): number {
  return (
    getRank(a) - getRank(b) ||
    getApplicationName(a).localeCompare(getApplicationName(b), "en", { numeric: true }) ||
    a.path.localeCompare(b.path)
  );
}

/**
 * Returns the sort key. Applications are ordered by state, the worst first. Locks without problems follow, because they
 * are short-lived. Groups whose layout is not recognized, and which therefore have no `kind`, come last.
 */
function getRank(group: Group): number {
  const stateCount = STATE_ORDER.length;
  if (!group.kind) return 2 * stateCount;
  const stateRank = STATE_ORDER.indexOf(getApplicationState(group));
  const isLockWithoutProblems = group.kind === "lock" && !needsAttention(group);
  return isLockWithoutProblems ? stateCount + stateRank : stateRank;
}

const FREEZE_MS = 10_000;

/** Keeps the rows of the application list in place after an interaction, so that the user does not click a wrong one. */
export class RowOrder {
  private lastInteractionAt = -Infinity;
  private previousRows: readonly ApplicationRow[] = [];
  private previousOptionsKey = "";

  readonly freeze = (): void => {
    this.lastInteractionAt = performance.now();
  };

  get isFrozen(): boolean {
    return performance.now() - this.lastInteractionAt < FREEZE_MS;
  }

  /**
   * Returns `rows` in their previous order while the order is frozen. `optionsKey` identifies the user's options, such
   * as the filter. A change of those options applies the new order at once.
   */
  apply(rows: readonly ApplicationRow[], optionsKey: string): readonly ApplicationRow[] {
    const keepsOrder = this.isFrozen && optionsKey === this.previousOptionsKey;
    const orderedRows = keepsOrder ? keepRowOrder(rows, this.previousRows) : rows;
    this.previousRows = orderedRows;
    this.previousOptionsKey = optionsKey;
    return orderedRows;
  }
}

interface RowOptions {
  /** The names of all applications. A long name is truncated so that the part that differs from these stays visible. */
  allNames: readonly string[];
  /** Whether past leaders are known. If so, a row has a leader bar, which shows who led the application when. */
  hasLeaderHistory: boolean;
  /** The number of hours that each leader bar covers. */
  leaderBarHours: number;
  onToggleLayout: (layout: string) => void;
}

/** Renders the rows of the list of applications. */
export class RowRenderer {
  constructor(
    private readonly view: ViewState,
    private readonly options: RowOptions,
  ) {}

  render(row: ApplicationRow, tabIndex: number): TemplateResult {
    if (row.type === "application") return html`<li>${this.renderApplication(row.group, tabIndex)}</li>`;
    if (row.type === "layout") return html`<li>${this.renderLayoutToggle(row, tabIndex)}</li>`;
    return html`<li class="application-removed">${renderTruncatedName(row.name)} was removed.</li>`;
  }

  private renderApplication(group: Group, tabIndex: number): TemplateResult {
    const { view } = this;
    const { allNames, leaderBarHours } = this.options;
    const { path, members, missing_members: missing = [] } = group;
    const leader = members.find((member) => member.path === group.leader);
    // If members keep their names when they rejoin, Zooscope can tell which are missing, and shows "2 of 3".
    const expectedCount = group.stable_names ? ` of ${formatCount(countMembers(group) + missing.length)}` : "";
    const history = view.groups?.leader_history?.[path] ?? [];
    const hasLeaderBar = this.options.hasLeaderHistory && (history.length > 0 || Boolean(group.leader));
    // A group has no `kind` if Zooscope does not recognize its znodes. Its row invites the user to declare what it is.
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
      <span class="application-leader ${leader ? "has-leader" : ""}" data-label=${getLeaderHeading(view, [group])}
        ><span class="visually-hidden">${getLeaderHeading(view, [group])}: </span
        >${leader ? renderTruncatedName(getMemberName(leader)) : "–"}</span
      >
      <span class="application-size" data-label="Members"
        ><span class="visually-hidden">Members: </span>${formatCount(countMembers(group))}${expectedCount}</span
      >
      <span class="application-message">
        ${renderProblemsOrStatus(view, group)} ${group.kind ? nothing : html`<u>Declare application</u>`}
      </span>
      ${hasLeaderBar ? renderLeaderBar(history, view.now, leaderBarHours, getLeaderNoun(group)) : nothing}
    </a>`;
  }

  /** Renders the row that expands or collapses applications of one layout. */
  private renderLayoutToggle(row: Extract<ApplicationRow, { type: "layout" }>, tabIndex: number): TemplateResult {
    const { name, groups, isExpanded } = row;
    const toggle = () => this.options.onToggleLayout(name);
    const memberCount = groups.reduce((sum, group) => sum + countMembers(group), 0);
    return html`<button class="application-row" tabindex=${tabIndex} aria-expanded=${isExpanded} @click=${toggle}>
      ${icon(isExpanded ? "i-down" : "i-right")}
      <span class="application-name">
        <b>${escapeInvisible(name) || "Unrecognized layouts"}</b>
        <small>${formatCount(groups.length)} applications</small>
      </span>
      <span class="application-leader"></span>
      <span class="application-size" data-label="Members"
        ><span class="visually-hidden">Members: </span>${formatCount(memberCount)}</span
      >
      <span class="application-message"></span>
    </button>`;
  }
}

/** Names the column that has the leaders of `groups`. A lock has a holder instead. */
export function getLeaderHeading(view: ViewState, groups: readonly Group[]): string {
  const lockCount = groups.filter(({ kind }) => kind === "lock").length;
  let title = "leader";
  if (lockCount) title = lockCount === groups.length ? "holder" : "leader or holder";
  return capitalize(`${getLeaderQualifier(view)}${title}`);
}
