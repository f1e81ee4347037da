import { formatBytes, formatCount, formatDecimal, formatZxid } from "../../format/numbers";
import { getServerState } from "../../format/servers";
import { formatAge, formatTimeOfDay } from "../../format/times";
import type { Server, ServerDetail } from "../../live/protocol";

/** An invisible character that prevents a line break. */
const WORD_JOINER = "\u2060";

const OPEN_FILES_WARNING_RATIO = 0.8;

export interface ServerCell {
  /** The formatted value, or "" if it is unknown. */
  value: string;
  secondLine?: string;
  isWarning?: boolean;
}

export interface ServerColumn {
  key: string;
  label: string;
  description: string;
  /** The source of metrics that the column requires, if the `srvr` command does not report the value. */
  requires?: "mntr" | "AdminServer";
  getCell: (server: Server, detail: ServerDetail, now: number) => ServerCell;
}

const UNKNOWN_CELL: ServerCell = { value: "" };

export const SERVER_COLUMNS: readonly ServerColumn[] = [
  {
    key: "lag",
    label: "Lag",
    description: "Transactions behind the leader. Second line: last zxid",
    getCell: getLagCell,
  },
  {
    key: "latency",
    label: "Latency",
    description:
      "Average latency of recent requests (requires mntr or AdminServer). " +
      "Second line: average, minimum and maximum in the current role",
    getCell: getLatencyCell,
  },
  {
    key: "outstanding",
    label: "Outstanding",
    description: "Outstanding requests",
    getCell: (server) => getCountCell(server.outstanding),
  },
  {
    key: "connections",
    label: "Connections",
    description: "Client connections. Without cons or AdminServer, this may include monitoring tools",
    getCell: (server) => getCountCell(server.connections),
  },
  {
    key: "watches",
    label: "Watches",
    description: "Watches set by clients of this server",
    requires: "mntr",
    getCell: (_, detail) => getCountCell(detail.watches),
  },
  {
    key: "znodes",
    label: "Znodes",
    description: "Znode count. Second line: ephemeral znodes",
    getCell: (server, { ephemerals }) => ({
      ...getCountCell(server.znodes),
      secondLine: ephemerals === undefined ? "" : `${formatCount(ephemerals)} eph.`,
    }),
  },
  {
    key: "data-size",
    label: "Data size",
    description: "Approximate size of all paths and data",
    requires: "mntr",
    getCell: (_, { data_size: bytes }) => (bytes === undefined ? UNKNOWN_CELL : { value: formatBytes(bytes) }),
  },
  {
    key: "open-files",
    label: "Open files",
    description: "Open file descriptors. Second line: the limit",
    requires: "mntr",
    getCell: (_, { open_files: count, max_open_files: limit }) => {
      if (count === undefined || limit === undefined) return getCountCell(count);
      const isWarning = count > OPEN_FILES_WARNING_RATIO * limit;
      return { value: formatCount(count), secondLine: `of ${formatCount(limit)}`, isWarning };
    },
  },
  {
    key: "uptime",
    label: "Uptime",
    description: "Time in the current role. Resets at each leader election",
    requires: "mntr",
    getCell: (_, { serving_since: servingSince }, now) =>
      servingSince === undefined
        ? UNKNOWN_CELL
        : { value: formatAge(now - servingSince), secondLine: formatTimeOfDay(servingSince) },
  },
  {
    key: "snapshot",
    label: "Snapshot",
    description: "Age of the last snapshot, by the server’s clock. Second line: the snapshot’s zxid",
    requires: "AdminServer",
    getCell: (_, { snapshot_at: at, snapshot_zxid: zxid }, now) =>
      at === undefined ? UNKNOWN_CELL : { value: formatAge(now - at), secondLine: zxid ? formatZxid(zxid) : "" },
  },
];

function getCountCell(count: number | undefined): ServerCell {
  return count === undefined ? UNKNOWN_CELL : { value: formatCount(count) };
}

/** The limit of the health check "replica-lag". Under load, healthy followers are often a few transactions behind. */
const MAX_LAG_TRANSACTIONS = 1_000;

function isLagging({ lag = 0 }: Server): boolean {
  return lag > MAX_LAG_TRANSACTIONS;
}

function getLagCell(server: Server): ServerCell {
  const secondLine = server.zxid ? formatZxid(server.zxid) : "";
  // The leader cannot lag, so it shows a dash. For any other server, a missing lag is unknown.
  if (server.lag === undefined) return { value: getServerState(server) === "leader" ? "–" : "", secondLine };
  return { value: formatCount(server.lag), secondLine, isWarning: isLagging(server) };
}

function getLatencyCell(server: Server, { min_latency_ms: min, max_latency_ms: max }: ServerDetail): ServerCell {
  const { latency_ms: longTermLatency, recent_latency_ms: recentLatency, recent_requests: recentRequestCount } = server;
  if (longTermLatency === undefined) return UNKNOWN_CELL;
  const average = formatDecimal(longTermLatency);
  const range =
    min === undefined || max === undefined ? "" : `, ${formatDecimal(min)}–${WORD_JOINER}${formatDecimal(max)}`;
  const areRecentRequestsMeasured = recentRequestCount !== undefined;
  if (!areRecentRequestsMeasured) return { value: `${average} ms`, secondLine: `avg${range}` };
  // There is no recent latency if there were no requests to average.
  const value = recentLatency === undefined ? "idle" : `${formatDecimal(recentLatency)} ms`;
  return { value, secondLine: `avg ${average}${range}` };
}
