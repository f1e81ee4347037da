import { html, type TemplateResult } from "lit";
import { withQuery } from "../api/client";
import { clusterUrl } from "../api/urls";
import type { PageName } from "../live/view";
import type { AppComponent } from "./app_component";

const PRIMARY_BUTTON = 0;

/**
 * Returns a click handler that calls `navigate` instead of following a link. A click with Ctrl, Meta or Shift, or with
 * another mouse button, keeps its default action, such as opening a new tab.
 */
export function onPlainClick(navigate: () => void): (event: MouseEvent) => void {
  return (event) => {
    if (event.ctrlKey || event.metaKey || event.shiftKey || event.button !== PRIMARY_BUTTON) return;
    event.preventDefault();
    navigate();
  };
}

/** Where a link leads: another page, or the details of an application (`group` is its path) or of a server. */
export type LinkTarget =
  { page: Exclude<PageName, "overview">; params?: Record<string, string> } | { group: string } | { server: string };

export function renderLink(host: AppComponent, target: LinkTarget, content: unknown, className = ""): TemplateResult {
  const url = "page" in target ? withQuery(`/${target.page}`, target.params ?? {}) : withQuery("/", target);
  const open = onPlainClick(() => openTarget(host, target));
  return html`<a class=${className} href=${clusterUrl(url)} @click=${open}>${content}</a>`;
}

export function openTarget({ view, services }: AppComponent, target: LinkTarget): void {
  if ("server" in target) return view.dispatch({ type: "select", selection: { kind: "server", id: target.server } });
  if ("group" in target) {
    if (view.page !== "overview") view.dispatch({ type: "navigate", page: "overview" });
    return view.dispatch({ type: "open-group", path: target.group });
  }
  // Going to another page adds a history entry by itself.
  const addsHistoryEntry = view.page === target.page;
  view.dispatch({ type: "navigate", page: target.page });
  for (const [name, value] of Object.entries(target.params ?? {}))
    services.query.setParam(name, value, { addsHistoryEntry });
}
