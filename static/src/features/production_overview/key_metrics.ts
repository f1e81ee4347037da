// The key metrics at the top of the production overview.
//
// The values come from topics, which are values that the server keeps up to date. These topics are also recorded, so
// during time travel the tiles show the metrics of the displayed time. `dashboard/api/overview.py` computes the same
// metrics for the REST API.

import { html, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { formatBytes, formatCount, formatDecimal, pluralize } from "../../format/numbers";
import { formatDuration, formatTimeOfDay } from "../../format/times";
import type { Charts, Server, Servers } from "../../live/protocol";
import { sessionsTopic } from "../../live/session_topics";
import { AppComponent } from "../../ui/app_component";
import { TopicController } from "../../ui/topic_controller";
import { areStatesCurrent } from "../applications";
import { type ChartData, isServing, type MetricKind, parseChartData } from "../ensemble";
import { getQuorumTile } from "./quorum_tile";
import { NO_VALUE, renderTile, type Tile } from "./tile";
import { getTrend, renderSparkline, TREND_DURATION_MS } from "./trends";

const WRITE_RATE_SECONDS = 10;

/** The first page of sessions in the default order. No other page is recorded for time travel. */
const SESSIONS_TOPIC = sessionsTopic({ offset: 0, order: "name", reverse: false, filter: "", show: "all" });

/** The link target for the charts on the Servers page. */
const SERVER_CHARTS = { page: "servers", params: { range: "2h" } } as const;

/** The row of tiles. Each has a current value and its trend, and links to the page that explains it. */
@customElement("zs-key-metrics")
export class KeyMetrics extends AppComponent {
  @property({ attribute: false }) details: Servers["details"] = {};

  private readonly sessions = new TopicController(this, () => SESSIONS_TOPIC);
  /** Charts are not recorded. During time travel, the live series are cut off at the displayed time. */
  private readonly charts = new TopicController(this, () => `charts?span=${this.chartSpan}` as const, { live: true });
  /** The charts are parsed again only when the topic changes or the clock enters a new time bucket. */
  private chartCache: { value: Charts; bucket: number; data: ChartData } | null = null;

  /** The time span of chart data to load. Time travel far into the past needs the longer span. */
  private get chartSpan(): Charts["span"] {
    const { playback, serverNow, now } = this.view;
    return playback && serverNow - now > TREND_DURATION_MS ? "24h" : "2h";
  }

  protected override willUpdate(): void {
    const { value } = this.charts;
    const { serverNow } = this.view;
    const bucket = value ? Math.floor(serverNow / value.step) : 0;
    if (value === this.chartCache?.value && bucket === this.chartCache.bucket) return;
    this.chartCache = value && { value, bucket, data: parseChartData(value, serverNow) };
  }

  protected override render(): TemplateResult {
    const { view } = this;
    const metrics = [this.getLatency(), this.getWrites(), this.getSessions(), this.getZnodes(), this.getDataSize()];
    // Without a connection or a quorum, the values may be outdated.
    const tiles = areStatesCurrent(view) ? metrics : metrics.map((tile) => this.markStale(tile));
    return html`<ul class="tiles" aria-label="Key metrics">
      ${[getQuorumTile(view), ...tiles].map((tile) => renderTile(this, tile))}
    </ul>`;
  }

  private markStale(tile: Tile): Tile {
    const note = tile.value === NO_VALUE ? "no data" : `as of ${formatTimeOfDay(this.view.connection.since)}`;
    return { ...tile, note, tone: "stale" };
  }

  private getTrendFields(kind: MetricKind): Pick<Tile, "chart" | "chartDuration"> {
    const trend = getTrend(this.chartCache?.data ?? null, kind, this.view.now);
    return { chart: renderSparkline(trend), chartDuration: trend ? formatDuration(trend.durationMs) : "" };
  }

  private getLatency(): Tile {
    const servers = Object.values(this.view.ensemble?.servers ?? {}).filter(isServing);
    // A server that reports no request count has no recent latency either, only its average since the last election.
    const isSinceElection = servers.length > 0 && servers.every(({ requests }) => requests === undefined);
    const getLatency = (server: Server) => (isSinceElection ? server.latency : server.recent_latency);
    const latencies = servers.map(getLatency).filter((latency) => latency !== undefined);
    // The chart "average" is the latency since the election, and the chart "latency" is the recent latency.
    const chartKind = isSinceElection ? "average" : "latency";
    const tile = { label: "Average latency", target: SERVER_CHARTS, ...this.getTrendFields(chartKind) };
    if (!latencies.length) return { ...tile, value: NO_VALUE, note: servers.length ? "no recent requests" : "no data" };
    return {
      ...tile,
      value: formatDecimal(sum(latencies) / latencies.length),
      unit: "ms",
      note: isSinceElection ? "since election" : "",
    };
  }

  private getWrites(): Tile {
    // `rates` has the number of writes in each second, oldest first.
    const rates = this.view.status?.rates?.slice(-WRITE_RATE_SECONDS) ?? [];
    return {
      label: "Writes",
      value: areStatesCurrent(this.view) ? formatDecimal(sum(rates) / WRITE_RATE_SECONDS) : NO_VALUE,
      note: "per second",
      target: { page: "usage", params: { sort: "writes", hours: "1" } },
      ...this.getTrendFields("rate"),
    };
  }

  private getSessions(): Tile {
    const tile = { label: "Sessions", target: { page: "sessions" }, ...this.getTrendFields("session_count") } as const;
    const { value: sessions } = this.sessions;
    // Without a quorum, the servers close all connections, so the list lacks sessions that still exist.
    if (!sessions || !areStatesCurrent(this.view)) return { ...tile, value: NO_VALUE, note: "no data" };
    // If the servers do not list their connections, some sessions may be unknown.
    const isLowerBound = sessions.connections === false;
    const value = `${isLowerBound ? "≥ " : ""}${formatCount(sessions.total)}`;
    return { ...tile, value, note: `with ${pluralize(sessions.ephemerals ?? 0, "ephemeral")}` };
  }

  private getZnodes(): Tile {
    const { status, now } = this.view;
    const tile = { label: "Znodes", target: { page: "usage", params: { sort: "children" } }, chart: null } as const;
    if (!status?.znodes) return { ...tile, value: NO_VALUE, note: "no data" };
    const value = formatCount(status.znodes);
    // Omit the trend for a chroot, because the chart's series counts the znodes of the whole ensemble.
    if (status.chroot) return { ...tile, value, note: "in the chroot" };
    const trend = getTrend(this.chartCache?.data ?? null, "znodes", now);
    if (!trend) return { ...tile, value, note: "" };
    // Null marks a gap in the data. A trend can end with a gap, but never starts with one.
    const firstCount = trend.values[0]!;
    const latestCount = trend.values.findLast((count) => count !== null)!;
    const growth = Math.round(latestCount - firstCount);
    const note = `${growth < 0 ? "−" : "+"}${formatCount(Math.abs(growth))} in ${formatDuration(trend.durationMs)}`;
    return { ...tile, value, note, ...this.getTrendFields("znodes") };
  }

  private getDataSize(): Tile {
    const details = Object.values(this.details);
    const sizes = details.map(({ data_size: size }) => size).filter((size) => size !== undefined);
    const tile = { label: "Data size", ...this.getTrendFields("data_size") };
    if (!sizes.length) {
      // Each server names the sources of metrics that are unavailable. "hidden" means that the size is withheld
      // because it would include hidden znodes.
      const sources = details.flatMap(({ missing = [] }) => missing.map(({ source }) => source));
      const reason = sources.includes("hidden") ? "hidden" : "requires mntr";
      return { ...tile, value: NO_VALUE, note: sources.length ? reason : "no data", target: SERVER_CHARTS };
    }
    const [value = "", unit = ""] = formatBytes(Math.max(...sizes)).split(" ");
    const note = this.view.status?.chroot ? "on the ensemble" : "";
    return { ...tile, value, unit, note, target: { page: "usage" } };
  }
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
