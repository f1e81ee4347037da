import { clusterUrl, stripClusterBasePath } from "../api/urls";
import { Observable } from "../ui/observable";
import type { QueryParams } from "../ui/services";
import { getPage, PAGES } from "./pages";
import type { PageName, Selection } from "../live/view";

export interface Route {
  page: PageName;
  selection: Selection;
  /** The path of the application or election that is open on the overview page. */
  group?: string;
  /** The displayed point in time, in ms since the epoch. NaN if the URL's value is invalid. */
  at?: number;
  /**
   * Lets students join the lecturer's replay of a recording. The replay was at the position `at` when the server's
   * clock read `since`, and advances at `speed`. Only URLs that are sent to students have this parameter.
   */
  play?: { since: number; speed: number };
  /** Makes the page mirror the lecturer's page. The parameter is removed from the URL once the page has loaded. */
  follow?: true;
}

/** A timestamp of this size or more is invalid. It is more than 30,000 years in the future. */
const MAX_TIMESTAMP_MS = 1e15;

/** Parses a URL, ignoring invalid parameters. */
export function parseRoute(url: URL): Route {
  const pathname = stripClusterBasePath(url.pathname).replace(/\/+$/, "") || "/";
  const page = PAGES.find((candidate) => candidate.path === pathname)?.name ?? "overview";
  const group = url.searchParams.get("group");
  const at = Number(url.searchParams.get("at") ?? 0);
  const hasTimestamp = at !== 0;
  const isValidTimestamp = at > 0 && at < MAX_TIMESTAMP_MS;
  const [since = 0, speed = 0] = (url.searchParams.get("play") ?? "").split(",").map(Number);
  return {
    page,
    selection: parseSelection(url.searchParams, page),
    ...(page === "overview" && group?.startsWith("/") ? { group } : {}),
    ...(hasTimestamp ? { at: isValidTimestamp ? at : NaN } : {}),
    ...(since > 0 && speed > 0 ? { play: { since, speed } } : {}),
    ...(url.searchParams.has("follow") ? { follow: true } : {}),
  };
}

/** Reads the selected znode, node (client process) or server. The znodes page can select only znodes. */
function parseSelection(params: URLSearchParams, page: PageName): Selection {
  const path = params.get("znode");
  if (path?.startsWith("/")) return { kind: "znode", path };
  if (page === "znodes") return null;
  const node = params.get("node");
  if (node) return { kind: "node", id: node };
  const server = params.get("server");
  return server ? { kind: "server", id: server } : null;
}

/** The inverse of `parseRoute`, except that it omits `follow` and an invalid `at`. */
export function formatRoute({ page, selection, group, at, play }: Route): string {
  const params = page === "overview" && group ? [`group=${encodeURIComponent(group)}`] : [];
  if (selection?.kind === "znode") params.push(`znode=${encodeURIComponent(selection.path)}`);
  else if (selection && page !== "znodes") params.push(`${selection.kind}=${encodeURIComponent(selection.id)}`);
  if (at) params.push(`at=${at}`);
  if (play) params.push(`play=${play.since},${play.speed}`);
  return `${clusterUrl(getPage(page).path)}${params.length ? `?${params.join("&")}` : ""}`;
}

/** The query parameters that belong to the route. All others belong to the components of the current page. */
const ROUTE_PARAMS = new Set(["node", "server", "znode", "group", "at", "play", "follow"]);

/** The parameters of an application's page. They are dropped when another application (`Route.group`) opens. */
const GROUP_PARAMS = ["table", "filter", "problems", "sort", "page"];

/** Keeps the URL in sync with the page. Opening a page or a group adds a history entry; other changes replace it. */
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

  /** Updates the URL to `route`. If the page stays the same, the parameters of its components are kept. */
  show(route: Route): void {
    const current = this.route;
    const isSameRoute = formatRoute(route) === formatRoute(current);
    const mustRemoveInvalidTimestamp = Number.isNaN(current.at);
    if (isSameRoute && !mustRemoveInvalidTimestamp) return;
    const isSamePage = current.page === route.page;
    const isSameGroup = current.group === route.group;
    const params = isSamePage ? this.pageParams : new URLSearchParams();
    if (!isSameGroup) for (const name of GROUP_PARAMS) params.delete(name);
    const url = appendParams(formatRoute(route), params);
    const opensGroup = route.group && !isSameGroup;
    if (isSamePage && !opensGroup) this.window.history.replaceState(null, "", url);
    else this.window.history.pushState(null, "", url);
    if (!isSamePage) this.notify();
  }

  getParam(name: string): string | null {
    return this.url.searchParams.get(name);
  }

  setParam(name: string, value: string | null): void {
    if (value === this.getParam(name)) return;
    const params = this.pageParams;
    if (value === null) params.delete(name);
    else params.set(name, value);
    this.window.history.replaceState(null, "", appendParams(formatRoute(this.route), params));
    this.notify();
  }

  private get url(): URL {
    // A recording that was saved as an HTML file has no server, so its route is in the fragment. "http://file" is only
    // a placeholder, because `URL` requires a base.
    const { hash, href } = this.window.location;
    return hash.startsWith("#/") ? new URL(hash.slice(1), "http://file") : new URL(href);
  }

  private get pageParams(): URLSearchParams {
    return new URLSearchParams([...this.url.searchParams].filter(([name]) => !ROUTE_PARAMS.has(name)));
  }
}

function appendParams(url: string, params: URLSearchParams): string {
  const query = params.toString();
  return query ? `${url}${url.includes("?") ? "&" : "?"}${query}` : url;
}
