import "./pane.css";
import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { getApplicationName } from "../features/applications";
import { hasApplicationList, showsApplicationPage } from "../live/overview";
import { escapeInvisible } from "../format/names";
import { renderTruncatedName } from "../format/truncated_names";
import { nameOf } from "../format/paths";
import { formatTimeOfDay } from "../format/times";
import { AppComponent } from "../ui/app_component";
import { icon } from "../ui/icons";
import type { Selection, ViewState } from "../live/view";
import "../features/znodes";
import "../features/ensemble";
import { type InspectorTabs, NO_TABS } from "./navigation";
import "./inspector.css";

/**
 * The right column, which shows the details of the selected server, znode or node. Without a selection, it shows the
 * application that was opened from the list.
 */
@customElement("zs-inspector")
export class Inspector extends AppComponent {
  /** The last selected znode, and the last selection in the diagram. If both exist, each gets a tab. */
  @property({ attribute: false }) tabs = NO_TABS;

  protected override render(): TemplateResult {
    const { view, tabs } = this;
    const { selection } = view;
    const applicationPath = getOpenApplicationPath(view);
    const application = applicationPath ? view.groups?.groups[applicationPath] : undefined;
    return html`
      <div class="inspector-header">
        ${selection?.kind === "node" && application ? renderBackButton(view, getApplicationName(application)) : nothing}
        ${view.page === "overview" && tabs.diagram && tabs.znode ? renderTabs(view, tabs) : nothing}
        <button
          class="icon-btn close"
          aria-label="Close the inspector"
          data-tooltip="Close (Esc)"
          @click=${() => view.dispatch({ type: "close-inspector" })}
        >
          ${icon("i-x")}
        </button>
      </div>
      <div class="inspector-body">${renderStaleNote(view)}${renderPane(view)}</div>
    `;
  }
}

/**
 * Outside the demo lab, the overview page lists the applications, and the user can open one of them. Returns the path
 * of that application's znode, or "" if none is open in the inspector.
 */
function getOpenApplicationPath(view: ViewState): string {
  return view.page === "overview" && hasApplicationList(view) && !showsApplicationPage(view) ? view.group : "";
}

/**
 * Leads from a node back to its application. Like the close button, it dispatches "close-inspector", which only clears
 * the selection if there is one. The application stays open, so its details are shown again.
 */
function renderBackButton(view: ViewState, applicationName: string): TemplateResult {
  return html`<button class="back-to-application" @click=${() => view.dispatch({ type: "close-inspector" })}>
    ${icon("i-left")}${renderTruncatedName(applicationName)}
  </button>`;
}

function renderTabs(view: ViewState, tabs: InspectorTabs): TemplateResult {
  const tab = (selection: Exclude<Selection, null>, label: string) =>
    html`<button
      role="tab"
      data-tooltip=${label}
      aria-selected=${view.selection?.kind === selection.kind}
      @click=${() => view.dispatch({ type: "select", selection })}
    >
      ${label}
    </button>`;
  return html`<div class="segments inspector-tabs" role="tablist" aria-label="Inspector tabs">
    ${tabs.diagram ? tab(tabs.diagram, getDiagramTabLabel(view, tabs.diagram)) : nothing}
    ${tabs.znode ? tab(tabs.znode, `znode /${escapeInvisible(nameOf(tabs.znode.path))}`) : nothing}
  </div>`;
}

function getDiagramTabLabel(view: ViewState, selection: NonNullable<InspectorTabs["diagram"]>): string {
  if (selection.kind === "server") return `server ${escapeInvisible(selection.id)}`;
  return escapeInvisible(view.diagram?.nodes[selection.id]?.name ?? selection.id);
}

/** Dates a role or a connection while the page receives no updates. The znode pane has a note of its own. */
function renderStaleNote({ connection, status, selection, now }: ViewState): unknown {
  if (!connection.stale || !status || selection?.kind === "znode") return nothing;
  return html`<p class="pane-note"><b>Stale: last known state, from ${formatTimeOfDay(now)}.</b></p>`;
}

function renderPane(view: ViewState): unknown {
  switch (view.selection?.kind) {
    case "node":
      return html`<zs-node-pane .nodeId=${view.selection.id}></zs-node-pane>`;
    case "server":
      return html`<zs-server-pane .serverId=${view.selection.id}></zs-server-pane>`;
    case "znode":
      return html`<zs-znode-pane .path=${view.selection.path}></zs-znode-pane>`;
    default:
      return html`<zs-application-pane .path=${view.group}></zs-application-pane>`;
  }
}
