// The IDs, states, roles and addresses of servers.
import type { Server } from "../live/protocol";
import { escapeInvisible } from "./names";
import { formatAge } from "./times";

/** Whether the ID is a `myid`. Servers whose `myid` is unknown are identified by their address. */
export function isNumericServerId(id: string): boolean {
  return /^\d{1,3}$/.test(id);
}

/** Returns a label that fits into a server's square icon: the `myid`, or a dot if the ID is an address. */
export function formatShortServerId(id: string): string {
  return isNumericServerId(id) ? id : "·";
}

/** Orders IDs numerically, so that "2" comes before "10". */
export function compareServerIds(a: string, b: string): number {
  return a.localeCompare(b, "en", { numeric: true });
}

/** A server's role, reduced to the cases that look different. It is used in CSS classes such as `is-leader`. */
export type ServerState = "leader" | "follower" | "observer" | "not-serving" | "down" | "unknown";

const STATE_BY_ROLE: Record<Server["role"], ServerState> = {
  leading: "leader",
  standalone: "leader",
  following: "follower",
  observing: "observer",
  "read-only": "not-serving",
  looking: "not-serving",
  down: "down",
  unknown: "unknown",
};

export function getServerState(server: Server): ServerState {
  return STATE_BY_ROLE[server.role];
}

/** Whether the server is a leader, a follower or an observer. */
export function isServing(server: Server): boolean {
  return ["leader", "follower", "observer"].includes(getServerState(server));
}

/** Whether the cluster is one server without a quorum, which has no elections and no membership to change. */
export function isStandalone(servers: Readonly<Record<string, Server>> = {}): boolean {
  return Object.values(servers).some(
    ({ role, last_seen: lastSeen }) =>
      role === "standalone" || ((role === "down" || role === "unknown") && lastSeen?.mode === "standalone"),
  );
}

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

/**
 * Returns whether Zooscope gets no response from the server, and cannot tell whether it is running. The role "down"
 * does not settle that unless the process is known, as in the lab: a firewall or a tunnel can refuse connections too.
 */
function isUnreachable(server: Server): boolean {
  const contact = server.contact ?? "responding";
  const mayBeRunning = server.role === "unknown" || (server.role === "down" && !server.process);
  return mayBeRunning && contact !== "responding";
}

export function formatRole(server: Server, labels = SHORT_ROLE_LABELS): string {
  if (isUnreachable(server)) return "unreachable";
  // `process` is known only for servers that the demo lab has started.
  return server.role === "down" && server.process === "paused" ? "paused" : labels[server.role];
}

/** Returns how long the server has had its role, or "" if the role is unknown. */
export function formatRoleDuration(server: Server, now: number): string {
  if (server.role === "unknown") return "";
  return `for ${server.since_or_earlier ? "at least " : ""}${formatAge(now - server.since)}`;
}

export function formatServerAddress(server: Server): string {
  if (!server.address) return "address unknown";
  return `${escapeInvisible(server.address)}${server.is_address_guessed ? ", unconfirmed" : ""}`;
}
