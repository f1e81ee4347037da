import { html, nothing, type TemplateResult } from "lit";
import { clusterUrl } from "../../api/urls";
import { escapeInvisible } from "../../format/names";
import { formatCount } from "../../format/numbers";
import { renderTruncatedName } from "../../format/render_truncated";
import type { Group } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import { onPlainClick } from "../../ui/on_plain_click";
import { areStatesCurrent, formatLayout, getApplicationName, getApplicationState, getMemberName } from "./application";
import type { ApplicationRow } from "./application_rows";
import { renderProblemsOrStatus, renderState } from "./application_status";
import { renderLeaderBar } from "./leader_bar";

interface RowOptions {
  /** The names of all applications. A long name is truncated so that the part that differs from these stays visible. */
  allNames: readonly string[];
  /** Whether past leaders are known. If so, a row has a leader bar, which shows who led the application when. */
  hasLeaderHistory: boolean;
  /** The number of hours that each leader bar covers. */
  leaderBarHours: number;
  onToggleLayout: (layout: string) => void;
}

/** Renders the rows of the list of applications. The protocol calls an application a `Group`. */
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
    const { path, members, missing = [] } = group;
    const leader = members.find((member) => member.path === group.leader);
    // If members keep their names when they rejoin, Zooscope can tell which are missing, and shows "2 of 3".
    const expectedCount = group.stable_names ? ` of ${formatCount(members.length + missing.length)}` : "";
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

  /** Renders the row that expands or collapses applications of one layout (a type of application, such as Kafka). */
  private renderLayoutToggle(row: Extract<ApplicationRow, { type: "layout" }>, tabIndex: number): TemplateResult {
    const { name, groups, isExpanded } = row;
    const toggle = () => this.options.onToggleLayout(name);
    const memberCount = groups.reduce((sum, { members }) => sum + members.length, 0);
    // While the connection is down, the states are outdated, so the row does not claim that they are healthy.
    const areAllHealthy = areStatesCurrent(this.view) && groups.every((group) => group.state === "healthy");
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
}
