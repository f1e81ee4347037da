// Derives facts about a node.
//
// A node is "dead" once its session has ended, even if its process is still running or paused. An "orphaned" node is a
// candidate whose znode is persistent, and which has neither a process nor a session.
//
// `node.lab.actions` lists what the lab can do to the process now. For example, "resume" implies that it is paused.
import { clamp } from "../format/numbers";
import type { Diagram, Member, Node } from "./protocol";
import { membersTopic } from "./topics";
import type { ViewState } from "./view";

/** A node counts as having just joined for this long. */
const NEW_NODE_MS = 10_000;
const DEFAULT_SESSION_TIMEOUT_MS = 4_000;

export function hasJustJoined(node: Node, now: number): boolean {
  return node.state === "alive" && node.joined_at !== undefined && now - node.joined_at < NEW_NODE_MS;
}

/** Returns whether the node has stopped sending heartbeats, but its session has not expired yet. */
export function isMissingHeartbeats(node: Node): boolean {
  return node.state === "paused" || node.state === "unresponsive";
}

/** Returns whether the session expired while the process was paused. The process can still be resumed. */
export function isPausedWithoutSession(node: Node): boolean {
  return node.state === "dead" && (node.lab?.actions ?? []).includes("resume");
}

/** Returns whether the process is still running although its session has expired, for example during a partition. */
export function isRunningWithoutSession(node: Node): boolean {
  const hasProcess = node.lab?.exited_at === undefined && (node.lab?.actions ?? []).includes("kill");
  return node.state === "dead" && hasProcess && !isPausedWithoutSession(node);
}

/** Returns the description of the node's network partition, or "" if its link works or is only slow. */
export function getPartition(node: Node): string {
  return node.lab?.link_fault && node.lab?.link_fault !== "slow" ? node.lab?.link_fault : "";
}

/** Returns the fraction of the session timeout that is left, or null if no countdown is running. */
export function getSessionFraction(node: Node, now: number): number | null {
  if (node.expires_at === undefined || !isMissingHeartbeats(node)) return null;
  return clamp((node.expires_at - now) / (node.timeout_ms || DEFAULT_SESSION_TIMEOUT_MS), 0, 1);
}

export function getWatchedNodes(node: Node, diagram: Diagram): Node[] {
  return node.state === "dead" ? [] : (node.watches ?? []).flatMap((id) => diagram.nodes[id] ?? []);
}

/**
 * Returns whether a node may have watches that Zooscope cannot see. Watches are known only if a lab node reports them,
 * Zooscope traces the node's requests (`traced`), or a server lists them.
 */
export function hasUnknownWatches(node: Node): boolean {
  const hasSession = node.state !== "dead" && node.state !== "orphaned";
  const areWatchesReported = node.lab?.is_managed || node.traced || Boolean(node.watches?.length);
  return hasSession && Boolean(node.znode) && !areWatchesReported;
}

/**
 * Returns whether the node itself reports that it leads. Only lab nodes report this. In contrast, `node.is_leader` is
 * derived from the znodes, and the two can disagree.
 */
export function claimsToLead(node: Node): boolean {
  return node.lab?.elected_at !== undefined;
}

const AGE_INTERVAL_MS = 1_000;
const COUNTDOWN_INTERVAL_MS = 100;
const PLAYBACK_INTERVAL_MS = 250;

/**
 * Returns how often to render a panel that shows ages and countdowns to session expiry. Returns 0, which stops the
 * timer, while the displayed time is paused.
 */
export function getClockIntervalMs(view: ViewState): number {
  if (view.frozen) return 0;
  if (view.playback) return PLAYBACK_INTERVAL_MS;
  const nodes = Object.values(view.diagram?.nodes ?? {});
  const hasCountdown = nodes.some((node) => node.expires_at !== undefined && node.state !== "dead");
  return hasCountdown ? COUNTDOWN_INTERVAL_MS : AGE_INTERVAL_MS;
}

/** Returns the prefix for a leader's role. Without a quorum, ZooKeeper cannot confirm who leads. */
export function getLeaderQualifier({ connection }: ViewState): string {
  return connection.state === "NO QUORUM" || connection.state === "READ-ONLY" ? "last known " : "";
}

/** Returns a group's members. A long list is complete only while a page shows it. */
export function listOpenMembers({ groups, store }: ViewState, path: string): Member[] {
  const group = groups?.groups[path];
  const topic = membersTopic(group);
  return Object.values((topic && store.value(topic)?.members) ?? group?.members ?? []);
}

/** Returns what a node's application says about it, such as "region server". In the lab, that is a worker's address. */
export function getMemberNote(view: ViewState, { group: path = "", name, znode, session }: Node): string {
  const { groups, status } = view;
  const group = groups?.groups[path];
  // A long list has no paths.
  const isOwn = (member: Member): boolean => member.session === session && (!member.path || member.path === znode);
  const { note = "", label = "" } = listOpenMembers(view, path).find(isOwn) ?? {};
  if (!status?.lab) return note;
  return group?.kind === "registry" && label !== name ? label.replace(/^https?:\/\//, "") : "";
}
