// The status lines under a node (a client process) whose ZooKeeper session has ended or is about to expire.
// `line(tone, ...variants)` takes alternative wordings, longest first, and the diagram shows the first that fits.
import { escapeInvisible } from "../../format/names";
import { formatCountdown, formatDuration, formatTimeOfDay } from "../../format/times";
import type { Diagram, Node } from "../../live/protocol";
import { claimsToLead, getPartition, isPausedWithoutSession, isRunningWithoutSession } from "./node_state";
import { formatLeaderRole, line, type StatusLine } from "./status_line";

/** Describes a node whose session has ended. Its process may be paused, still running, or down. */
export function getEndedSessionLines(node: Node): StatusLine[] {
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
  const causeLine = line("strong", `${cause} at ${formatTimeOfDay(node.ended_at ?? node.since)}`, cause, "down");
  // `detection_ms` is the time from the node's failure until ZooKeeper ended its session.
  if (node.detection_ms === undefined) return [causeLine];
  const delay = formatDuration(node.detection_ms);
  return [causeLine, line("plain", `detected after ${delay}`, `after ${delay}`, delay)];
}

/** Describes a node that has stopped sending heartbeats, with a countdown to the expiry of its session. */
export function getExpiringLines(node: Node, diagram: Diagram, now: number): StatusLine[] {
  const cause = node.state === "paused" ? "paused" : escapeInvisible(node.cause || "unresponsive");
  const causeLine = node.leads ? line("fail", `${formatLeaderRole(diagram)}, ${cause}`, cause) : line("fail", cause);
  // Sessions cannot expire while the ZooKeeper ensemble has no leader.
  if (diagram.leaderless) return [causeLine, line("fail", "no quorum: cannot expire", "cannot expire", "on hold")];
  if (node.expires_at === undefined) return [causeLine];
  return [causeLine, line("fail", ...getCountdownVariants(node, node.expires_at - now))];
}

function getCountdownVariants(node: Node, remainingMs: number): string[] {
  if (remainingMs <= 0) return ["expires now", "due"];
  const countdown = formatCountdown(remainingMs);
  if (node.expiry === "estimated") return [`about ${countdown} left`, `~${countdown} left`, `~${countdown}`];
  const variants = [`${countdown} left`, countdown];
  return node.timeout ? [`${countdown} left of ${formatDuration(node.timeout)}`, ...variants] : variants;
}
