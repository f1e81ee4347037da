// Builds the tiles of the key metrics on the production overview. `dashboard/api/overview.py` computes the same
// metrics for the REST API.
import { formatBytes, formatCount, formatDecimal, pluralize } from "../../format/numbers";
import { formatDuration } from "../../format/times";
import type { Server, ServerDetail, Servers, Sessions } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { areStatesCurrent } from "../applications";
import { type ChartData, isServing, type MetricKind } from "../ensemble";
import { NO_VALUE, type Tile } from "./tile";
import { getTrend, renderSparkline } from "./trends";

const WRITE_RATE_SECONDS = 10;

/** The link target for the charts on the Servers page. */
const SERVER_CHARTS = { page: "servers", params: { range: "2h" } } as const;

/** Shows the mean of the latencies of the servers that are serving clients. */
export function getLatencyTile(view: ViewState, charts: ChartData | null): Tile {
  const servers = Object.values(view.ensemble?.servers ?? {}).filter(isServing);
  // A server that reports no request count has no recent latency either, only its average since the last election.
  const isSinceElection = servers.length > 0 && servers.every(({ requests }) => requests === undefined);
  const getLatency = (server: Server) => (isSinceElection ? server.latency : server.recent_latency);
  const latencies = servers.map(getLatency).filter((latency) => latency !== undefined);
  // The chart "average" is the latency since the election, and the chart "latency" is the recent latency.
  const chartKind = isSinceElection ? "average" : "latency";
  const tile = { label: "Average latency", target: SERVER_CHARTS, ...getSparkline(charts, chartKind, view.now) };
  if (!latencies.length) return { ...tile, value: NO_VALUE, note: servers.length ? "no recent requests" : "no data" };
  return {
    ...tile,
    value: formatDecimal(sum(latencies) / latencies.length),
    unit: "ms",
    note: isSinceElection ? "since election" : "",
  };
}

export function getWritesTile(view: ViewState, charts: ChartData | null): Tile {
  // `rates` has the number of writes in each second, oldest first.
  const rates = view.status?.rates?.slice(-WRITE_RATE_SECONDS) ?? [];
  return {
    label: "Writes",
    value: areStatesCurrent(view) ? formatDecimal(sum(rates) / WRITE_RATE_SECONDS) : NO_VALUE,
    note: "per second",
    target: { page: "usage", params: { sort: "writes", hours: "1" } },
    ...getSparkline(charts, "rate", view.now),
  };
}

export function getSessionsTile(view: ViewState, charts: ChartData | null, sessions: Sessions | null): Tile {
  const tile = {
    label: "Sessions",
    target: { page: "sessions" },
    ...getSparkline(charts, "session_count", view.now),
  } as const;
  // Without a quorum, the servers close all connections, so the list lacks sessions that still exist.
  if (!sessions || !areStatesCurrent(view)) return { ...tile, value: NO_VALUE, note: "no data" };
  // If the servers do not list their connections, some sessions may be unknown.
  const isLowerBound = sessions.connections === false;
  const value = `${isLowerBound ? "≥ " : ""}${formatCount(sessions.total)}`;
  return { ...tile, value, note: `(${pluralize(sessions.ephemerals ?? 0, "ephemeral")})` };
}

/** Shows the number of znodes, and how much it has grown during the trend. */
export function getZnodesTile(view: ViewState, charts: ChartData | null): Tile {
  const { status, now } = view;
  const tile = { label: "Znodes", target: { page: "usage", params: { sort: "children" } }, chart: null } as const;
  if (!status?.znodes) return { ...tile, value: NO_VALUE, note: "no data" };
  const value = formatCount(status.znodes);
  // Omit the trend for a chroot, because the chart's series counts the znodes of the whole ensemble.
  if (status.chroot) return { ...tile, value, note: "in the chroot" };
  const trend = getTrend(charts, "znodes", now);
  if (!trend) return { ...tile, value, note: "" };
  // Null marks a gap in the data. A trend can end with a gap, but never starts with one.
  const firstCount = trend.values[0]!;
  const latestCount = trend.values.findLast((count) => count !== null)!;
  const growth = Math.round(latestCount - firstCount);
  const note = `${growth < 0 ? "−" : "+"}${formatCount(Math.abs(growth))} in ${formatDuration(trend.durationMs)}`;
  return { ...tile, value, note, ...getSparkline(charts, "znodes", view.now) };
}

/** Shows the largest data size that any server reports. */
export function getDataSizeTile(view: ViewState, charts: ChartData | null, detailsByServer: Servers["details"]): Tile {
  const details = Object.values(detailsByServer);
  const sizes = details.map(({ data_size: size }) => size).filter((size) => size !== undefined);
  const tile = { label: "Data size", ...getSparkline(charts, "data_size", view.now) };
  if (!sizes.length) return { ...tile, value: NO_VALUE, note: explainMissingDataSize(details), target: SERVER_CHARTS };
  const [value = "", unit = ""] = formatBytes(Math.max(...sizes)).split(" ");
  const note = view.status?.chroot ? "on the ensemble" : "";
  return { ...tile, value, unit, note, target: { page: "usage" } };
}

function explainMissingDataSize(details: ServerDetail[]): string {
  // `missing` lists the metrics that a server does not report, each with the `source` that it would come from.
  const sources = details.flatMap(({ missing = [] }) => missing.map(({ source }) => source));
  if (!sources.length) return "no data";
  // "hidden" means that the size is withheld because it would include hidden znodes.
  return sources.includes("hidden") ? "hidden" : "requires mntr";
}

/** Returns the fields of a tile that show a metric's recent trend. */
function getSparkline(charts: ChartData | null, kind: MetricKind, now: number): Pick<Tile, "chart" | "chartDuration"> {
  const trend = getTrend(charts, kind, now);
  return { chart: renderSparkline(trend), chartDuration: trend ? formatDuration(trend.durationMs) : "" };
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
