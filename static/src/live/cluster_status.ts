// Turns the `status` topic, in which the backend reports on its connection to ZooKeeper, into labels and explanations.
import { formatCount } from "../format/numbers";
import type { Status } from "./protocol";
import type { ConnectionStatus } from "./view";

/** Returns the status to display, assuming that the topic itself is up to date. */
export function statusFromTopic(status: Status | null): ConnectionStatus {
  if (!status) return { state: "CONNECTING", since: 0, reason: "Waiting for data.", stale: true };
  const connection = {
    // A recording can have a state that no longer exists.
    state: STATE_LABELS[status.state] ?? "STALE",
    since: status.since,
    reason: describeStatus(status),
    // This flag means that the backend's updates do not reach the browser. They do, even if they report "STALE".
    stale: false,
  };
  // A problem is only a warning as long as the cluster is live.
  return status.problem && connection.state === "LIVE"
    ? { ...connection, state: "LIVE", hasWarning: true }
    : connection;
}

/** The UI label for each cluster state. */
const STATE_LABELS = {
  connecting: "CONNECTING",
  live: "LIVE",
  "catching-up": "CATCHING UP",
  stale: "STALE",
  "read-only": "READ-ONLY",
  "no-quorum": "NO QUORUM",
  "on-demand": "ON DEMAND",
  "data-directory": "DATA DIRECTORY",
  // The `status` topic never has this state. Heartbeats report it for the list of clusters.
  down: "BRIDGE DOWN",
} as const;

/** Describes how Zooscope learns of changes (from log files, the transaction stream or watches), and any limits. */
export function describeChangeSource({ has_transaction_stream: transactions, data_directory: directory }: Status): {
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

/** Explains the state. While the tree is loading, `status.znodes_read` is the number of znodes read so far. */
function describeStatus(status: Status): string {
  if (status.problem) return [status.problem.message, status.problem.hint].filter(Boolean).join(" ");
  switch (status.state) {
    case "data-directory":
      return "The data comes from snapshots and transaction logs, not from a server.";
    case "connecting":
      if (status.data_directory) return "Reading the data directory.";
      return status.znodes_read
        ? `Loading the tree: ${formatCount(status.znodes_read)} znodes so far.`
        : "Connecting to the ensemble.";
    case "catching-up":
      return status.znodes_read
        ? `Reloading the tree after a flood of changes: ${formatCount(status.znodes_read)} znodes so far.`
        : "The server is answering slowly, or there are more changes than Zooscope can process.";
    case "stale":
      return "Zooscope has lost its connection to the ensemble.";
    case "read-only":
      return "Connected to a server without a quorum. It rejects writes, and reads may be stale.";
    case "on-demand":
      return `Zooscope reads only the znodes that you open. ${status.on_demand?.message ?? ""}`;
    case "no-quorum":
      return "Too few servers are up. Reads and writes fail, and sessions do not expire.";
    case "live": {
      const { name, detail } = describeChangeSource(status);
      return `${name}. ${detail}`;
    }
  }
}

/** How to enable the transaction stream. `serve` refuses `--learner` for a cluster that was added in the browser. */
export const LEARNER_ADVICE =
  'To enable it, set `learner = "plain"` in the configuration, and restart. For a cluster that was added in the ' +
  "browser, edit `state/clusters/zooscope.toml` in the home directory. See `zooscope docs clusters`.";
