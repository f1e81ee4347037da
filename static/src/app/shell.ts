// The frame around every page: the top bar, the znode tree, the main column and the inspector, which shows the details
// of the selected item.
//
// The lab is a demo cluster for teaching, in which a lecturer runs scripted scenarios and asks a class questions. `lab`
// holds the code for it, and is null for a production cluster. A data directory is a set of ZooKeeper's files that
// Zooscope shows in place of a live cluster.
import { Task, TaskStatus } from "@lit/task";
import { html, nothing, type PropertyValues, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { loadApplicationPage } from "../features/applications";
import "../features/data_directory";
import "../features/health";
import { showsApplicationList, showsApplicationPage } from "../features/overview";
import { AppComponent } from "../ui/app_component";
import "../features/jobs";
import "../features/production_overview";
import { sprite } from "../ui/icons";
import { RENDER_FAILURE } from "../ui/render_failure";
import "../features/tree";
import "./topbar";
import { renderTabBar } from "./page_links";
import "./connection_banner";
import "../ui/dialog_host";
import "../ui/tooltip";
import "./inspector";
import { NO_TABS } from "./inspector_tabs";
import "./shell.css";
import { lab } from "./lab_loader";
import { getPage } from "./pages";
import "./announcer";
import type { ViewState } from "../live/view";
import "../playback/time_bar";
import type { TimeBarModel } from "../playback/time_bar_model";

// Browsers cache a failed import, so only a reload can fix it.
const PAGE_LOAD_FAILURE = html`<p class="render-failure" role="alert">
  This page could not be loaded. Check that Zooscope is running, and reload the page.
</p>`;

/**
 * The page layout. It must be a direct child of `#app`, because it sets `data-*` attributes on its parent, and the
 * style sheets look for them on `#app`.
 */
@customElement("zs-shell")
export class Shell extends AppComponent {
  @property({ attribute: false }) tabs = NO_TABS;

  /** Downloads the code of the current page, if it is loaded on demand. */
  private readonly pageCode = new Task(this, {
    args: () => [showsApplicationPage(this.view) ? loadApplicationPage : getPage(this.view.page).load] as const,
    task: ([load]) => load?.(),
  });

  constructor(private readonly timeBar: TimeBarModel) {
    super();
  }

  protected override render(): TemplateResult {
    const { view } = this;
    // On the znodes page, the tree is the main landmark.
    const isZnodesPage = view.page === "znodes";
    const isApplicationList = isApplicationListLayout(view);
    const showsSideColumns = !view.presentationMode;
    const hasInspector = showsSideColumns && view.page !== "classroom";
    // The list of applications opens the inspector only on demand.
    const showsInspector = hasInspector && (!isApplicationList || isInspecting(view));
    return html`
      ${sprite}
      <a class="skip-link" href=${isZnodesPage ? "#tree" : "#main-column"}>Skip to content</a>
      <header class="slot-topbar top-bar"><zs-top-bar></zs-top-bar></header>
      <div class="slot-follow">${renderPanel(renderFollowBar, view)}</div>
      <zs-data-directory-banner></zs-data-directory-banner>
      ${view.page === "health" || hasStatusBanner(view) ? nothing : html`<zs-critical-banner></zs-critical-banner>`}
      <div class="page">
        <div class="slot-tree" id="tree" tabindex="-1" role=${isZnodesPage ? "main" : nothing}>
          ${showsSideColumns && !isApplicationList ? renderPanel(renderTreeColumn, view) : nothing}
        </div>
        <main id="main-column" class="main-column" tabindex="-1">
          <section class="slot-summary" aria-label="Summary">${renderPanel(renderSummary, view)}</section>
          <section class="slot-notice" aria-label="Faults">${renderPanel(renderFaults, view)}</section>
          <div class="diagram-area">
            <section class="slot-diagram" aria-label="Application and ensemble diagram">
              ${renderPanel(renderDiagram, view)}
            </section>
            <div class="slot-connection-banner">
              ${isZnodesPage ? nothing : html`<zs-connection-banner></zs-connection-banner>`}
            </div>
            <div class="slot-node-bar"><zs-node-bar></zs-node-bar></div>
          </div>
          <section class="slot-timeline" aria-label="Timeline">${renderPanel(renderTimeline, view)}</section>
          <section class="slot-page">
            ${this.pageCode.status === TaskStatus.ERROR ? PAGE_LOAD_FAILURE : renderPanel(renderPage, view)}
          </section>
        </main>
        <aside class="slot-inspector inspector" aria-label="Inspector">
          ${showsInspector ? html`<zs-inspector .tabs=${this.tabs}></zs-inspector>` : nothing}
        </aside>
      </div>
      <footer class="slot-time" aria-label="Time travel">
        <zs-time-bar .model=${this.timeBar} ?collapsed=${!showsTimeBar(view)}></zs-time-bar>
      </footer>
      <div class="slot-tabbar tabbar">${renderTabBar(view)}</div>
      <div class="slot-tray">${showsSideColumns ? html`<zs-job-tray></zs-job-tray>` : nothing}</div>
      <div class="slot-menu"><zs-action-menu></zs-action-menu></div>
      <div class="slot-announcer visually-hidden"><zs-announcer></zs-announcer></div>
      <div class="slot-overlays"><zs-dialog-host></zs-dialog-host><zs-tooltip></zs-tooltip></div>
    `;
  }

  protected override updated(changed: PropertyValues<this>): void {
    const { view } = this;
    if (this.parentElement) Object.assign(this.parentElement.dataset, getRootDataset(view));
    const previousView = changed.get("view");
    if (changed.has("view") && (!previousView || getLayout(previousView) !== getLayout(view))) this.scrollToTop();
  }

  /**
   * Resets the scroll position for a new page. All pages share one scroll container: the middle column, or the
   * document on a phone.
   */
  private scrollToTop(): void {
    this.querySelector("main")!.scrollTop = 0;
    document.documentElement.scrollTop = 0;
  }
}

/**
 * Returns the name of the layout, which is the value of `data-page`. It is the page's name, except that the overview
 * page has three layouts: "overview" (the diagram), "production" (the list of applications) and "application" (one of
 * them).
 */
function getLayout(view: ViewState): string {
  if (showsApplicationPage(view)) return "application";
  return view.page === "overview" && showsApplicationList(view) ? "production" : view.page;
}

function isDiagramLayout(view: ViewState): boolean {
  return getLayout(view) === "overview";
}

function isApplicationListLayout(view: ViewState): boolean {
  return getLayout(view) === "production";
}

/** The status banner already names critical problems, so a page that has it needs no separate banner for them. */
function hasStatusBanner(view: ViewState): boolean {
  return isApplicationListLayout(view) && !view.status?.data_directory;
}

/** Whether the inspector has something to show: a selected item, or an application that was opened from the list. */
function isInspecting(view: ViewState): boolean {
  const hasSelection = view.selection !== null && view.page !== "classroom";
  return hasSelection || (isApplicationListLayout(view) && view.group !== "");
}

function getRootDataset(view: ViewState): Record<string, string> {
  return {
    connectionState: view.connection.state,
    page: getLayout(view),
    presentation: String(view.presentationMode),
    past: String(view.playback !== null),
    hasTimeBar: String(showsTimeBar(view)),
    inspecting: String(isInspecting(view)),
    loading: String(view.status === null && view.connection.state === "CONNECTING"),
  };
}

/**
 * The time bar holds the controls for time travel, so it needs a recorded history. It is always shown during playback.
 * In the live view, it is hidden on the screens that are meant for a projector.
 */
function showsTimeBar({ recording, playback, presentationMode, page }: ViewState): boolean {
  return recording !== null && (playback !== null || (!presentationMode && page !== "classroom"));
}

/** Renders one part of the layout, so that an error in it does not affect the others. */
function renderPanel(renderContent: (view: ViewState) => unknown, view: ViewState): unknown {
  try {
    return renderContent(view);
  } catch (error) {
    console.error("A panel failed to render.", error);
    return RENDER_FAILURE;
  }
}

/** Renders the bar with which a lecturer presents this page and students follow it. `isLeading` means presenting. */
function renderFollowBar(view: ViewState): unknown {
  const isHidden = view.page === "classroom" || (view.presentationMode && view.following.isLeading);
  return isHidden ? nothing : lab?.renderFollowBar(view);
}

function renderTreeColumn(view: ViewState): TemplateResult {
  const header =
    view.page === "znodes"
      ? html`${renderHiddenHeading(view)}
          <div class="tree-connection-banner"><zs-connection-banner></zs-connection-banner></div>
          ${lab?.renderQuestionPanel(view, { isCompact: true })}${lab?.renderScenarioBar(view)}`
      : nothing;
  const isSummaryVisible = view.page === "overview" && !lab?.isQuestionOpen(view);
  return html`${header}<zs-tree-panel .isSummaryVisible=${isSummaryVisible}></zs-tree-panel>`;
}

function renderSummary(view: ViewState): unknown {
  if (!isDiagramLayout(view)) return nothing;
  const summary = lab?.isQuestionOpen(view) ? nothing : html`<zs-summary></zs-summary>`;
  const question = lab?.renderQuestionPanel(view, { isCompact: true });
  return html`${renderHiddenHeading(view)}${summary}${question}${lab?.renderScenarioBar(view)}`;
}

function renderFaults(view: ViewState): unknown {
  return view.page === "overview" && !view.presentationMode ? lab?.renderFaultBanner(view) : nothing;
}

function renderDiagram(view: ViewState): unknown {
  if (!isDiagramLayout(view)) return nothing;
  // A scenario can show tables of results in place of the diagram.
  return lab?.renderFeaturedTables(view) ?? html`<zs-diagram></zs-diagram>`;
}

function renderTimeline(view: ViewState): unknown {
  if (!isDiagramLayout(view)) return nothing;
  const isMissingFromRecording = view.playback !== null && !view.timeline;
  return isMissingFromRecording ? nothing : html`<zs-timeline></zs-timeline>`;
}

/** Renders a page other than the diagram and the tree, with the running scenario and the open question. */
function renderPage(view: ViewState): unknown {
  if (showsApplicationPage(view)) return html`<zs-application-page></zs-application-page>`;
  if (isApplicationListLayout(view)) return html`<zs-production-overview></zs-production-overview>`;
  const page = getPage(view.page);
  if (!page.render) return nothing;
  if (page.needsServers && view.status?.data_directory)
    return html`<h1 class="title">${page.title}</h1>
      <p class="explanation">This page needs running servers, so it is not available for a data directory.</p>`;
  // A scenario can pause until the lecturer continues it, so its question and controls are shown on other pages too.
  const question = view.page === "classroom" ? nothing : lab?.renderQuestionPanel(view, { isCompact: true });
  return html`${page.labOnly ? nothing : lab?.renderScenarioBar(view)}${page.render()}${question}`;
}

/** Renders a heading for screen readers, because the overview and the tree have no visible title. */
function renderHiddenHeading(view: ViewState): TemplateResult {
  return html`<h1 class="visually-hidden">${getPage(view.page).title}</h1>`;
}
