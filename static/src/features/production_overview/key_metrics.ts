// The key metrics at the top of the production overview.
//
// The values come from topics, which the server keeps up to date and records. During time travel (`view.playback`),
// the tiles show the metrics of the displayed time (`view.now`) instead of the present (`view.serverNow`).

import { html, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { formatTimeOfDay } from "../../format/times";
import type { Charts, Servers } from "../../live/protocol";
import { sessionsTopic } from "../../live/topics";
import { AppComponent } from "../../ui/app_component";
import { TopicController } from "../../ui/topic_controller";
import { areStatesCurrent } from "../applications";
import { type ChartData, parseChartData } from "../ensemble";
import { getDataSizeTile, getLatencyTile, getSessionsTile, getWritesTile, getZnodesTile } from "./metric_tiles";
import { getQuorumTile } from "./quorum_tile";
import { NO_VALUE, renderTile, type Tile } from "./tile";
import { TREND_DURATION_MS } from "./trends";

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
    // A chart has one point per bucket, which lasts `step` ms.
    const bucket = Math.floor(serverNow / source.step);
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
