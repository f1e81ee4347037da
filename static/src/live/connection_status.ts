// Derives the connection status from the socket, the heartbeats and the `status` topic.
//
// Data passes from ZooKeeper through the bridge process and the web server to the browser. The socket's state covers
// the last hop. Heartbeats report whether the web server can reach the bridge. The `status` topic reports whether the
// bridge can reach ZooKeeper.
import { statusFromTopic } from "./cluster_status";
import type { Heartbeat, Status } from "./protocol";
import type { ConnectionStatus } from "./view";

/** Without a heartbeat for this long, the data counts as stale. */
export const HEARTBEAT_TIMEOUT_MS = 3_000;
/** A page that has waited this long for a topic is not live. */
const MAX_TOPIC_WAIT_MS = 5_000;

/**
 * The state of the WebSocket, with times on the browser's clock. For an open socket, `since` is when it opened.
 * Otherwise it is when the connection was lost, or when the first attempt began.
 */
export type SocketState =
  | { kind: "connecting"; since: number; isReconnect: boolean; reason: string }
  | { kind: "open"; since: number }
  | { kind: "waiting"; since: number; retryAt: number; reason: string }
  | { kind: "refused"; since: number; reason: string; isForbidden?: boolean };

const BRIDGE_MESSAGES = {
  down: "The bridge process, which monitors ZooKeeper, is unreachable.",
  unresponsive: "The bridge process, which monitors ZooKeeper, is not responding.",
  up: "",
} as const;

export interface ConnectionInputs {
  socket: SocketState;
  /** The last heartbeat of this connection, and its arrival time. */
  heartbeat: { frame: Heartbeat; received: number } | null;
  /** The value of the `status` topic. */
  status: Status | null;
  isStatusFromThisConnection: boolean;
  /** Whether any value on the page predates the current connection or the last restart of the bridge. */
  hasOutdatedValues: boolean;
  /** See `TopicStore.waitingSince`. */
  waitingSince: number;
  /** The bridge's clock minus the browser's clock, in ms. */
  offset: number;
  /** The current time on the browser's clock. */
  now: number;
}

/** Returns the most severe state that applies, with times on the bridge's clock. */
export function getConnectionStatus(inputs: ConnectionInputs): ConnectionStatus {
  return checkSocket(inputs) ?? checkHeartbeat(inputs) ?? checkTopics(inputs) ?? statusFromTopic(inputs.status);
}

/** Returns null if the socket is open. */
function checkSocket({ socket, offset }: ConnectionInputs): ConnectionStatus | null {
  if (socket.kind === "open") return null;
  const since = socket.since + offset;
  if (socket.kind === "connecting" && !socket.isReconnect)
    return { state: "CONNECTING", since, reason: "Connecting to Zooscope.", stale: true };
  if (socket.kind === "refused" && socket.isForbidden)
    return { state: "OFFLINE", since, retryAt: null, reason: socket.reason, stale: true, isForbidden: true };
  const retryAt = socket.kind === "waiting" ? socket.retryAt + offset : null;
  return { state: "OFFLINE", since, retryAt, reason: socket.reason, stale: true };
}

/** Returns null if no heartbeat is overdue and the last one reports no problem with the bridge. */
function checkHeartbeat({ socket, heartbeat, offset, now }: ConnectionInputs): ConnectionStatus | null {
  const lastFrameAt = heartbeat?.received ?? socket.since;
  if (now - lastFrameAt > HEARTBEAT_TIMEOUT_MS) {
    const reason = "The connection is open, but no data is arriving.";
    return { state: "STALE", since: lastFrameAt + offset, reason, stale: true };
  }
  if (!heartbeat) return null;
  // The heartbeat includes the command that starts the bridge only if the bridge has never responded.
  const { bridge, command: startCommand } = heartbeat.frame;
  const since = heartbeat.frame.since ?? lastFrameAt + offset;
  if (bridge === "unresponsive") return { state: "STALE", since, reason: BRIDGE_MESSAGES.unresponsive, stale: true };
  if (bridge !== "down") return null;
  const detail = startCommand
    ? `It has never responded. If no service manager starts it, run: ${startCommand}`
    : "The state of the cluster is unknown until it recovers.";
  return { state: "BRIDGE DOWN", since, reason: `${BRIDGE_MESSAGES.down} ${detail}`, stale: true };
}

/** Returns null if the page is not waiting for topics to be sent. */
function checkTopics(inputs: ConnectionInputs): ConnectionStatus | null {
  const { socket, heartbeat, status, isStatusFromThisConnection, hasOutdatedValues, waitingSince, offset, now } =
    inputs;
  // The wait began when the socket opened or when the bridge's state last changed, whichever was later.
  const since = Math.max(socket.since + offset, heartbeat?.frame.since ?? 0);
  if (!status || !isStatusFromThisConnection)
    return { state: "CONNECTING", since, reason: "Waiting for data.", stale: true };
  // These states would tell the user that the page is current, which is untrue until every topic has been resent.
  const impliesCurrentData = ["live", "catching-up", "read-only", "on-demand", "data-directory"].includes(status.state);
  if (hasOutdatedValues && impliesCurrentData)
    return { state: "CONNECTING", since, reason: "Waiting for current data.", stale: true };
  if (status.state === "live" && now - waitingSince >= MAX_TOPIC_WAIT_MS) {
    const reason = "This page is still waiting for some of its data.";
    return { state: "CATCHING UP", since: waitingSince + offset, reason, stale: false };
  }
  return null;
}

/**
 * A simpler check for pages that need only a message. Explains why no current data arrives, or returns "" if there is
 * no problem to report.
 */
export function describeConnectionLoss(
  socket: SocketState,
  lastFrameAt: number,
  now: number,
  bridge: Heartbeat["bridge"] = "up",
): string {
  const isFirstAttempt = socket.kind === "connecting" && !socket.isReconnect;
  if (isFirstAttempt) return "";
  if (socket.kind !== "open") return socket.reason;
  // Browsers do not detect a lost network, so an open socket counts as lost if its frames have stopped.
  if (now - lastFrameAt > HEARTBEAT_TIMEOUT_MS) return "Zooscope is not sending data.";
  return BRIDGE_MESSAGES[bridge];
}
