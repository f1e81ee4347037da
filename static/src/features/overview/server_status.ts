// Labels and status lines for ZooKeeper servers.
//
// These fields of `Server` are used below:
// - `role`: the server's part in the ensemble.
// - `process`: the state of its process, if the demo lab started it.
// - `link`: a fault on its network links.
// - `contact`: "lost" or "never" if it does not respond to Zooscope. The field is absent while it responds.
import { escapeInvisible } from "../../format/names";
import { formatZxid, pluralize } from "../../format/numbers";
import { formatAge, formatDuration } from "../../format/times";
import type { Server } from "../../live/protocol";

type RoleLabels = Record<Server["role"], string>;

export const ROLE_LABELS: RoleLabels = {
  leading: "quorum leader",
  following: "follower",
  observing: "observer",
  standalone: "standalone",
  looking: "looking for a leader",
  "read-only": "read-only",
  down: "down",
  unknown: "unknown",
};

const SHORT_ROLE_LABELS: RoleLabels = { ...ROLE_LABELS, looking: "looking" };

/** Sorts servers by their numeric ids. Servers with other ids follow in alphabetical order. */
export function sortServers(servers: Readonly<Record<string, Server>>): Server[] {
  const isNumbered = (server: Server): boolean => Number.isFinite(Number(server.id));
  return Object.values(servers).toSorted((a, b) => {
    if (isNumbered(a) !== isNumbered(b)) return isNumbered(a) ? -1 : 1;
    if (isNumbered(a)) return Number(a.id) - Number(b.id);
    return a.id < b.id ? -1 : 1;
  });
}

/** Returns whether the server's state is unknown because Zooscope gets no response from it. */
export function isUnreachable(server: Server): boolean {
  const contact = server.contact ?? "responding";
  return server.role === "unknown" && contact !== "responding";
}

export function formatRole(server: Server, labels = SHORT_ROLE_LABELS): string {
  if (isUnreachable(server)) return "unreachable";
  return server.role === "down" && server.process === "paused" ? "paused" : labels[server.role];
}

/** Returns how long the server has had its role, or "" if the role is unknown. */
export function formatRoleDuration(server: Server, now: number): string {
  if (server.role === "unknown") return "";
  return `for ${server.since_or_earlier ? "at least " : ""}${formatAge(now - server.since)}`;
}

export function formatServerAddress(server: Server): string {
  if (!server.address) return "address unknown";
  return `${escapeInvisible(server.address)}${server.guessed ? ", unconfirmed" : ""}`;
}

/**
 * Returns the two lines under a server's title in the diagram. Each is a list of alternative texts, longest first.
 *
 * A line whose only text is "" stays empty. The first matching case wins, in this order: unknown, down, a link fault,
 * looking for a leader, healthy.
 */
export function getServerStatusLines(server: Server, now: number): [string[], string[]] {
  const processState = server.process && server.process !== "running" ? `process ${server.process}` : "";
  const reason = escapeInvisible(server.reason || processState || "no response");
  const roleDuration = [formatRoleDuration(server, now)];
  if (server.role === "unknown") {
    const explanation = server.address ? [reason, "state unknown", "unknown"] : ["address unknown", "no address"];
    return [explanation, [""]];
  }
  if (server.role === "down") {
    const explanation = processState && reason !== processState ? [reason, processState] : [reason];
    return [explanation, roleDuration];
  }
  if (server.link) {
    const faultDuration = server.link_since === undefined ? "" : `for ${formatAge(now - server.link_since)}`;
    return [getLinkVariants(server.link), [faultDuration]];
  }
  if (server.role === "looking") {
    const explanation = [escapeInvisible(server.reason || "no leader elected"), "no leader"];
    return [explanation, roleDuration];
  }
  return [getLoadVariants(server), getReplicationVariants(server)];
}

/** Returns the alternative texts for a network fault, such as "slow" or "partial partition". */
function getLinkVariants(link: string): string[] {
  if (link === "slow") return ["slow links", "slow"];
  return link.endsWith(" partition") ? [link, link.replace(" partition", "")] : [link];
}

function getLoadVariants(server: Server): string[] {
  const lifetimeAverage = server.latency === undefined ? "" : `avg ${formatDuration(server.latency)}`;
  const latency = server.recent_latency === undefined ? lifetimeAverage : formatDuration(server.recent_latency);
  const count = server.connections;
  const connections = count === undefined ? [] : [pluralize(count, "connection"), `${count} conn.`];
  if (latency) return [...connections.map((variant) => `${latency} · ${variant}`), latency];
  if (connections.length) return connections;
  // A server that does not respond to Zooscope can still have a known role.
  const isResponding = !server.contact;
  return isResponding ? ["responding"] : ["in sync, unreachable", "unreachable"];
}

function getReplicationVariants(server: Server): string[] {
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
