// The frame around every page: the top bar, the znode tree, the main column and the inspector.
// The shell has the same panels on every page, so a panel's function returns `nothing` where it is unused.
import { Task, TaskStatus } from "@lit/task";
import { html, nothing, type PropertyValues, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { loadApplicationPage } from "../features/applications";
import "../features/data_directory";
import { loadDiagram } from "../features/diagram";
import { loadSummary } from "../features/summary";
import { loadTimeline } from "../features/timeline";
import "../features/jobs";
import "../features/overview";
import "../features/tree";
import { nameOf, ROOT } from "../format/paths";
import { truncateName } from "../format/truncated_names";
import { isRecordingFile, overviewHooks, showsApplicationPage } from "../live/overview";
import type { ViewState } from "../live/view";
import "../playback/time_bar";
import type { TimeBarModel } from "../playback/time_bar_model";
import { AppComponent } from "../ui/app_component";
import { RENDER_FAILURE } from "../ui/component";
import "../ui/dialog_host";
import { sprite } from "../ui/icons";
import "../ui/tooltip";
import "./announcer";
import "./banner";
import "./inspector";
import { lab } from "./lab_loader";
import { NO_TABS } from "./navigation";
import { renderTabBar } from "./page_links";
import { getPage } from "./pages";
import {
  getLayout,
  isApplicationListLayout,
  isDiagramLayout,
  showsInspector,
  showsTimeBar,
  showsTree,
} from "./shell_layout";
import "./account_notice";
import "./splitter";
import "./topbar";
import "./shell.css";

/** These are not in `PAGES`, because the lab's code imports the router, which imports `PAGES`. */
const LAB_PAGES: Partial<Record<ViewState["page"], () => unknown>> = {
  lab: () => lab?.renderLabPage(),
  classroom: () => lab?.renderProjectorView(),
};

/** Renders the bar with which a lecturer leads the class through the pages, and students follow along. */
function renderFollowBar(view: ViewState): unknown {
  const isLecturerPresenting = view.presentationMode && view.following.isLeading;
  const isOnProjector = view.page === "classroom" || isLecturerPresenting;
  return isOnProjector ? nothing : lab?.renderFollowBar(view);
}

/** Renders the znode tree. On the znodes page, it is the main content, so the heading and banners go above it. */
function renderTreeColumn(view: ViewState): TemplateResult {
  const header =
    view.page === "znodes"
      ? html`${renderHiddenHeading(view)}
          <div class="tree-banner"><zs-banner></zs-banner></div>
          ${lab?.renderQuestionPanel(view, { isCompact: true })}${lab?.renderScenarioBar(view)}`
      : nothing;
  // The tree highlights the znodes that the overview's summary mentions, unless a question has replaced the summary.
  const isSummaryVisible = view.page === "overview" && !lab?.isQuestionOpen(view);
  return html`${header}<zs-tree-panel .isSummaryVisible=${isSummaryVisible}></zs-tree-panel>`;
}

/** Renders the lab's sentence about the latest events. An open question to the class takes its place. */
function renderSummary(view: ViewState): unknown {
  if (!isDiagramLayout(view)) return nothing;
  if (!view.status?.lab) return renderHiddenHeading(view);
  const summary = lab?.isQuestionOpen(view) ? nothing : html`<zs-summary></zs-summary>`;
  const question = lab?.renderQuestionPanel(view, { isCompact: true });
  return html`${renderHiddenHeading(view)}${summary}${question}`;
}

function renderFaults(view: ViewState): unknown {
  if (!isDiagramLayout(view)) return nothing;
  return [lab?.renderResetBar(view), lab?.renderFaultBanner(view)];
}

function renderDiagram(view: ViewState): unknown {
  return isDiagramLayout(view) ? html`<zs-diagram></zs-diagram>` : nothing;
}

function renderTimeline(view: ViewState): unknown {
  if (!isDiagramLayout(view) || view.presentationMode) return nothing;
  if (!view.status) return nothing;
  const isMissingFromRecording = view.playback !== null && !view.timeline;
  return isMissingFromRecording ? nothing : html`<zs-timeline></zs-timeline>`;
}

/** Renders the main content, unless that is the diagram or the tree, which have their own panels. */
function renderPage(view: ViewState): unknown {
  if (overviewHooks.showsScenario(view)) return lab?.renderScenarioPlayer();
  // In production, the overview shows one application or the list of all applications instead of the diagram.
  if (showsApplicationPage(view)) return html`<zs-application-page></zs-application-page>`;
  if (isApplicationListLayout(view))
    return html`<zs-account-notice></zs-account-notice><zs-production-overview></zs-production-overview>`;
  const page = getPage(view.page);
  const render = page.render ?? LAB_PAGES[page.name];
  // The overview and znodes pages have no `render`.
  if (!render) return nothing;
  // `data_directory` is set when ZooKeeper's files are viewed offline.
  if (page.needsServers && view.status?.data_directory)
    return html`<h1 class="title">${page.title}</h1>
      <p class="explanation">This page needs running servers, so it is not available for a data directory.</p>`;

  // The classroom page shows the question itself.
  const question = view.page === "classroom" ? nothing : lab?.renderQuestionPanel(view, { isCompact: true });
  return html`${lab?.renderScenarioBar(view)}${render()}${question}`;
}

/** Renders a heading for screen readers, because the overview and the tree have no visible title. */
function renderHiddenHeading(view: ViewState): TemplateResult {
  return html`<h1 class="visually-hidden">${getPage(view.page).title}</h1>`;
}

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
  /** The inspector's tabs. */
  @property({ attribute: false }) tabs = NO_TABS;

  /** Downloads the code of the current page, if it is loaded on demand. */
  private readonly pageCode = new Task(this, {
    args: () => [showsApplicationPage(this.view) ? loadApplicationPage : getPage(this.view.page).load] as const,
    task: ([load]) => load?.(),
  });

  /** Downloads the code of the diagram, and of the lab's panels above and below it. */
  private readonly diagramCode = new Task(this, {
    args: () => [needsDiagramCode(this.view), this.view.status?.lab] as const,
    task: ([isNeeded, isLab]) =>
      Promise.all([isNeeded && loadDiagram(), isLab && loadSummary(), isLab && loadTimeline()]),
  });

  /** The element that had the focus when the inspector opened. */
  private inspectorOpener: Element | null = null;

  constructor(private readonly timeBar: TimeBarModel) {
    super();
  }

  /** Returns the focus to where it came from if the inspector is about to close while it has the focus. */
  protected override willUpdate(): void {
    const inspector = this.querySelector(".inspector");
    if (!inspector) this.inspectorOpener = document.activeElement;
    else if (!showsInspector(this.view) && inspector.contains(document.activeElement))
      (this.inspectorOpener as HTMLElement | null)?.focus({ preventScroll: true });
  }

  protected override render(): TemplateResult {
    const { view } = this;
    // On the znodes page, the tree is the main landmark.
    const isZnodesPage = view.page === "znodes";
    const inspector = html`<aside class="inspector" aria-label="Inspector">
      ${isZnodesPage ? html`<zs-splitter></zs-splitter>` : nothing}
      <zs-inspector .tabs=${this.tabs}></zs-inspector>
    </aside>`;
    return html`
      ${sprite}
      <a class="skip-link" href=${isZnodesPage ? "#tree" : "#main-column"}>Skip to content</a>
      <header class="slot-topbar top-bar"><zs-top-bar></zs-top-bar></header>
      <div class="slot-follow">${renderPanel(renderFollowBar, view)}</div>
      <zs-data-directory-banner></zs-data-directory-banner>
      <div class="page">
        <div class="slot-tree" id="tree" tabindex="-1" role=${isZnodesPage ? "main" : nothing}>
          ${showsTree(view) ? renderPanel(renderTreeColumn, view) : nothing}
        </div>
        <main id="main-column" class="main-column" tabindex="-1">
          <section class="slot-summary" aria-label="Summary">${renderPanel(renderSummary, view)}</section>
          <div class="diagram-area">
            <section class="slot-diagram" aria-label="Application and ensemble diagram">
              ${this.diagramCode.status === TaskStatus.ERROR ? PAGE_LOAD_FAILURE : renderPanel(renderDiagram, view)}
            </section>
            <div class="slot-banner">${isZnodesPage ? nothing : html`<zs-banner></zs-banner>`}</div>
            <div class="slot-node-bar"><zs-node-bar></zs-node-bar></div>
          </div>
          <section class="slot-notice" aria-label="Faults">${renderPanel(renderFaults, view)}</section>
          <section class="slot-timeline" aria-label="Timeline">${renderPanel(renderTimeline, view)}</section>
          <section class="slot-page">
            ${this.pageCode.status === TaskStatus.ERROR ? PAGE_LOAD_FAILURE : renderPanel(renderPage, view)}
          </section>
        </main>
        ${showsInspector(view) ? inspector : nothing}
      </div>
      <footer class="slot-time" aria-label="Time travel">
        <zs-time-bar .model=${this.timeBar} ?collapsed=${!showsTimeBar(view)}></zs-time-bar>
      </footer>
      <div class="slot-tabbar tabbar">${renderTabBar(view)}</div>
      <div class="slot-tray">${view.presentationMode ? nothing : html`<zs-job-tray></zs-job-tray>`}</div>
      <div class="slot-menu"><zs-action-menu></zs-action-menu></div>
      <div class="slot-announcer visually-hidden"><zs-announcer></zs-announcer></div>
      <div class="slot-overlays"><zs-dialog-host></zs-dialog-host><zs-tooltip></zs-tooltip></div>
    `;
  }

  protected override updated(changed: PropertyValues<this>): void {
    const { view } = this;
    if (this.parentElement) Object.assign(this.parentElement.dataset, getRootDataset(view));
    if (!changed.has("view")) return;
    const title = getDocumentTitle(view);
    if (title && title !== document.title) document.title = title;
    const previousView = changed.get("view");
    const isNewLayout = !previousView || getLayout(previousView) !== getLayout(view);
    const isNewApplicationPage = showsApplicationPage(view) && previousView?.group !== view.group;
    if (isNewLayout || isNewApplicationPage) this.scrollToTop();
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

/** Returns "" while the cluster is unknown, and for a recording file, whose title names the recording. */
function getDocumentTitle(view: ViewState): string {
  const { selection, clusters, status } = view;
  const cluster = clusters.find(({ isCurrent }) => isCurrent)?.title ?? status?.cluster;
  if (!cluster || isRecordingFile(view)) return "";
  const { title, isGlobal } = getPage(view.page);
  const subject = selection?.kind === "znode" ? truncateName(nameOf(selection.path) || ROOT) : title;
  return isGlobal ? `${title} · Zooscope` : `${subject} · ${cluster} · Zooscope`;
}

function isLoading(view: ViewState): boolean {
  return view.status === null && view.connection.state === "CONNECTING";
}

/** Until the status has arrived, the overview has the diagram's layout even in production, so that does not count. */
function needsDiagramCode(view: ViewState): boolean {
  const showsNodePane = view.selection?.kind === "node";
  return (
    (isDiagramLayout(view) && !isLoading(view)) ||
    showsNodePane ||
    showsApplicationPage(view) ||
    view.presentationMode ||
    overviewHooks.showsScenario(view)
  );
}

/** Returns the `data-*` attributes of `#app`. */
function getRootDataset(view: ViewState): Record<string, string> {
  return {
    connectionState: view.connection.state,
    page: getLayout(view),
    presentation: String(view.presentationMode),
    past: String(view.playback !== null),
    hasTimeBar: String(showsTimeBar(view)),
    inspecting: String(showsInspector(view)),
    loading: String(isLoading(view)),
  };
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
