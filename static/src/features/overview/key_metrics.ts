// The tiles at the top of the overview, with each metric's trend over the last hour. `dashboard/api/overview.py`
// computes the same metrics for the REST API.
//
// During time travel, the tiles show the metrics of the displayed time (`view.now`) instead of the present
// (`view.serverNow`).
import { html, nothing, svg, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { escapeInvisible } from "../../format/names";
import { formatBytes, formatCount, formatDecimal, pluralize, sum } from "../../format/numbers";
import { isQuorumLost } from "../../format/quorum";
import { formatRole, getServerState, isServing, ROLE_LABELS, sortServers } from "../../format/servers";
import { formatDuration, formatTimeOfDay } from "../../format/times";
import { isOnDemand } from "../../live/on_demand";
import type { Charts, Quorum, Server, ServerDetail, Servers, Sessions } from "../../live/protocol";
import { sessionsTopic } from "../../live/topics";
import type { ViewState } from "../../live/view";
import { AppComponent } from "../../ui/app_component";
import { icon } from "../../ui/icons";
import { type LinkTarget, renderLink } from "../../ui/links";
import { TopicController } from "../../ui/topic_controller";
import { areStatesCurrent } from "../applications";
import { type ChartData, type MetricKind, parseChartData } from "../../ui/charts/chart_data";
import "./key_metrics.css";

export const NO_VALUE = "–";

/** A card on the overview that shows one key figure, such as the quorum, and links to its details. */
interface Tile {
  label: string;
  value: string;
  unit?: string;
  /** Context for the value, or why there is no value. It is "" if the value needs no note. */
  note: string;
  target: LinkTarget;
  /** A template for the small chart below the value, such as a sparkline, or null. */
  chart: unknown;
  /** The formatted length of time that the chart covers. */
  chartDuration?: string;
  /** Selects the tile's color. "stale" means that the value is unknown or may be out of date. */
  tone?: "stale" | "warning" | "critical" | undefined;
}

function renderTile(host: AppComponent, tile: Tile): TemplateResult {
  const content = html`<span class="tile-label"
      >${tile.label} <small aria-hidden="true">${tile.chartDuration}</small></span
    >
    <span class="tile-value"
      ><b>${tile.value}</b> <small>${tile.unit}</small> <small class="tile-note">${tile.note}</small></span
    >
    <span class="tile-chart">${tile.chart}</span>`;
  return html`<li data-tone=${tile.tone ?? ""} data-empty=${tile.value === NO_VALUE}>
    ${renderLink(host, tile.target, content, "tile")}
  </li>`;
}

const TREND_DURATION_MS = 3_600_000;

const WIDTH = 200;
const HEIGHT = 32;
/** Keeps the stroke inside the view box. */
const MARGIN = 2;
/** The scale extends above the largest value by this factor. Otherwise, a constant value would fill the whole box. */
const HEADROOM_FACTOR = 1.25;

/** The recent values of a metric, one per time bucket. Null marks a bucket without data, and never comes first. */
interface Trend {
  values: (number | null)[];
  durationMs: number;
}

/** Coordinates, formatted for an SVG path. */
interface Point {
  x: string;
  y: string;
}

/**
 * Returns the trend of a metric during the hour before `now`, starting at the first bucket that has data. If the metric
 * has several series, such as one per server, they are averaged. Returns null if there are too few values to draw a
 * line.
 */
function getTrend(data: ChartData | null, kind: MetricKind, now: number): Trend | null {
  const series = data?.metrics.find((metric) => metric.kind === kind)?.series;
  if (!data || !series) return null;
  const values = data.times.flatMap((seconds, index) => {
    const bucketEnd = seconds * 1000 + data.stepMs;
    if (bucketEnd > now || bucketEnd <= now - TREND_DURATION_MS) return [];
    const samples = series.map(({ mean }) => mean[index] ?? null).filter((sample) => sample !== null);
    return [samples.length ? samples.reduce((sum, sample) => sum + sample) / samples.length : null];
  });
  if (values.filter((value) => value !== null).length < 2) return null;
  const trimmedValues = values.slice(values.findIndex((value) => value !== null));
  return { values: trimmedValues, durationMs: trimmedValues.length * data.stepMs };
}

/** Draws a trend on a scale that starts at zero. An empty bucket is a gap. */
function renderSparkline(trend: Trend | null): unknown {
  if (!trend) return nothing;
  const paths = toLines(trend).map((points) => {
    // "h0" appends a segment of length zero, so that a single point is drawn as a dot.
    const line = `M${points.map(({ x, y }) => `${x} ${y}`).join("L")}h0`;
    // The area follows the line, drops to the bottom edge, and returns along that edge.
    return svg`<path class="sparkline-area" d="${line}V${HEIGHT}H${points[0]!.x}Z"></path>
        <path class="sparkline-line" d=${line}></path>`;
  });
  return html`<svg class="sparkline" viewBox="0 0 ${WIDTH} ${HEIGHT}" preserveAspectRatio="none" aria-hidden="true">
    ${paths}
  </svg>`;
}

/** Converts a trend to points in the view box. Each run of consecutive values becomes a separate line. */
function toLines({ values }: Trend): Point[][] {
  const largestValue = Math.max(...values.map((value) => value ?? 0));
  // If all values are zero, use 1 to avoid dividing by zero.
  const scaleMax = HEADROOM_FACTOR * largestValue || 1;
  const baselineY = HEIGHT - MARGIN;
  const plotHeight = HEIGHT - 2 * MARGIN;
  const lines: Point[][] = [[]];
  for (const [index, value] of values.entries()) {
    if (value === null) {
      lines.push([]);
      continue;
    }
    const x = (WIDTH * index) / (values.length - 1);
    const y = baselineY - (plotHeight * value) / scaleMax;
    lines.at(-1)!.push({ x: x.toFixed(1), y: y.toFixed(1) });
  }
  return lines.filter((points) => points.length);
}

const WRITE_RATE_SECONDS = 10;

/** The link target for the charts on the Servers page. */
const SERVER_CHARTS = { page: "servers", params: { range: "2h" } } as const;

/** Shows the mean of the latencies of the servers that are serving clients. */
function getLatencyTile(view: ViewState, charts: ChartData | null): Tile {
  const servers = Object.values(view.ensemble?.servers ?? {}).filter(isServing);
  // A server that reports no request count has no recent latency either, only its average since the last election.
  const isSinceElection =
    servers.length > 0 && servers.every(({ recent_requests: requests }) => requests === undefined);
  const getLatency = (server: Server) => (isSinceElection ? server.latency_ms : server.recent_latency_ms);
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

function getWritesTile(view: ViewState, charts: ChartData | null): Tile {
  if (isOnDemand(view))
    return { label: "Writes", value: NO_VALUE, note: "not counted on demand", target: SERVER_CHARTS, chart: null };
  // `change_rates` has the number of writes in each second, oldest first.
  const rates = view.status?.change_rates?.slice(-WRITE_RATE_SECONDS) ?? [];
  return {
    label: "Writes",
    value: areStatesCurrent(view) ? formatDecimal(sum(rates) / WRITE_RATE_SECONDS) : NO_VALUE,
    note: "per second",
    target: { page: "usage", params: { sort: "writes", hours: "1" } },
    ...getSparkline(charts, "change_rate", view.now),
  };
}

function getSessionsTile(view: ViewState, charts: ChartData | null, sessions: Sessions | null): Tile {
  const tile = {
    label: "Sessions",
    target: { page: "sessions" },
    ...getSparkline(charts, "session_count", view.now),
  } as const;
  // Without a quorum, the servers close all connections, so the list lacks sessions that still exist.
  if (!sessions || !areStatesCurrent(view)) return { ...tile, value: NO_VALUE, note: "no data" };
  // If the servers do not list their connections, some sessions may be unknown.
  const isLowerBound = sessions.lists_connections === false;
  const value = `${isLowerBound ? "≥ " : ""}${formatCount(sessions.total)}`;
  return { ...tile, value, note: isOnDemand(view) ? "" : `(${pluralize(sessions.ephemerals ?? 0, "ephemeral")})` };
}

/** Shows the number of znodes, and how much it has grown during the trend. */
function getZnodesTile(view: ViewState, charts: ChartData | null): Tile {
  const { status, now } = view;
  const tile = { label: "Znodes", target: { page: "usage", params: { sort: "children" } }, chart: null } as const;
  const serverCounts = Object.values(view.ensemble?.servers ?? {})
    .filter(isServing)
    .map(({ znodes }) => znodes ?? 0);
  const count = isOnDemand(view) ? Math.max(0, ...serverCounts) : status?.znodes;
  if (!status || !count) return { ...tile, value: NO_VALUE, note: "no data" };
  const value = formatCount(count);
  // Omit the trend for a chroot, because the chart's series counts the znodes of the whole ensemble.
  if (status.chroot) return { ...tile, value, note: isOnDemand(view) ? "in the whole ensemble" : "in the chroot" };
  const trend = getTrend(charts, "znodes", now);
  if (!trend) return { ...tile, value, note: "" };
  // Null marks a gap in the data. A trend can end with a gap, but never starts with one.
  const firstCount = trend.values[0]!;
  const latestCount = trend.values.findLast((sample) => sample !== null)!;
  const growth = Math.round(latestCount - firstCount);
  const note = `${growth < 0 ? "−" : "+"}${formatCount(Math.abs(growth))} in ${formatDuration(trend.durationMs)}`;
  return { ...tile, value, note, ...getSparkline(charts, "znodes", view.now) };
}

/** Shows the largest data size that any server reports. */
function getDataSizeTile(view: ViewState, charts: ChartData | null, detailsByServer: Servers["details"]): Tile {
  const details = Object.values(detailsByServer);
  const sizes = details.map(({ data_size: size }) => size).filter((size) => size !== undefined);
  const tile = { label: "Data size", ...getSparkline(charts, "data_size", view.now) };
  if (!sizes.length) return { ...tile, value: NO_VALUE, note: explainMissingDataSize(details), target: SERVER_CHARTS };
  const [value = "", unit = ""] = formatBytes(Math.max(...sizes)).split(" ");
  const note = view.status?.chroot ? "on the ensemble" : "";
  return { ...tile, value, unit, note, target: { page: "usage" } };
}

function explainMissingDataSize(details: ServerDetail[]): string {
  // `missing_sources` lists the metrics that a server does not report, each with the `source` that it would come from.
  const sources = details.flatMap(({ missing_sources: missing = [] }) => missing.map(({ source }) => source));
  if (!sources.length) return "no data";
  // "hidden" means that the size is withheld because it would include hidden znodes.
  return sources.includes("hidden") ? "hidden" : "requires mntr";
}

/** Returns the fields of a tile that show a metric's recent trend. */
function getSparkline(charts: ChartData | null, kind: MetricKind, now: number): Pick<Tile, "chart" | "chartDuration"> {
  const trend = getTrend(charts, kind, now);
  return { chart: renderSparkline(trend), chartDuration: trend ? formatDuration(trend.durationMs) : "" };
}

const MAX_SERVER_ICONS = 9;
/** A symbol replaces a longer ID. IDs are long if the real one is unknown and the address stands in. */
const MAX_ICON_LABEL_LENGTH = 3;

/** Returns the overview tile that shows how many servers are up, with an icon for each server. */
function getQuorumTile({ ensemble, connection, now }: ViewState): Tile {
  const tile = { label: "Quorum", target: { page: "servers" } } as const;
  if (!ensemble || ensemble.has_responded === false) {
    return { ...tile, value: NO_VALUE, note: "no server has responded", chart: null, tone: "stale" };
  }
  const icons = sortServers(ensemble.servers)
    .slice(0, MAX_SERVER_ICONS)
    .map((server) => {
      const id = escapeInvisible(server.id);
      return html`<span
        class="is-${connection.stale ? "unknown" : getServerState(server)}"
        data-tooltip="server ${id}: ${connection.stale ? "unknown" : formatRole(server, ROLE_LABELS)}"
        >${id.length > MAX_ICON_LABEL_LENGTH ? icon("i-servers") : id}</span
      >`;
    });
  const chart = html`<span class="tile-servers" aria-hidden="true">${icons}</span>`;
  const quorumTile = { ...tile, ...describeQuorum(ensemble.quorum), chart };
  if (!connection.stale) return quorumTile;
  // The data is out of date, so keep the last known value, but replace the note with a timestamp. `now` is the time of
  // the displayed data, which stops advancing while the connection is stale.
  return { ...quorumTile, note: `as of ${formatTimeOfDay(now)}`, tone: "stale" };
}

/** Returns, for example, "3 of 3" and "tolerates 1 failure". */
export function describeQuorum(quorum: Quorum): Pick<Tile, "value" | "note" | "tone"> {
  const { up, size, unit = "servers", fault_tolerance: tolerance } = quorum;
  // The default unit is not displayed.
  const value = `${up} of ${size}${unit === "servers" ? "" : ` ${unit}`}`;
  if (quorum.uncertain) return { value: "Unknown", note: "too few servers respond", tone: "stale" };
  if (isQuorumLost(quorum)) return { value, note: "no quorum", tone: "critical" };
  // `is_lower_bound` means that Zooscope cannot see every voter, so the count could understate how many are up.
  if (quorum.is_lower_bound) return { value: "Available", note: "some voters are unknown" };
  const note = tolerance ? `tolerates ${pluralize(tolerance, "failure")}` : "tolerates no failure";
  return { value, note, tone: up < size ? "warning" : undefined };
}

/** The sessions tile uses the first page in the default order, because no other page is recorded for time travel. */
const SESSIONS_TOPIC = sessionsTopic({ offset: 0, order: "name", reverse: false, filter: "", show: "all" });

/** The row of tiles. Each has a current value and its trend, and links to the page that explains it. */
@customElement("zs-key-metrics")
export class KeyMetrics extends AppComponent {
  /** The metrics that each ZooKeeper server reports, by server ID. */
  @property({ attribute: false }) details: Servers["details"] = {};

  private readonly sessions = new TopicController(this, () => SESSIONS_TOPIC);
  /** The data for the trends. It is not recorded, so time travel uses the live data up to the displayed time. */
  private readonly charts = new TopicController(this, () => `charts?span=${this.chartSpan}` as const, { live: true });
  /** The result of parsing `source`, and the time bucket in which it was parsed. */
  private parsedCharts: { source: Charts; bucket: number; data: ChartData } | null = null;

  /**
   * How much chart data to load, counted back from the present. A trend covers the hour before the displayed time, so
   * two hours are enough unless that time is itself more than an hour ago.
   */
  private get chartSpan(): Charts["span"] {
    const { playback, serverNow, now } = this.view;
    return playback && serverNow - now > TREND_DURATION_MS ? "24h" : "2h";
  }

  /** Parses the charts again if new data has arrived, or if the clock has entered a new time bucket. */
  protected override willUpdate(): void {
    const source = this.charts.value;
    if (!source) {
      this.parsedCharts = null;
      return;
    }
    const { serverNow } = this.view;
    // A chart has one point per bucket, which lasts `step_ms` ms.
    const bucket = Math.floor(serverNow / source.step_ms);
    const isUpToDate = this.parsedCharts?.source === source && this.parsedCharts.bucket === bucket;
    if (!isUpToDate) this.parsedCharts = { source, bucket, data: parseChartData(source, serverNow) };
  }

  protected override render(): TemplateResult {
    const { view } = this;
    const charts = this.parsedCharts?.data ?? null;
    // Without a connection or a quorum, the tree is outdated, but the servers are still polled.
    const fromTree = (tile: Tile) => (areStatesCurrent(view) ? tile : this.markStale(tile));
    const fromServers = (tile: Tile) => (tile.value === NO_VALUE || view.connection.stale ? fromTree(tile) : tile);
    const tiles = [
      fromServers(getLatencyTile(view, charts)),
      fromTree(getWritesTile(view, charts)),
      fromTree(getSessionsTile(view, charts, this.sessions.value)),
      fromTree(getZnodesTile(view, charts)),
      fromServers(getDataSizeTile(view, charts, this.details)),
    ];
    return html`<ul class="tiles" aria-label="Key metrics">
      ${[getQuorumTile(view), ...tiles].map((tile) => renderTile(this, tile))}
    </ul>`;
  }

  private markStale(tile: Tile): Tile {
    const note = tile.value === NO_VALUE ? "no data" : `as of ${formatTimeOfDay(this.view.connection.since)}`;
    return { ...tile, note, tone: "stale" };
  }
}
