// The chart of one server metric, with its title, legend and table. `TimeSeriesChart` draws the plot itself.
import { html, nothing, type TemplateResult } from "lit";
import { customElement, property, state } from "lit/decorators.js";
import { guard } from "lit/directives/guard.js";
import { ref } from "lit/directives/ref.js";
import { escapeInvisible } from "../../format/names";
import { isNumericServerId } from "../../format/servers";
import { Component } from "../component";
import { type ChartColors, getLineStyles, HUE_COUNT, type LineStyle } from "./chart_colors";
import {
  type ChartData,
  type ChartMetric,
  getCurrentValue,
  getValueFormatter,
  isRanking,
  type MetricKind,
  summarizeSeries,
  type TimeSeries,
} from "./chart_data";
import type { TimeSeriesChart } from "./time_series_chart";

const MIN_CHART_WIDTH_PX = 80;
const MAX_ADDRESS_LENGTH = 24;
/** The legend also shows a bucket's maximum if it is more than this multiple of the mean. */
const SPIKE_RATIO = 1.2;

/** The metrics whose value axis can have ticks between integers. */
const FRACTIONAL_KINDS = new Set<MetricKind>(["latency", "average", "fsync", "request_rate", "connection_rate"]);

/** The chart of one metric. Its legend shows the values at the cursor, or the current values. */
@customElement("zs-metric-chart")
export class MetricChart extends Component {
  @property({ attribute: false }) data!: ChartData;
  @property({ attribute: false }) metric!: ChartMetric;
  @property({ attribute: false }) colors: ChartColors | null = null;
  /** The class that draws the chart. It is loaded on demand, and is undefined until then. */
  @property({ attribute: false }) chartClass: typeof TimeSeriesChart | undefined;
  @property({ attribute: false }) selectedServerId: string | null = null;
  /** The index of the bucket whose values the legend shows, or null if the cursor is hidden. */
  @property({ attribute: false }) cursorIndex: number | null = null;
  @property({ attribute: false }) onCursorMove: (bucketIndex: number | null) => void = () => {};

  @state() private width = 0;
  private container: HTMLElement | undefined;
  private chart: TimeSeriesChart | null = null;
  private readonly resizeObserver = new ResizeObserver(
    ([entry]) => (this.width = Math.floor(entry!.contentRect.width)),
  );

  /** Moves the cursor in the plot, or hides it. The legend follows `cursorIndex`, which the parent sets separately. */
  moveCursor(bucketIndex: number | null): void {
    this.chart?.moveCursor(bucketIndex);
  }

  /** A ranking draws only as many series as there are colors. The table has the others. */
  private get lines(): TimeSeries[] {
    const { kind, series } = this.metric;
    return isRanking(kind) ? series.slice(0, HUE_COUNT) : series;
  }

  protected override render(): TemplateResult {
    const { metric } = this;
    const { title, unit, description } = METRIC_LABELS[metric.kind];
    const lineStyles = getLineStyles(this.data, metric);
    const legend = this.lines.map((series) => this.renderLegendItem(series, lineStyles.get(series.lineId)));
    return html`<figure class="chart" data-kind=${metric.kind}>
      <figcaption data-tooltip=${description}>
        <b>${title}</b> ${unit ? html`<span>${unit}</span>` : nothing}
        <span class="chart-legend ${legend.length === 1 ? "is-single" : ""}">${legend}</span>
      </figcaption>
      <div
        class="chart-canvas"
        role="img"
        aria-label=${guard([metric], () => describeMetric(metric))}
        aria-description=${description}
        ${ref(this.setContainer)}
      ></div>
    </figure>`;
  }

  protected override updated(): void {
    const { container, chartClass, data, metric, colors, width, selectedServerId } = this;
    if (!container || !chartClass || !colors || width < MIN_CHART_WIDTH_PX) return;
    this.chart ??= new chartClass(container, (bucketIndex) => this.onCursorMove(bucketIndex));
    this.chart.update({
      data,
      series: this.lines,
      hidesLabels: isRanking(metric.kind),
      isFractional: FRACTIONAL_KINDS.has(metric.kind),
      limit: null, // Draws no dashed line that marks a limit.
      lineStyles: getLineStyles(data, metric),
      colors,
      width,
      selectedServerId,
    });
  }

  /** `style` is undefined for a series that describes the whole ensemble. Such a series gets no label. */
  private renderLegendItem(series: TimeSeries, style: LineStyle | undefined): TemplateResult {
    const { cursorIndex } = this;
    const formatValue = getValueFormatter(this.metric.kind);
    const value = cursorIndex === null ? getCurrentValue(series) : (series.mean[cursorIndex] ?? null);
    // A ranking is ordered by peak, and its busiest client may be gone.
    const peak = isRanking(this.metric.kind) ? (summarizeSeries(series)?.max ?? null) : null;
    const max = cursorIndex === null ? peak : (series.max[cursorIndex] ?? null);
    const hasSpike = max !== null && max > (value ?? 0) * SPIKE_RATIO;
    const spike = hasSpike ? `, max ${formatValue(max)}` : "";
    const name = isRanking(this.metric.kind) ? escapeInvisible(series.lineId) : formatServerName(series.lineId);
    const label = style ? html`${renderLineSample(style)} <i>${name}:</i>` : nothing;
    return html`<span>${label} <b>${formatValue(value)}</b>${spike}</span>`;
  }

  /** Sets the element that holds the plot. Lit calls this without an element when the component is disconnected. */
  private readonly setContainer = (container?: Element): void => {
    this.chart?.destroy();
    this.chart = null;
    this.resizeObserver.disconnect();
    this.container = container as HTMLElement | undefined;
    if (container) this.resizeObserver.observe(container);
  };
}

function renderLineSample({ hue, dash }: LineStyle): TemplateResult {
  return html`<svg class="chart-line-sample" data-color="line-${hue}" viewBox="0 0 24 6" aria-hidden="true">
    <path d="M0 3H24" stroke-dasharray=${dash.join(" ") || nothing}></path>
  </svg>`;
}

/** A server whose numeric ID (`myid`) is unknown has its address as its ID. */
function formatServerName(lineId: string): string {
  return isNumericServerId(lineId) ? `server ${lineId}` : escapeInvisible(lineId).slice(0, MAX_ADDRESS_LENGTH);
}

/** Summarizes the chart for screen readers. */
function describeMetric(metric: ChartMetric): string {
  const { title, unit } = METRIC_LABELS[metric.kind];
  const formatValue = getValueFormatter(metric.kind);
  const descriptions = metric.series.flatMap((series) => {
    const summary = summarizeSeries(series);
    if (!summary) return [];
    // A series without a server ID describes the whole ensemble.
    const prefix = isRanking(metric.kind) ? "" : "server ";
    const subject = series.lineId ? prefix + escapeInvisible(series.lineId) : "the ensemble";
    const current = summary.current === null ? "no current data" : `${formatValue(summary.current)} now`;
    return `${subject} ${current}, from ${formatValue(summary.min)} to ${formatValue(summary.max)}`;
  });
  return `${title}${unit ? `, ${unit}` : ""}: ${descriptions.join("; ")}.`;
}

const PATHS_DESCRIPTION =
  "The five busiest top-level znodes at each time, with their descendants, on the servers that allow mntr.";

const METRIC_LABELS: Record<MetricKind, { title: string; unit: string; description: string }> = {
  change_rate: { title: "Changes", unit: "per second", description: "Znode changes per second." },
  latency: {
    title: "Latency",
    unit: "ms, 5 s average",
    description: "Average request latency over the last 5 seconds, from mntr or the AdminServer.",
  },
  average: {
    title: "Latency",
    unit: "ms, average since the last role change",
    description:
      "Average latency since the server became leader, follower or observer, from srvr. Short spikes barely show. " +
      "The 5-second average requires the readlatency and updatelatency metrics from mntr or the AdminServer.",
  },
  lag: { title: "Lag", unit: "transactions", description: "How far each server is behind the leader." },
  connections: {
    title: "Connections",
    unit: "",
    description:
      "Client connections per server. Without cons or the AdminServer, this can include other monitoring tools.",
  },
  outstanding: {
    title: "Outstanding",
    unit: "requests",
    description: "Requests that each server has received but not yet processed.",
  },
  session_count: { title: "Sessions", unit: "", description: "Open sessions. Requires cons or the AdminServer." },
  ended_sessions: {
    title: "Session churn",
    unit: "sessions ended per minute",
    description: "Sessions that were closed or expired in the preceding minute. Local sessions are estimated.",
  },
  fsync: {
    title: "Fsync time",
    unit: "ms, 5 s average",
    description: "Average time to flush the transaction log to disk. There is no value while nothing is written.",
  },
  request_rate: {
    title: "Requests",
    unit: "per second",
    description: "Reads, writes, pings and four-letter commands that each server has received, over 5 seconds.",
  },
  response_rate: {
    title: "Responses",
    unit: "bytes per second",
    description: "What each server sends to its clients.",
  },
  client_requests: {
    title: "Busiest clients",
    unit: "requests per second",
    description: "The five busiest connections at each time, ordered by their peak. Find an address under Sessions.",
  },
  path_reads: { title: "Reads by path", unit: "per second, including Zooscope’s", description: PATHS_DESCRIPTION },
  path_read_bytes: {
    title: "Bytes read by path",
    unit: "per second, including Zooscope’s",
    description: PATHS_DESCRIPTION,
  },
  path_writes: { title: "Writes by path", unit: "per second", description: PATHS_DESCRIPTION },
  connection_rate: {
    title: "New connections",
    unit: "per second",
    description: "Requests to open or resume a session. Four-letter commands are not counted.",
  },
  watches: { title: "Watches", unit: "", description: "Watches set by the clients of each server." },
  znodes: { title: "Znodes", unit: "", description: "The number of znodes on each server, ignoring any chroot." },
  data_size: { title: "Data size", unit: "", description: "Approximate size of all paths and data." },
};

const COLUMNS = ["Metric", "Source", "Last", "Min", "Mean", "Max"];

/** Renders a table that summarizes each series, as an accessible alternative to the charts. */
export function renderMetricTable(data: ChartData, rangeDescription: string): TemplateResult {
  return html`<details class="charts-table">
    <summary>Show as table</summary>
    <table>
      <caption class="visually-hidden">
        Metrics for ${rangeDescription}
      </caption>
      <thead>
        <tr>
          ${COLUMNS.map((label) => html`<th scope="col">${label}</th>`)}
        </tr>
      </thead>
      ${data.metrics.map(renderRowGroup)}
    </table>
  </details>`;
}

/** Renders one row for each series of a metric. A series without a server ID describes the whole ensemble. */
function renderRowGroup(metric: ChartMetric): TemplateResult {
  const { title, unit } = METRIC_LABELS[metric.kind];
  const groupHeader = html`<th scope="rowgroup" rowspan=${metric.series.length}>${title} <small>${unit}</small></th>`;
  const rows = metric.series.map((series, index) => {
    const summary = summarizeSeries(series);
    const values = [summary?.current, summary?.min, summary?.mean, summary?.max];
    return html`<tr>
      ${index === 0 ? groupHeader : nothing}
      <th scope="row">${escapeInvisible(series.lineId) || "all"}</th>
      ${values.map((value) => html`<td>${getValueFormatter(metric.kind)(value)}</td>`)}
    </tr>`;
  });
  return html`<tbody>
    ${rows}
  </tbody>`;
}
