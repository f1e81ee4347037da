import { Observable } from "../ui/observable";
import type { QueryParams } from "../ui/services";
import { formatRoute, parseRoute, type Route, ROUTE_PARAMS } from "./route";

/** The query parameters of the table of a group, which is an application or election on the overview page. */
const GROUP_PARAMS = ["table", "filter", "problems", "sort", "page"];

/**
 * Keeps the URL in sync with the page. The URL holds the route (such as the page, the selection and the displayed time)
 * and the query parameters of the page's components (such as a table's sort order).
 */
export class Router extends Observable implements QueryParams {
  constructor(
    private readonly window: Window,
    private readonly onPopState: (route: Route) => void,
  ) {
    super();
  }

  /** Starts following the browser's history, and returns the initial route. */
  start(): Route {
    this.window.addEventListener("popstate", () => {
      this.onPopState(this.route);
      this.notify();
    });
    return this.route;
  }

  get route(): Route {
    return parseRoute(this.url);
  }

  /** Updates the URL to `route`. Opening a page or a group adds a history entry; other changes replace the entry. */
  show(route: Route): void {
    const current = this.route;
    const isSameRoute = formatRoute(route) === formatRoute(current);
    const mustRemoveInvalidTimestamp = Number.isNaN(current.at);
    if (isSameRoute && !mustRemoveInvalidTimestamp) return;

    const { history } = this.window;
    if (route.page !== current.page) {
      // The parameters of the previous page's components are dropped.
      history.pushState(null, "", formatRoute(route));
      this.notify();
      return;
    }

    const params = this.componentParams;
    const changesGroup = route.group !== current.group;
    if (changesGroup) for (const name of GROUP_PARAMS) params.delete(name);
    const url = appendParams(formatRoute(route), params);
    const opensGroup = changesGroup && route.group;
    if (opensGroup) history.pushState(null, "", url);
    else history.replaceState(null, "", url);
  }

  getParam(name: string): string | null {
    return this.url.searchParams.get(name);
  }

  setParam(name: string, value: string | null, { addsHistoryEntry = false } = {}): void {
    if (value === this.getParam(name)) return;
    const params = this.componentParams;
    if (value === null) params.delete(name);
    else params.set(name, value);
    const url = appendParams(formatRoute(this.route), params);
    this.window.history[addsHistoryEntry ? "pushState" : "replaceState"](null, "", url);
    this.notify();
  }

  private get url(): URL {
    // A recording that was saved as an HTML file has no server, so its route is in the fragment. "http://file" is only
    // a placeholder, because `URL` requires a base.
    const { hash, href } = this.window.location;
    return hash.startsWith("#/") ? new URL(hash.slice(1), "http://file") : new URL(href);
  }

  private get componentParams(): URLSearchParams {
    return new URLSearchParams([...this.url.searchParams].filter(([name]) => !ROUTE_PARAMS.has(name)));
  }
}

function appendParams(url: string, params: URLSearchParams): string {
  const query = params.toString();
  return query ? `${url}${url.includes("?") ? "&" : "?"}${query}` : url;
}
