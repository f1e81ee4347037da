// Keeps the URL and the application's state in sync.
import { clusterUrl, stripClusterBasePath } from "../api/urls";
import type { PageName, Selection } from "../live/view";
import type { TimeTravel } from "../playback/time_travel";
import { Observable } from "../ui/observable";
import type { QueryParams } from "../ui/services";
import { getPage, PAGES } from "./pages";

/** The part of the app's state that is stored in the URL. */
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

/** Parses a URL. An invalid `at` becomes NaN, and other invalid parameters are ignored. */
export function parseRoute(url: URL): Route {
  const pathname = stripClusterBasePath(url.pathname).replace(/\/+$/, "") || "/";
  const page = PAGES.find((candidate) => candidate.path === pathname)?.name ?? "overview";
  const group = url.searchParams.get("group");
  const at = Number(url.searchParams.get("at") ?? 0);
  const hasTimestamp = at !== 0;
  const isValidTimestamp = at > 0 && at < MAX_TIMESTAMP_MS;
  // The format is "play=SINCE,SPEED".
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

interface RouteTimeOptions {
  /** The current time on the server's clock. */
  serverNow: number;
  /** The time to show if the route has none. Undefined selects the live view. */
  defaultAt: number | undefined;
  /** Returns false once another route has been applied, which can happen while a seek is in progress. */
  isRouteCurrent: () => boolean;
}

/**
 * Shows the point in time that a route (the parsed URL) asks for. A route that a lecturer shares with students has
 * `play` if the lecturer is playing a recording. This page then joins that playback.
 */
export function showRouteTime(
  route: Route,
  timeTravel: TimeTravel,
  { serverNow, defaultAt, isRouteCurrent }: RouteTimeOptions,
): void {
  const { player } = timeTravel;
  const { play } = route;
  if (player.playing) player.stop();
  // The lecturer's playback was at `route.at` when the server's clock read `play.since`, and has advanced since then.
  const playedMs = play ? (serverNow - play.since) * play.speed : 0;
  const at = route.at === undefined ? defaultAt : route.at + playedMs;

  if (at === undefined) {
    if (!timeTravel.isLive) player.goLive();
    return;
  }
  // The router reports an invalid time in the URL as NaN.
  if (Number.isNaN(at)) {
    timeTravel.showNotice(
      "The URL has an invalid timestamp.",
      "Showing the live view. “at=” takes milliseconds since 1970.",
    );
    return;
  }
  void timeTravel.seek(at).then(() => {
    if (play && isRouteCurrent()) player.play(play.speed);
  });
}

/** The query parameters of a group's table and member list. */
const GROUP_PARAMS = ["table", "filter", "problems", "sort", "page", "member", "member-page"];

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

  /** Updates the URL to `route`. Opening a page or a group always adds a history entry. */
  show(route: Route, { addsHistoryEntry = false } = {}): void {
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
    if (opensGroup || addsHistoryEntry) history.pushState(null, "", url);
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
