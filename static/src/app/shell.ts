// The frame around every page: the top bar, the znode tree, the main column and the inspector, which shows the details
// of the selected item.
import { Task, TaskStatus } from "@lit/task";
import { html, nothing, type PropertyValues, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { loadApplicationPage } from "../features/applications";
import "../features/data_directory";
import "../features/events";
import { showsApplicationPage } from "../features/overview";
import { AppComponent } from "../ui/app_component";
import "../features/jobs";
import "../features/production_overview";
import { sprite } from "../ui/icons";
import { RENDER_FAILURE } from "../ui/render_failure";
import "../features/tree";
import "./topbar";
import { renderTabBar } from "./page_links";
import "./banner";
import "../ui/dialog_host";
import "../ui/tooltip";
import "./inspector";
import { NO_TABS } from "./inspector_tabs";
import "./shell.css";
import { getLayout, isInspecting, showsInspector, showsTimeBar, showsTree } from "./shell_layout";
import {
  renderDiagram,
  renderFaults,
  renderFollowBar,
  renderPage,
  renderSummary,
  renderTimeline,
  renderTreeColumn,
} from "./shell_panels";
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
  /** The inspector's tabs. */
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
          <section class="slot-notice" aria-label="Faults">${renderPanel(renderFaults, view)}</section>
          <div class="diagram-area">
            <section class="slot-diagram" aria-label="Application and ensemble diagram">
              ${renderPanel(renderDiagram, view)}
            </section>
            <div class="slot-banner">${isZnodesPage ? nothing : html`<zs-banner></zs-banner>`}</div>
            <div class="slot-node-bar"><zs-node-bar></zs-node-bar></div>
          </div>
          <section class="slot-timeline" aria-label="Timeline">${renderPanel(renderTimeline, view)}</section>
          <section class="slot-page">
            ${this.pageCode.status === TaskStatus.ERROR ? PAGE_LOAD_FAILURE : renderPanel(renderPage, view)}
          </section>
        </main>
        <aside class="slot-inspector inspector" aria-label="Inspector">
          ${showsInspector(view) ? html`<zs-inspector .tabs=${this.tabs}></zs-inspector>` : nothing}
        </aside>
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

/** Returns the `data-*` attributes of `#app`. */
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

/** Renders one part of the layout, so that an error in it does not affect the others. */
function renderPanel(renderContent: (view: ViewState) => unknown, view: ViewState): unknown {
  try {
    return renderContent(view);
  } catch (error) {
    console.error("A panel failed to render.", error);
    return RENDER_FAILURE;
  }
}
