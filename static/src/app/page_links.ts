// The links to the pages. They are in the top bar, except on a phone, where they form a tab bar at the bottom.
import { html, nothing, type TemplateResult } from "lit";
import { getHealthBadge } from "../features/health";
import { overviewHooks } from "../live/overview";
import type { PageName, ViewState } from "../live/view";
import { icon } from "../ui/icons";
import { onPlainClick } from "../ui/links";
import { getAvailablePages, type Page } from "./pages";
import { formatRoute } from "./router";

/** The number of labels that fit a phone's width, apart from "More". */
const MAX_TABS = 5;
/** The pages that may get a tab, the most important first. The Lab page exists only in the demo. */
const TAB_PRIORITY: readonly PageName[] = ["overview", "znodes", "servers", "health", "lab", "sessions"];

export function renderTopBarLinks(view: ViewState): TemplateResult {
  return html`<nav class="nav" aria-label="Pages">${getLinkedPages(view).map((page) => renderLink(view, page))}</nav>`;
}

/** Renders a tab for each of the most important pages, and a "More" menu with the others. */
export function renderTabBar(view: ViewState): TemplateResult {
  const pages = getLinkedPages(view);
  const tabNames = TAB_PRIORITY.filter((name) => pages.some((page) => page.name === name)).slice(0, MAX_TABS);
  const fitsWithoutMenu = pages.length <= MAX_TABS;
  const tabPages = pages.filter(({ name }) => fitsWithoutMenu || tabNames.includes(name));
  const menuPages = pages.filter((page) => !tabPages.includes(page));
  return html`<nav class="nav" aria-label="Pages">
    ${tabPages.map((page) => renderLink(view, page))} ${menuPages.length ? renderMoreMenu(view, menuPages) : nothing}
  </nav>`;
}

function renderMoreMenu(view: ViewState, pages: readonly Page[]): TemplateResult {
  const containsCurrentPage = pages.some(({ name }) => name === view.page);
  // A popover closes automatically only after a click outside of it.
  const close = (event: Event) => (event.currentTarget as HTMLElement).hidePopover();
  return html`<button type="button" popovertarget="more-pages" aria-current=${containsCurrentPage ? "true" : nothing}>
      ${icon("i-more")}<span>More</span>
    </button>
    <div id="more-pages" class="more-pages" popover @click=${close}>
      ${pages.map((page) => renderLink(view, page))}
    </div>`;
}

/** A global page covers all clusters, so its link is in the cluster switcher instead. */
function getLinkedPages(view: ViewState): Page[] {
  return getAvailablePages(view).filter((page) => !page.isGlobal);
}

function renderLink(view: ViewState, { name, title, icon: iconId }: Page): TemplateResult {
  // The health badge is hidden during a classroom question, because a problem could reveal the answer.
  const badge = name === "health" && !overviewHooks.hidesExplanations(view) ? getHealthBadge(view) : null;
  const label = badge ? `${title}: ${badge.description}` : title;
  return html`<a
    href=${formatRoute({ page: name, selection: null })}
    data-tooltip=${label}
    aria-label=${label}
    aria-current=${view.page === name ? "page" : nothing}
    @click=${onPlainClick(() => view.dispatch({ type: "navigate", page: name }))}
    >${icon(iconId)}<span>${title}</span> ${badge?.content}</a
  >`;
}
