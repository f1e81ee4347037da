// Chooses the lines of status text under a node in the diagram. A node is a client process, typically a candidate in a
// leader election. `line(tone, ...variants)` takes alternative wordings, longest first. The first that fits is shown.
// If the last wording is "", the line is omitted when no other fits.
import { formatOrdinal } from "../../format/numbers";
import { formatAge } from "../../format/times";
import type { Diagram, Node } from "../../live/protocol";
import { claimsToLead, getPartition, hasJustJoined, isMissingHeartbeats, isPausedWithoutSession } from "./node_state";
import { getEndedSessionLines, getExpiringLines } from "./session_status_lines";
import { formatLeaderRole, line, type StatusLine } from "./status_line";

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
  if (node.connection === "lost") return getLostSessionLines(node);
  if (node.connection === "suspended") return getDisconnectedLines(node, diagram, now);
  return node.leads ? getConnectedLeaderLines(node, diagram, now) : getConnectedFollowerLines(node, diagram, now);
}

/** Describes a node that reports the loss of its session, and names any network fault, such as "partitioned". */
function getLostSessionLines({ link: linkFault }: Node): StatusLine[] {
  const lostLine = line("fail", "session lost", "lost");
  return linkFault ? [lostLine, line("fail", linkFault)] : [lostLine];
}

/** Describes a node that has lost its connection, but may still have its session. */
function getDisconnectedLines(node: Node, diagram: Diagram, now: number): StatusLine[] {
  const networkPartition = getPartition(node);
  const connectionLine = networkPartition
    ? line("fail", networkPartition)
    : line("fail", "connection lost", "conn. lost", "lost");
  return [connectionLine, node.leads ? line("lead", formatLeaderRole(diagram)) : getPositionAndAgeLine(node, now)];
}

/** The first line is always the role. The second has room for one fault: an election bug, or else a network fault. */
function getConnectedLeaderLines(node: Node, diagram: Diagram, now: number): StatusLine[] {
  const roleLine = line("lead", formatLeaderRole(diagram));
  // `node.problem` is a bug in the node's election logic, which Zooscope has found by tracing its requests.
  if (node.problem) return [roleLine, line("fail", "election bug", "bug")];
  if (node.link) return [roleLine, getLinkFaultLine(node.link)];
  return [roleLine, ...getLeaderTermLines(node, now)];
}

/** Unlike a leader, a follower shows a network fault on its first line, and in preference to an election bug. */
function getConnectedFollowerLines(node: Node, diagram: Diagram, now: number): StatusLine[] {
  if (node.link) return [getLinkFaultLine(node.link), getPositionAndAgeLine(node, now)];
  if (node.problem) return [getPositionLine(node), line("fail", "election bug", "bug")];
  // `node.acknowledges` is the leader that the node reports, whereas `diagram.leader` is derived from the znodes.
  const namesItselfAsLeader = node.acknowledges === node.id;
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
  // `node.lab` is true for the demo lab's own nodes. Only they report whether they know that they lead.
  const isUnawareOfLeading = node.lab && !claimsToLead(node);
  if (isUnawareOfLeading) return [line("fail", "not notified yet", "unaware")];
  // The start of the term is unknown if the node already led when Zooscope connected.
  if (node.leads_since === undefined) return [];
  const duration = formatAge(now - node.leads_since);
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
