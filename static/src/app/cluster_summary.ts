// The cluster summary in the inspector (the side panel).
//
// A group is a set of znodes that Zooscope has recognized as an election, a lock or a registry. The overview page
// either lists all groups as applications, or shows one of them as a diagram.
import { type TemplateResult, html, nothing } from "lit-html";
import { formatApplicationSummary } from "../features/applications";
import { hasApplicationList, countVoters, formatGroupKind } from "../features/overview";
import { escapeInvisible } from "../format/names";
import { renderTruncatedName } from "../format/render_truncated";
import { pluralize } from "../format/numbers";
import type { Group } from "../live/protocol";
import { isConnected } from "../live/staleness";
import type { ViewState } from "../live/view";
import { describeLeadership } from "./describe_leadership";
import { renderOverheadNote } from "./overhead_note";

const MAX_LISTED_GROUPS = 12;

/** `diagram.layout` names the application in the diagram. The demo lab's election has this name, which is hidden. */
const LAB_LAYOUT = "course";

/** Renders the inspector's content while nothing is selected: facts about the cluster, and its groups. */
export function renderClusterSummary(view: ViewState): TemplateResult {
  const { status } = view;
  if (!status) return html`<p class="explanation">No data from the cluster yet.</p>`;
  // A data directory is read from files, so it has no running servers.
  const ensemble = status.data_directory ? null : view.ensemble;
  const groups = Object.values(view.groups?.groups ?? {});
  const paths = groups.map(({ path }) => escapeInvisible(path));
  const omittedCount = groups.length - MAX_LISTED_GROUPS;
  // `answered` is false until any server has responded.
  const isQuorumKnown = ensemble && ensemble.answered !== false;
  const applicationName = getDiagramApplicationName(view);
  const canSelectOnlyZnodes = view.page === "znodes" || status.data_directory;
  const selectable = canSelectOnlyZnodes ? "a znode" : "a node, a server or a znode";
  return html`
    <h2 class="title">
      ${escapeInvisible(status.cluster)} <span>${ensemble ? pluralize(countVoters(ensemble), "server") : nothing}</span>
    </h2>
    <p class="explanation">${getExplanation(view, groups)}</p>
    <dl class="facts">
      ${
        isQuorumKnown
          ? html`<dt>Quorum</dt>
              <dd>${ensemble.quorum.message}</dd>`
          : nothing
      }
      <dt>Tree</dt>
      <dd>${status.znodes ? pluralize(status.znodes, "znode") : "not loaded"}</dd>
      ${
        status.data_directory
          ? nothing
          : html`<dt>Zooscope</dt>
              <dd>${describeConnection(view)}</dd>`
      }
      ${
        applicationName
          ? html`<dt>Application</dt>
              <dd>${applicationName}</dd>`
          : nothing
      }
    </dl>
    ${status.overhead ? renderOverheadNote(status.overhead) : nothing}
    ${
      groups.length
        ? html`<h3 class="pane-heading">${status.lab ? "Groups in the tree" : "Applications"}</h3>
            <ul class="groups">
              ${groups.slice(0, MAX_LISTED_GROUPS).map((group) => renderGroupRow(view, group, paths))}
            </ul>`
        : nothing
    }
    ${omittedCount > 0 ? html`<p class="pane-note">and ${omittedCount} more</p>` : nothing}
    <p class="pane-note">
      Select ${selectable} to inspect it. <kbd>?</kbd>
      shows the keyboard shortcuts.
    </p>
  `;
}

function describeConnection(view: ViewState): string {
  if (view.connection.stale) return "connection unknown";
  const server = isConnected(view) && view.status?.server;
  return server ? `connected to ${escapeInvisible(server)}` : "not connected";
}

/** Returns the name of the application that the diagram shows, or "" if there is none to mention. */
function getDiagramApplicationName(view: ViewState): string {
  if (hasApplicationList(view)) return "";
  const layout = view.diagram?.layout ?? "";
  return layout === LAB_LAYOUT ? "" : layout;
}

function getExplanation(view: ViewState, groups: Group[]): unknown {
  if (!hasApplicationList(view)) return describeLeadership(view);
  if (!groups.length) return nothing;
  return formatApplicationSummary(view, groups);
}

/** Renders a button that opens a group. `paths` are those of all groups, from which a truncated path must differ. */
function renderGroupRow(view: ViewState, group: Group, paths: readonly string[]): TemplateResult {
  const switchesDiagram = view.page !== "znodes" && !hasApplicationList(view);
  return html`<li>
    <button
      aria-pressed=${switchesDiagram ? view.diagram?.group === group.path : nothing}
      data-tooltip=${group.reason ?? ""}
      @click=${() => openGroup(view, group.path)}
    >
      <span class="path">${renderTruncatedName(group.path, paths)}</span
      ><small>${group.certain === false ? "possibly " : ""}${formatGroupKind(group)}, ${group.members.length}</small>
    </button>
  </li>`;
}

/** On the znodes page, selects the group's znode. Elsewhere, opens the group as an application or in the diagram. */
function openGroup(view: ViewState, path: string): void {
  if (view.page === "znodes") return view.dispatch({ type: "select", selection: { kind: "znode", path } });
  view.dispatch({ type: "open-group", path });
  // An application opens on the overview page. Switching the diagram's group does not leave the current page.
  if (hasApplicationList(view)) view.dispatch({ type: "navigate", page: "overview" });
}
