// Formats the role and the address of ZooKeeper servers, and sorts them for display.
import { escapeInvisible } from "../../format/names";
import { formatAge } from "../../format/times";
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

/**
 * Returns whether Zooscope gets no response from the server, and cannot tell whether it is running. The role "down"
 * does not settle that unless the process is known, as in the lab: a firewall or a tunnel can refuse connections too.
 */
export function isUnreachable(server: Server): boolean {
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
  return `${escapeInvisible(server.address)}${server.guessed ? ", unconfirmed" : ""}`;
}
