import { escapeInvisible } from "../../format/names";
import { formatZxid, pluralize } from "../../format/numbers";
import { formatAge, formatDuration } from "../../format/times";
import type { Server } from "../../live/protocol";
import { formatRole, formatRoleDuration } from "./server_status";

/** Alternative texts for one line, longest first, so that the diagram can choose one that fits. */
type Variants = string[];

/** Returns the two lines under a server's title in the diagram. A line whose only text is "" stays empty. */
export function getServerStatusLines(server: Server, now: number): [Variants, Variants] {
  if (server.role === "unknown") return [getUnknownVariants(server), [""]];
  if (server.role === "down") return [getDownVariants(server), [formatRoleDuration(server, now)]];
  // `link` is set only while the server's network links have a fault.
  if (server.link) {
    const faultDuration = server.link_since === undefined ? "" : `for ${formatAge(now - server.link_since)}`;
    return [getLinkVariants(server.link), [faultDuration]];
  }
  if (server.role === "looking") {
    const explanation = [escapeInvisible(server.reason || "no leader elected"), "no leader"];
    return [explanation, [formatRoleDuration(server, now)]];
  }
  return [getLoadVariants(server) ?? getReachabilityVariants(server), getReplicationVariants(server)];
}

function getUnknownVariants(server: Server): Variants {
  return server.address ? [formatFailureReason(server), "state unknown", "unknown"] : ["address unknown", "no address"];
}

function getDownVariants(server: Server): Variants {
  const reason = formatFailureReason(server);
  const processState = formatProcessState(server);
  return processState && reason !== processState ? [reason, processState] : [reason];
}

function formatFailureReason(server: Server): string {
  return escapeInvisible(server.reason || formatProcessState(server) || "no response");
}

/** Returns a text such as "process paused" for a server of the demo lab that is not running, and otherwise "". */
function formatProcessState(server: Server): string {
  return server.process && server.process !== "running" ? `process ${server.process}` : "";
}

/** Returns the alternative texts for a network fault, such as "slow" or "partial partition". */
function getLinkVariants(link: string): Variants {
  if (link === "slow") return ["slow links", "slow"];
  return link.endsWith(" partition") ? [link, link.replace(" partition", "")] : [link];
}

/** Returns null if the server has reported neither its latency nor its connections. */
function getLoadVariants(server: Server): Variants | null {
  const lifetimeAverage = server.latency === undefined ? "" : `avg ${formatDuration(server.latency)}`;
  const latency = server.recent_latency === undefined ? lifetimeAverage : formatDuration(server.recent_latency);
  const count = server.connections;
  const connections = count === undefined ? [] : [pluralize(count, "connection"), `${count} conn.`];
  if (latency) return [...connections.map((variant) => `${latency} · ${variant}`), latency];
  return connections.length ? connections : null;
}

/** Describes a server that is serving. If Zooscope cannot reach it, the leader has reported it as a synced follower. */
function getReachabilityVariants(server: Server): Variants {
  // `contact` is absent while the server responds to Zooscope. Otherwise, it is "lost" or "never".
  const isResponding = !server.contact;
  return isResponding ? ["responding"] : ["in sync, unreachable", "unreachable"];
}

function getReplicationVariants(server: Server): Variants {
  const lag = server.lag === undefined ? "" : `${server.lag} behind`;
  // The leader cannot lag behind, so the text says what it does instead: it commits transactions.
  const progress = server.role === "leading" ? "commits" : lag;
  const zxid = server.zxid ? `zxid ${formatZxid(server.zxid)}` : "";
  return zxid && progress ? [`${zxid} · ${progress}`, progress] : [zxid || progress];
}

export function getServerAriaLabel(server: Server, now: number): string {
  const status = getServerStatusLines(server, now).map((variants) => variants[0]);
  return [`server ${escapeInvisible(server.id)}`, formatRole(server), ...status].filter(Boolean).join(", ");
}
