// Build every URL with these functions, because Zooscope may be served under a path prefix behind a reverse proxy. The
// server passes the prefixes to the page in the attributes `data-home` and `data-base`.

/** The prefix of all URLs: "", or a path such as "/zooscope". */
export const basePath = (): string => document.documentElement.dataset["home"] ?? "";

/**
 * The prefix of the current cluster's URLs. With several clusters, it ends in "/c/NAME".
 *
 * A recording that was saved as an HTML file has no server. Its prefix is "#", which puts routes in the URL's fragment.
 */
const clusterBasePath = (): string => document.querySelector<HTMLElement>("#app")?.dataset["base"] ?? basePath();

/** Returns the URL of a path such as "/api/me" in the current cluster. */
export const clusterUrl = (path: string): string => clusterBasePath() + path;

/**
 * The inverse of `clusterUrl`. It also accepts a pathname without `basePath()`, which occurs when the user bypasses
 * the reverse proxy through a tunnel.
 */
export function stripClusterBasePath(pathname: string): string {
  const hasBasePath = pathname.startsWith(`${basePath()}/`);
  const clusterSegment = clusterBasePath().slice(basePath().length); // Such as "/c/NAME".
  const prefix = hasBasePath ? clusterBasePath() : clusterSegment;
  return pathname.startsWith(`${prefix}/`) ? pathname.slice(prefix.length) : pathname;
}

export const otherClusterUrl = (name: string, path: string): string =>
  `${basePath()}/c/${encodeURIComponent(name)}${path}`;

/** The server sets `data-connect` if the clusters come from the Connect form, and not from its configuration. */
export const hasConnectForm = (): boolean => document.querySelector("#app[data-connect]") !== null;

/** The server sets `data-config-file` if the clusters come from a file, which can be the Connect form's. */
export const hasConfigFile = (): boolean => document.querySelector("#app[data-config-file]") !== null;

export function webSocketUrl(): string {
  const url = new URL(clusterUrl("/live"), location.href);
  url.protocol = location.protocol === "https:" ? "wss:" : "ws:";
  return url.href;
}
