// The content of the shell's panels. The shell has the same panels on every page, so each function returns `nothing`
// where its panel is unused. shell.ts imports the custom elements that are used here.
//
// `lab` renders the parts that only the teaching cluster has: a lecturer's scripted scenarios, questions to the class
// and injected faults. It is null for a production cluster.
import { html, nothing, type TemplateResult } from "lit";
import { showsApplicationPage } from "../features/overview";
import type { ViewState } from "../live/view";
import { lab } from "./lab_loader";
import { getPage } from "./pages";
import { isApplicationListLayout, isDiagramLayout } from "./shell_layout";

/** Renders the bar with which a lecturer leads the class through the pages, and students follow along. */
export function renderFollowBar(view: ViewState): unknown {
  const isLecturerPresenting = view.presentationMode && view.following.isLeading;
  const isOnProjector = view.page === "classroom" || isLecturerPresenting;
  return isOnProjector ? nothing : lab?.renderFollowBar(view);
}

/** Renders the znode tree. On the znodes page, it is the main content, so the heading and banners go above it. */
export function renderTreeColumn(view: ViewState): TemplateResult {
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
export function renderSummary(view: ViewState): unknown {
  if (!isDiagramLayout(view)) return nothing;
  if (!view.status?.lab) return renderHiddenHeading(view);
  const summary = lab?.isQuestionOpen(view) ? nothing : html`<zs-summary></zs-summary>`;
  const question = lab?.renderQuestionPanel(view, { isCompact: true });
  return html`${renderHiddenHeading(view)}${summary}${question}${lab?.renderScenarioBar(view)}`;
}

export function renderFaults(view: ViewState): unknown {
  return view.page === "overview" && !view.presentationMode ? lab?.renderFaultBanner(view) : nothing;
}

export function renderDiagram(view: ViewState): unknown {
  if (!isDiagramLayout(view)) return nothing;
  // A scenario can show tables of results in place of the diagram.
  return lab?.renderFeaturedTables(view) ?? html`<zs-diagram></zs-diagram>`;
}

/** Renders the lab's timeline or, in production, the events of the application in the diagram. */
export function renderTimeline(view: ViewState): unknown {
  if (!isDiagramLayout(view)) return nothing;
  if (!view.status) return nothing;
  if (!view.status.lab) return html`<zs-event-feed .path=${view.group}></zs-event-feed>`;
  const isMissingFromRecording = view.playback !== null && !view.timeline;
  return isMissingFromRecording ? nothing : html`<zs-timeline></zs-timeline>`;
}

/** Renders the main content, unless that is the diagram or the tree, which have their own panels. */
export function renderPage(view: ViewState): unknown {
  // In production, the overview shows one application or the list of all applications instead of the diagram.
  if (showsApplicationPage(view)) return html`<zs-application-page></zs-application-page>`;
  if (isApplicationListLayout(view)) return html`<zs-production-overview></zs-production-overview>`;
  const page = getPage(view.page);
  // The overview and znodes pages have no `render`.
  if (!page.render) return nothing;
  // `data_directory` is set when ZooKeeper's files are viewed offline.
  if (page.needsServers && view.status?.data_directory)
    return html`<h1 class="title">${page.title}</h1>
      <p class="explanation">This page needs running servers, so it is not available for a data directory.</p>`;

  // A scenario can pause until the lecturer continues it, so its bar and its question are added to the page. The lab's
  // own pages get no bar, and the classroom page shows the question itself.
  const scenarioBar = page.labOnly ? nothing : lab?.renderScenarioBar(view);
  const question = view.page === "classroom" ? nothing : lab?.renderQuestionPanel(view, { isCompact: true });
  return html`${scenarioBar}${page.render()}${question}`;
}

/** Renders a heading for screen readers, because the overview and the tree have no visible title. */
function renderHiddenHeading(view: ViewState): TemplateResult {
  return html`<h1 class="visually-hidden">${getPage(view.page).title}</h1>`;
}
