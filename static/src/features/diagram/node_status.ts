// Chooses the lines of status text under a node. `line(tone, ...variants)` takes alternative wordings, longest first,
// and the first that fits is shown. If the last wording is "", the line is omitted when no other fits.
import { escapeInvisible } from "../../format/names";
import { formatOrdinal } from "../../format/numbers";
import { formatList } from "../../format/text";
import { formatAge, formatCountdown, formatDuration, formatTimeOfDay } from "../../format/times";
import {
  claimsToLead,
  getPartition,
  getWatchedNodes,
  hasJustJoined,
  hasUnknownWatches,
  isMissingHeartbeats,
  isPausedWithoutSession,
  isRunningWithoutSession,
} from "../../live/nodes";
import type { Diagram, Ensemble, Node } from "../../live/protocol";

/** A line of status text under a node in the diagram. */
export interface StatusLine {
  /**
   * Alternative texts, longest first. The diagram shows the first one that fits. If the list ends with "", the line is
   * omitted when no text fits.
   */
  variants: string[];
  tone: "plain" | "strong" | "new" | "lead" | "fail";
  /** Whether the line shows a position among the candidates, such as "2nd in line". */
  showsPosition?: boolean;
  /** Whether the first variant ends with the time since the node joined, as in "2nd in line · 5 min". */
  showsAge?: boolean;
}

function line(tone: StatusLine["tone"], ...variants: string[]): StatusLine {
  return { variants, tone };
}

/** Returns "LEADER", or the application's own name for that role, in uppercase. */
function formatLeaderRole(diagram: Diagram): string {
  return escapeInvisible(diagram.leader_title || "leader").toUpperCase();
}

/**
 * Returns one or two lines that describe a node's state. The first matching case wins: problems with the process or the
 * session, then a lost connection. A connected node is described as a leader or a follower.
 */
export function getNodeStatusLines(node: Node, diagram: Diagram, now: number): StatusLine[] {
  // A node is "dead" once its session has ended, even if its process still runs.
  if (node.state === "dead") return getEndedSessionLines(node);
  // An "orphaned" candidate is a persistent znode that has no process.
  if (node.state === "orphaned") return [line("fail", "persistent", "persists"), getPositionLine(node)];
  if (node.state === "starting") return [line("new", "starting"), line("plain", "no session yet", "no session", "")];
  if (isMissingHeartbeats(node)) return getExpiringLines(node, diagram, now);
  if (node.lab?.connection === "lost") return getLostSessionLines(node);
  if (node.lab?.connection === "suspended") return getDisconnectedLines(node, diagram, now);
  return node.is_leader ? getConnectedLeaderLines(node, diagram, now) : getConnectedFollowerLines(node, diagram, now);
}

/** Describes a node that reports the loss of its session, and names any network fault, such as "partitioned". */
function getLostSessionLines(node: Node): StatusLine[] {
  const linkFault = node.lab?.link_fault;
  const lostLine = line("fail", "session lost", "lost");
  return linkFault ? [lostLine, line("fail", linkFault)] : [lostLine];
}

/** Describes a node that has lost its connection, but may still have its session. */
function getDisconnectedLines(node: Node, diagram: Diagram, now: number): StatusLine[] {
  const networkPartition = getPartition(node);
  const connectionLine = networkPartition
    ? line("fail", networkPartition)
    : line("fail", "connection lost", "conn. lost", "lost");
  return [connectionLine, node.is_leader ? line("lead", formatLeaderRole(diagram)) : getPositionAndAgeLine(node, now)];
}

/** The first line is always the role. The second has room for one fault: an election bug, or else a network fault. */
function getConnectedLeaderLines(node: Node, diagram: Diagram, now: number): StatusLine[] {
  const roleLine = line("lead", formatLeaderRole(diagram));
  // `node.problem` is a bug in the node's election logic, which Zooscope has found by tracing its requests.
  if (node.problem) return [roleLine, line("fail", "election bug", "bug")];
  if (node.lab?.link_fault) return [roleLine, getLinkFaultLine(node.lab.link_fault)];
  return [roleLine, ...getLeaderTermLines(node, now)];
}

/** Unlike a leader, a follower shows a network fault on its first line, and in preference to an election bug. */
function getConnectedFollowerLines(node: Node, diagram: Diagram, now: number): StatusLine[] {
  if (node.lab?.link_fault) return [getLinkFaultLine(node.lab.link_fault), getPositionAndAgeLine(node, now)];
  if (node.problem) return [getPositionLine(node), line("fail", "election bug", "bug")];
  // `known_leader` is the leader that the node reports, whereas `diagram.leader` is derived from the znodes.
  const namesItselfAsLeader = node.lab?.known_leader === node.id;
  const hasOtherLeader = Boolean(diagram.leader) && diagram.leader !== node.id;
  if (namesItselfAsLeader && hasOtherLeader)
    return [line("fail", "still claims to lead", "claims to lead"), getPositionAndAgeLine(node, now)];
  if (hasJustJoined(node, now)) return [line("new", "just joined", "new"), getPositionLine(node)];
  return [getPositionAndAgeLine(node, now)];
}

function getLinkFaultLine(fault: string): StatusLine {
  return line("fail", fault === "slow" ? "slow link" : fault, fault);
}

/** Returns the leader's second line, which normally says for how long it has led. */
function getLeaderTermLines(node: Node, now: number): StatusLine[] {
  // Only the lab's own nodes report whether they know that they lead.
  const isUnawareOfLeading = node.lab?.is_managed && !claimsToLead(node);
  if (isUnawareOfLeading) return [line("fail", "not notified yet", "unaware")];
  // The start of the term is unknown if the node already led when Zooscope connected.
  if (node.leader_since === undefined) return [];
  const duration = formatAge(now - node.leader_since);
  return [line("plain", `for ${duration}`, duration)];
}

/** Reduces a node's status lines to one. A failure takes precedence. */
export function selectSingleStatusLine(node: Node, lines: readonly StatusLine[]): StatusLine {
  // A paused node whose session has expired gets a combined line. "paused" alone would suggest that it has a session.
  if (isPausedWithoutSession(node)) return line("fail", "paused, session expired", "paused, no session", "paused");
  return lines.find(({ tone }) => tone === "fail") ?? lines[0]!;
}

/** Returns the line with the node's position among the candidates. */
function getPositionLine(node: Node): StatusLine {
  const { position } = node;
  const ordinal = position === undefined ? null : formatOrdinal(position);
  const variants = ordinal ? [`${ordinal} in line`, ordinal] : [node.znode ? "member" : "not a candidate"];
  return { variants, tone: "plain", showsPosition: ordinal !== null, showsAge: false };
}

/** Returns the position line with an additional, longest variant that shows the time since the node joined. */
function getPositionAndAgeLine(node: Node, now: number): StatusLine {
  const positionLine = getPositionLine(node);
  if (node.joined_at === undefined) return positionLine;
  const { variants } = positionLine;
  variants.unshift(`${variants[0]} · ${formatAge(now - node.joined_at)}`);
  positionLine.showsAge = true;
  return positionLine;
}

/** Describes a node whose session has ended. Its process may be paused, still running, or down. */
function getEndedSessionLines(node: Node): StatusLine[] {
  if (isPausedWithoutSession(node))
    return [line("fail", "paused"), line("fail", "session expired", "no session", "expired", "lost")];
  if (isRunningWithoutSession(node)) {
    // Name the network partition, such as "one-way partition", if there is one.
    const problem = getPartition(node) || "no session";
    return [
      line("fail", `running, ${problem}`, problem),
      claimsToLead(node) ? line("lead", "claims to lead", "“I lead”") : line("fail", "session expired", "expired"),
    ];
  }
  const cause = escapeInvisible(node.cause || "down");
  const causeLine = line("strong", `${cause} at ${formatTimeOfDay(node.lab?.exited_at ?? node.since)}`, cause, "down");
  // `detection_ms` is the time from the node's failure until ZooKeeper ended its session.
  if (node.lab?.detection_ms === undefined) return [causeLine];
  const delay = formatDuration(node.lab.detection_ms);
  return [causeLine, line("plain", `detected after ${delay}`, `after ${delay}`, delay)];
}

/** Describes a node that has stopped sending heartbeats, with a countdown to the expiry of its session. */
function getExpiringLines(node: Node, diagram: Diagram, now: number): StatusLine[] {
  const cause = node.state === "paused" ? "paused" : escapeInvisible(node.cause || "unresponsive");
  const causeLine = node.is_leader
    ? line("fail", `${formatLeaderRole(diagram)}, ${cause}`, cause)
    : line("fail", cause);
  // Sessions cannot expire while the ZooKeeper ensemble has no leader.
  if (diagram.leaderless) return [causeLine, line("fail", "no quorum: cannot expire", "cannot expire", "on hold")];
  if (node.expires_at === undefined) return [causeLine];
  return [causeLine, line("fail", ...getCountdownVariants(node, node.expires_at - now))];
}

function getCountdownVariants(node: Node, remainingMs: number): string[] {
  if (remainingMs <= 0) return ["expires now", "due"];
  const countdown = formatCountdown(remainingMs);
  if (node.expiry_source === "estimated") return [`about ${countdown} left`, `~${countdown} left`, `~${countdown}`];
  const variants = [`${countdown} left`, countdown];
  return node.timeout_ms ? [`${countdown} left of ${formatDuration(node.timeout_ms)}`, ...variants] : variants;
}

/** Returns everything that the diagram shows about a node, for screen readers. */
export function getNodeAriaLabel(node: Node, diagram: Diagram, ensemble: Ensemble | null, now: number): string {
  // A line's first variant is its longest wording.
  const status = getNodeStatusLines(node, diagram, now).map(({ variants }) => variants[0]!);
  const parts = [escapeInvisible(node.name), ...status];
  if (node.znode) parts.push(`znode ${escapeInvisible(node.znode)}`);
  const watchedNames = getWatchedNodes(node, diagram).map(({ name }) => escapeInvisible(name));
  if (watchedNames.length) parts.push(`watches ${formatList(watchedNames)}`);
  else if (hasUnknownWatches(node)) parts.push("watches unknown");
  if (node.server && node.state !== "dead") {
    parts.push(`session on server ${escapeInvisible(node.server)}`);
    if (ensemble?.leader === node.server) parts.push("the quorum leader");
  }
  return parts.join(", ");
}
