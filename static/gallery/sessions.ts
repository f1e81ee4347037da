// Sample sessions, including an unresponsive one, a disconnected one and one that has just ended.
import type { GroupImpact, ExpiryPreview, GroupRole, Session, Sessions } from "../src/live/protocol";
import type { RequestHandler } from "./fake_api";
import { NOW, pad } from "./samples";

/** Sessions are spread evenly over the servers 1, 2 and 3. */
const serverNumber = (index: number): number => (index % 3) + 1;

/** As in ZooKeeper, a session ID starts with the ID of the server. */
const sessionId = (index: number): string =>
  `0x${serverNumber(index)}0003a7c5e${(index + 16).toString(16).padStart(4, "0")}`;

const clientHost = (index: number): string => `10.0.${index % 7}.${index % 250}`;
const candidateName = (index: number): string => `node-${index + 1}`;
const candidatePath = (index: number): string => `/election/c_${pad(index)}`;

/**
 * This many sessions, starting at index 0, are candidates in an election. Of the others, every fourth holds or waits
 * for a lock.
 */
const CANDIDATE_COUNT = 7;
const OWN_SESSION_INDEX = 90_000;
const ENDED_SESSION_ID = sessionId(500);

const NO_ADMIN_SERVER_MESSAGE =
  "Sessions without ephemeral znodes are missing, and expiry times are unknown: the AdminServer port is" +
  " not configured (admin_port in Zooscope's cluster settings). Set admin.enableServer=true and make " +
  "admin.serverPort reachable from Zooscope. To list only the missing sessions, add cons to " +
  "4lw.commands.whitelist.";

/** Returns a session's name and its roles, which are its memberships in groups such as elections and locks. */
function getIdentity(index: number): { name: string; roles: GroupRole[] } {
  if (index < CANDIDATE_COUNT) {
    const roles: GroupRole[] = [
      { group: "/election", kind: "election", path: candidatePath(index), leads: index === 0 },
      { group: "/service_registry", kind: "registry", path: `/service_registry/n_${pad(index)}` },
    ];
    return { name: candidateName(index), roles };
  }
  const usesLock = index % 4 === 0;
  if (!usesLock) return { name: "", roles: [] };
  const holdsLock = index % 8 === 0;
  const group = `/locks/shard-${index % 9}`;
  const lock: GroupRole = { group, kind: "lock", path: `${group}/lock-${pad(index)}`, leads: holdsLock };
  return { name: `${clientHost(index)}:9092`, roles: [lock] };
}

/** Returns a session whose times and addresses are arbitrary values that vary with `index`. */
export function session(index: number, overrides: Partial<Session> = {}): Session {
  const lastSeenAt = NOW - ((index * 377) % 3100) - 120;
  const isCandidate = index < CANDIDATE_COUNT;
  const timeout = isCandidate ? 4000 : 10_000;
  const { name, roles } = getIdentity(index);
  return {
    id: sessionId(index),
    name,
    ...(isCandidate ? { node: candidateName(index) } : {}),
    client: `${clientHost(index)}:${40_000 + index}`,
    server: String(serverNumber(index)),
    connected: true,
    timeout,
    requested_timeout: isCandidate ? 3000 : 0,
    last_seen_at: lastSeenAt,
    // ZooKeeper rounds the expiry time up to its next tick.
    expires_at: lastSeenAt + timeout + 640,
    // The source of `expires_at`, or "" if that time is unknown.
    expiry: "server",
    ephemeral_count: roles.length,
    ephemerals: roles.map(({ path }) => path),
    role_count: roles.length,
    roles,
    ...overrides,
  };
}

function withoutAdminServerFields(entry: Session): Session {
  const { last_seen_at: _lastSeenAt, expires_at: _expiresAt, connected: _connected, client: _client, ...rest } = entry;
  return { ...rest, expiry: "" };
}

/** Returns `count` sessions and Zooscope's own. */
export function sampleSessions(count: number, { hasAdminServer = true } = {}): Session[] {
  const sessions = Array.from({ length: count }, (_, index) => session(index));
  if (count > 2) {
    // Session 2 is unresponsive, and session 1 is disconnected.
    sessions[2] = session(2, { last_seen_at: NOW - 3_100, expires_at: NOW + 1_340 });
    sessions[1] = session(1, { connected: false, last_seen_at: NOW - 2_200, expires_at: NOW + 2_440 });
  }
  if (count)
    sessions.push(
      session(OWN_SESSION_INDEX, {
        name: "Zooscope",
        own: true,
        ephemeral_count: 0,
        ephemerals: [],
        role_count: 0,
        roles: [],
        client: "127.0.0.1:51514",
        timeout: 6000,
        expires_at: NOW + 5_200,
      }),
    );
  // Session 8 has just started.
  if (count > 8) sessions[8] = session(8, { since: NOW - 1_200 });
  return hasAdminServer ? sessions : sessions.map(withoutAdminServerFields);
}

/** Besides "all" and "unconnected", the subsets are "owning" (has ephemeral znodes) and "members" (is in a group). */
function isInSubset(entry: Session, subset: string): boolean {
  if (subset === "all") return true;
  if (subset === "unconnected") return entry.connected === false;
  return Boolean(subset === "owning" ? entry.ephemeral_count : entry.role_count);
}

/** Returns one page of the session list. */
export function querySessions(
  sessions: readonly Session[],
  query: URLSearchParams,
  { hasAdminServer = true } = {},
): Sessions {
  const filter = (query.get("filter") ?? "").toLowerCase();
  const show = query.get("show") ?? "all";
  const matching = sessions.filter(
    (entry) => `${entry.name} ${entry.client} ${entry.id}`.toLowerCase().includes(filter) && isInSubset(entry, show),
  );
  const offset = Number(query.get("offset") ?? 0);
  const page = matching.slice(offset, offset + Number(query.get("limit") ?? 100));
  return {
    sessions: Object.fromEntries(page.map((entry) => [entry.id, entry])),
    order: page.map(({ id }) => id),
    offset,
    matching: matching.length,
    total: sessions.length,
    unconnected: sessions.filter((entry) => entry.connected === false).length,
    ephemerals: sessions.reduce((sum, entry) => sum + (entry.ephemeral_count ?? 0), 0),
    // Larger samples include a session that a user expired two seconds ago.
    ended:
      sessions.length > 5
        ? { [ENDED_SESSION_ID]: { id: ENDED_SESSION_ID, at: NOW - 2000, cause: "ended", user: "ann" } }
        : {},
    ...(hasAdminServer ? {} : { connections: false, countdowns: false, missing: NO_ADMIN_SERVER_MESSAGE }),
  };
}

function describeImpact(group: string, kind: string, isLeader: boolean): string {
  if (isLeader) return `It leads in ${group}: node-2 (c_0000000001) is next in line.`;
  if (kind === "election")
    return `1 of ${CANDIDATE_COUNT} candidates in ${group} will be removed. The leader does not change.`;
  return `1 of ${CANDIDATE_COUNT} members in ${group} will be removed.`;
}

/** Returns a preview of what expiring the session `id` would do. */
export function previewExpiry(sessions: readonly Session[], id: string): ExpiryPreview {
  const target = sessions.find((entry) => entry.id === id);
  if (!target) return { id, exists: false };
  const remainingCount = CANDIDATE_COUNT - 1;
  const impacts: GroupImpact[] = (target.roles ?? []).map(({ group, kind, path, leads: isLeader = false }) => ({
    group,
    kind,
    members: [path],
    left: remainingCount, // The number of members that would remain.
    led: isLeader,
    message: describeImpact(group, kind, isLeader),
  }));
  return {
    id,
    exists: true,
    session: target,
    ephemerals: target.ephemerals ?? [],
    impacts,
    group_count: impacts.length,
    fingerprint: "2a-0123456789ab",
    warnings: [
      "2 ephemeral znodes will be deleted in one transaction.",
      "Its client receives a session-expired event and usually opens a new session.",
      "Its watches are removed too.",
    ],
    ...(target.own
      ? {
          refusal: {
            code: "invalid-state",
            message: "This is Zooscope's own session. Expiring it would interrupt live updates for all users.",
            hint: "To close it, stop Zooscope.",
          },
        }
      : {}),
  };
}

/** Each candidate except the leader (index 0) watches its predecessor's znode. */
const CANDIDATE_WATCHES = Array.from({ length: CANDIDATE_COUNT - 1 }, (_, predecessorIndex) => ({
  watcherId: sessionId(predecessorIndex + 1),
  watcherName: candidateName(predecessorIndex + 1),
  path: candidatePath(predecessorIndex),
  server: String(serverNumber(predecessorIndex + 1)),
}));

/** Responds to `/api/watches` with the candidates' watches and Zooscope's own watch on the root. */
export const watchesHandler: RequestHandler = ({ pathname, query }) => {
  if (pathname !== "/api/watches") return undefined;
  const sessions = Object.fromEntries(
    CANDIDATE_WATCHES.map(({ watcherId, watcherName, path, server }) => [
      watcherId,
      { count: 1, paths: [path], name: watcherName, node: watcherName, server },
    ]),
  );
  const paths = Object.fromEntries(
    CANDIDATE_WATCHES.map(({ watcherId, path }) => [path, { count: 1, sessions: [watcherId] }]),
  );
  const requestedPath = query.get("path");
  // The extra watch is Zooscope's. Each watch has its own session and its own znode, so all three totals are equal.
  const watchCount = CANDIDATE_WATCHES.length + 1;
  return {
    at: NOW - 4_000,
    duration_ms: 21,
    znodes: watchCount,
    watchers: watchCount,
    watches: watchCount,
    servers: [
      { server: "1", source: "AdminServer", watches: 3 },
      { server: "2", source: "AdminServer", watches: 4 },
      {
        server: "3",
        problem:
          "AdminServer on port 8080 timed out; wchs is not in 4lw.commands.whitelist. Listing watches requires " +
          "AdminServer (admin.enableServer=true and a reachable admin_port), or wchs and wchp in " +
          "4lw.commands.whitelist.",
      },
    ],
    paths: requestedPath
      ? Object.fromEntries(Object.entries(paths).filter(([path]) => path === requestedPath))
      : { "/": { count: 1, sessions: [sessionId(OWN_SESSION_INDEX)] }, ...paths },
    sessions: {
      ...sessions,
      [sessionId(OWN_SESSION_INDEX)]: { count: 1, paths: ["/"], name: "Zooscope", own: true, server: "1" },
    },
    notes: [
      "Only data watches (exists and getData) are listed. ZooKeeper does not list child watches (getChildren).",
      "A persistent recursive watch is listed at the znode where it was set, but also covers all " +
        "descendants. Zooscope has one such watch, on /.",
    ],
  };
};
