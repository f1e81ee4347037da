// Derives the connection status from the socket, the heartbeats and the `status` topic.
//
// Data passes from ZooKeeper through the bridge process and the web server to the browser. The socket's state covers
// the last hop. Heartbeats report whether the web server can reach the bridge. The `status` topic, a value that the
// bridge keeps up to date, reports whether the bridge can reach ZooKeeper.
import type { Heartbeat, Status } from "./protocol";
import type { ConnectionStatus } from "./view";
import { formatCount } from "../format/numbers";

/** Without a heartbeat for this long, the data counts as stale. */
export const HEARTBEAT_TIMEOUT_MS = 3_000;

/**
 * The state of the WebSocket, with times on the browser's clock. For an open socket, `since` is when it opened.
 * Otherwise it is when the connection was lost, or when the first attempt began.
 */
export type SocketState =
  | { kind: "connecting"; since: number; isReconnect: boolean; reason: string }
  | { kind: "open"; since: number }
  | { kind: "waiting"; since: number; retryAt: number; reason: string }
  | { kind: "refused"; since: number; reason: string };

const BRIDGE_MESSAGES = {
  down: "The bridge process, which monitors ZooKeeper, is unreachable.",
  unresponsive: "The bridge process, which monitors ZooKeeper, is not responding.",
  up: "",
} as const;

/**
 * Explains why no current data arrives. Returns "" if the connection is healthy, and during the first connection
 * attempt. An open socket counts as lost if its frames have stopped, because browsers do not detect a lost network.
 */
export function describeConnectionLoss(
  socket: SocketState,
  lastFrameAt: number,
  now: number,
  bridge: Heartbeat["bridge"] = "up",
): string {
  if (socket.kind === "open")
    return now - lastFrameAt > HEARTBEAT_TIMEOUT_MS ? "Zooscope is not sending data." : BRIDGE_MESSAGES[bridge];
  return socket.kind === "connecting" && !socket.isReconnect ? "" : socket.reason;
}

export interface ConnectionInputs {
  socket: SocketState;
  /** The last heartbeat of this connection, and its arrival time. */
  heartbeat: { frame: Heartbeat; received: number } | null;
  /** The value of the `status` topic. */
  status: Status | null;
  isStatusFromThisConnection: boolean;
  /** Whether any value on the page predates the current connection or the last restart of the bridge. */
  hasOutdatedValues: boolean;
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
  const { socket, heartbeat, status, isStatusFromThisConnection, hasOutdatedValues, offset } = inputs;
  // The wait began when the socket opened or when the bridge's state last changed, whichever was later.
  const since = Math.max(socket.since + offset, heartbeat?.frame.since ?? 0);
  if (!status || !isStatusFromThisConnection)
    return { state: "CONNECTING", since, reason: "Waiting for data.", stale: true };
  // These states would tell the user that the page is current, which is untrue until every topic has been resent.
  const impliesCurrentData = ["live", "catching-up", "read-only", "data-directory"].includes(status.state);
  if (hasOutdatedValues && impliesCurrentData)
    return { state: "CONNECTING", since, reason: "Waiting for current data.", stale: true };
  return null;
}

/** Returns the status according to the `status` topic alone. */
export function statusFromTopic(status: Status | null): ConnectionStatus {
  if (!status) return { state: "CONNECTING", since: 0, reason: "Waiting for data.", stale: true };
  const connection = {
    state: STATE_LABELS[status.state],
    since: status.since,
    reason: describeStatus(status),
    stale: false,
  };
  return status.problem && connection.state === "LIVE"
    ? { ...connection, state: "LIVE", hasWarning: true }
    : connection;
}

/** The UI label for each cluster state. */
export const STATE_LABELS = {
  connecting: "CONNECTING",
  live: "LIVE",
  "catching-up": "CATCHING UP",
  stale: "STALE",
  "read-only": "READ-ONLY",
  "no-quorum": "NO QUORUM",
  "data-directory": "DATA DIRECTORY",
  down: "BRIDGE DOWN",
} as const;

/** Describes how Zooscope learns of changes (from log files, the transaction stream or watches), and any limits. */
export function describeChangeSource({ transactions, data_directory: directory }: Status): {
  name: string;
  detail: string;
} {
  if (directory) {
    const detail = directory.loading ? "They are still loading." : "Every logged change is listed with its session.";
    return { name: "Transaction logs", detail };
  }
  return transactions
    ? { name: "Transaction stream", detail: "Zooscope receives every transaction from the leader." }
    : {
        name: "Watch mode",
        detail: "Watches do not identify the writer, and rapid writes are coalesced into the last value.",
      };
}

/** Explains the state. While the tree is loading, `status.read` is the number of znodes read so far. */
function describeStatus(status: Status): string {
  if (status.problem) return [status.problem.message, status.problem.hint].filter(Boolean).join(" ");
  switch (status.state) {
    case "data-directory":
      return "The data comes from snapshots and transaction logs, not from a server.";
    case "connecting":
      if (status.data_directory) return "Reading the data directory.";
      return status.read
        ? `Loading the tree: ${formatCount(status.read)} znodes so far.`
        : "Connecting to the ensemble.";
    case "catching-up":
      return status.read
        ? `Reloading the tree after a burst of changes: ${formatCount(status.read)} znodes so far.`
        : "Changes are arriving faster than Zooscope can process them.";
    case "stale":
      return "Zooscope has lost its connection to the ensemble.";
    case "read-only":
      return "Connected to a server without a quorum. It rejects writes, and reads may be stale.";
    case "no-quorum":
      return "Too few servers are up. Writes fail and sessions do not expire.";
    case "live": {
      const { name, detail } = describeChangeSource(status);
      return `${name}. ${detail}`;
    }
  }
}
