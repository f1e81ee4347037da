import { clusterUrl, stripClusterBasePath } from "../api/urls";
import { getPage, PAGES } from "./pages";
import type { PageName, Selection } from "../live/location";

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
export const ROUTE_PARAMS = new Set(["node", "server", "znode", "group", "at", "play", "follow"]);
