// An endpoint is one end of a network link in the demo lab: a client process ("node-3"), a server ("server-2") or all
// servers ("ensemble").
import { escapeInvisible } from "../../format/names";
import type { ViewState } from "../../live/view";

export const ALL_SERVERS = "ensemble";

export const isServer = (endpoint: string): boolean => endpoint.startsWith("server-");
export const isNode = (endpoint: string): boolean => endpoint.startsWith("node-");

/** Returns "2" for "server-2". Other names are unchanged. */
export const stripServerPrefix = (endpoint: string): string => endpoint.replace(/^server-/, "");

/** Returns the key under which the backend lists the link from one endpoint to another. */
export const getLinkId = (from: string, to: string): string => `${from}>${to}`;

export function formatEndpoint(endpoint: string): string {
  return endpoint === ALL_SERVERS ? "all servers" : escapeInvisible(endpoint.replace(/^server-/, "server "));
}

/** Formats the far end (`peer`) of a link. If `origin` is a server, the ensemble is called "the other servers". */
export function formatPeer(origin: string, peer: string): string {
  return peer === ALL_SERVERS && isServer(origin) ? "the other servers" : formatEndpoint(peer);
}

export function getServerEndpoints(view: ViewState): string[] {
  return Object.keys(view.ensemble?.servers ?? {}).map((id) => `server-${id}`);
}

/** Returns the servers to which an endpoint has links. */
export function getPeers(view: ViewState, endpoint: string): string[] {
  return getServerEndpoints(view).filter((server) => server !== endpoint);
}
