import type { Lab } from "../../live/protocol";
import { getLinkId } from "./endpoints";

/**
 * The state of one or more network links in the demo lab. "open" means healthy, and "cut" means blocked in both
 * directions. "partial" means that only some of the links are blocked.
 */
export type LinkState = "open" | "cut" | "slow" | "cut-outbound" | "cut-inbound" | "partial";

export const LINK_STATE_LABELS: Record<LinkState, string> = {
  open: "healthy",
  cut: "partitioned",
  slow: "slow",
  "cut-outbound": "outbound blocked",
  "cut-inbound": "inbound blocked",
  partial: "partly blocked",
};

/** Returns the combined state of the links between an endpoint (a server or a client) and its peers. */
export function getLinkState(lab: Lab | null, endpoint: string, peers: readonly string[]): LinkState {
  if (!lab || !peers.length) return "open";
  // `lab.links` has an entry for each direction that is cut or slow. A healthy direction is undefined.
  const outbound = peers.map((peer) => lab.links[getLinkId(endpoint, peer)]);
  const inbound = peers.map((peer) => lab.links[getLinkId(peer, endpoint)]);
  const blockedOutbound = outbound.filter((link) => link?.state === "cut").length;
  const blockedInbound = inbound.filter((link) => link?.state === "cut").length;

  if (blockedOutbound === peers.length && blockedInbound === peers.length) return "cut";
  if (blockedOutbound === peers.length && blockedInbound === 0) return "cut-outbound";
  if (blockedInbound === peers.length && blockedOutbound === 0) return "cut-inbound";
  if (blockedOutbound > 0 || blockedInbound > 0) return "partial";
  return [...outbound, ...inbound].some(Boolean) ? "slow" : "open";
}
