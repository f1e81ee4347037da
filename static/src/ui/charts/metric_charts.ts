// The "Charts" section of the Servers page, which shows the `charts` topic. A bucket is `step_ms` milliseconds long.
import { initialState, Task, TaskStatus } from "@lit/task";
import { html, nothing, type TemplateResult } from "lit";
import { customElement, property, queryAll, state } from "lit/decorators.js";
import { guard } from "lit/directives/guard.js";
import { repeat } from "lit/directives/repeat.js";
import { clamp, pluralize } from "../../format/numbers";
import { formatPointInTime } from "../../format/times";
import type { Charts, Servers } from "../../live/protocol";
import { AppComponent } from "../app_component";
import { ClockController } from "../clock";
import { QueryParam } from "../query_param";
import { TopicController } from "../topic_controller";
import { ChartColorsController, renderColorProbes } from "./chart_colors";
import {
  type ChartData,
  type ChartMetric,
  getLastBucket,
  type MetricKind,
  type MetricPeriod,
  parseChartData,
  parsePeriod,
} from "./chart_data";
import { type MetricChart, renderMetricTable } from "./metric_chart";
import { renderMissingSource } from "./missing_metrics";
import "./metric_charts.css";

const RANGES = ["10m", "2h", "24h", "30d"] as const;

/** `delay` is how long the first values take to appear. */
const RANGE_LABELS: Record<Charts["span"], { label: string; description: string; delay: string }> = {
  "10m": { label: "10 min", description: "the last 10 minutes", delay: "a few seconds" },
  "2h": { label: "2 h", description: "the last 2 hours", delay: "a few seconds" },
  "24h": { label: "24 h", description: "the last 24 hours", delay: "a minute or two" },
  "30d": { label: "30 d", description: "the last 30 days", delay: "half an hour" },
};

/** The charts that are not folded. A cluster has either "latency" or, without `mntr`, "average". */
const MAIN_METRICS: MetricKind[] = ["change_rate", "latency", "average", "fsync", "request_rate", "lag", "connections"];

/** How many buckets each key moves the cursor. */
const CURSOR_STEPS: Record<string, number> = {
  ArrowLeft: -1,
  ArrowRight: 1,
  PageUp: -10,
  PageDown: 10,
  Home: -Infinity,
  End: Infinity,
};

/** The parsed chart data, and the inputs for which it is valid. */
interface ParsedCharts {
  data: ChartData;
  source: Charts | MetricPeriod;
  /** The number of the bucket that contained the current time. The time axis moves when it changes. */
  currentBucket: number;
}

/** A grid of charts that share a time range and a cursor. */
@customElement("zs-metric-charts")
export class MetricCharts extends AppComponent {
  /** The details of each server, by ID. They say which metrics a server does not report. */
  @property({ attribute: false }) details: Servers["details"] = {};
  /** A past period to show instead of the live charts. */
  @property({ attribute: false }) period: MetricPeriod | null = null;
  /** The index of the bucket under the cursor, or null if the cursor is hidden. */
  @state() private cursorIndex: number | null = null;
  /** Whether the cursor was moved by keyboard. Only in that case do screen readers announce its time. */
  @state() private isKeyboardCursor = false;
  @queryAll("zs-metric-chart") private charts!: NodeListOf<MetricChart>;

  private readonly range = new QueryParam(this, "range", "10m", RANGES);
  private readonly subset = new QueryParam(this, "charts", "main", ["main", "all"]);
  private readonly topic = new TopicController(this, () =>
    this.period ? null : (`charts?span=${this.range.value}` as const),
  );
  /** Loads the charting code as soon as there is data to draw. */
  private readonly chartModule = new Task(this, {
    args: () => [this.parsed !== null],
    task: ([isNeeded]) => (isNeeded ? import("./time_series_chart") : initialState),
  });
  private readonly colors = new ChartColorsController(this);
  private parsed: ParsedCharts | null = null;

  constructor() {
    super();
    // Advance the time axis even if no data arrives, so that an outage appears as a gap.
    new ClockController(this);
  }

  protected override willUpdate(): void {
    const { period } = this;
    if (period) {
      if (this.parsed?.source !== period) this.parsed = { data: parsePeriod(period), source: period, currentBucket: 0 };
      return;
    }
    const topicValue = this.topic.value;
    if (!topicValue) {
      this.parsed = null;
      return;
    }
    const { now } = this.view;
    const currentBucket = Math.floor(now / topicValue.step_ms);
    const isUpToDate = this.parsed?.source === topicValue && this.parsed.currentBucket === currentBucket;
    if (!isUpToDate)
      this.parsed = { data: parseChartData(fitTimeRange(topicValue, now), now), source: topicValue, currentBucket };
  }

  protected override render(): TemplateResult {
    const { parsed } = this;
    const hasAnyBucketData = parsed?.data.hasData.some(Boolean);
    const content = parsed && hasAnyBucketData ? this.renderCharts(parsed) : this.renderPlaceholder();
    const rangeSelector = html`<div class="charts-ranges" role="radiogroup" aria-label="Time range">
      ${RANGES.map((range) => this.renderRangeOption(range))}
    </div>`;
    // The color probes are hidden elements from which `colors` reads the theme's colors for the charts.
    return html`<section class="charts" aria-label="Charts">
      <header class="status-header charts-header">
        <h2>Charts</h2>
        ${this.period ? nothing : rangeSelector}
        <p class="charts-cursor-time" aria-live=${this.isKeyboardCursor ? "polite" : "off"}>${this.formatCursor()}</p>
        ${renderColorProbes()}
      </header>
      ${content}
    </section>`;
  }

  private renderRangeOption(range: Charts["span"]): TemplateResult {
    const select = () => {
      this.range.value = range;
      this.cursorIndex = null;
    };
    return html`<label>
      <input type="radio" name="charts-range" value=${range} .checked=${range === this.range.value} @change=${select} />
      <span>${RANGE_LABELS[range].label}</span>
    </label>`;
  }

  private formatCursor(): string {
    const { cursorIndex } = this;
    const data = this.parsed?.data;
    if (!data || cursorIndex === null || cursorIndex >= data.times.length) {
      return !this.period && this.range.value === "30d" ? "averages of the last full half hour" : "";
    }
    const timeMs = data.times[cursorIndex]! * 1000;
    return `at ${formatPointInTime(timeMs, this.view.now)}${data.hasData[cursorIndex] ? "" : ": no data"}`;
  }

  private renderPlaceholder(): TemplateResult {
    if (this.period) return renderMessage("No metrics are stored for this period. They are kept for up to 30 days.");
    const { value, error } = this.topic;
    if (!value && error) return renderMessage(error.message);
    const { delay } = RANGE_LABELS[this.range.value];
    return renderMessage(`Collecting data. The first values appear within ${delay}.`);
  }

  private renderCharts({ data }: ParsedCharts): TemplateResult {
    const range = this.period ? "this period" : RANGE_LABELS[this.range.value].description;
    const metrics = data.metrics.filter((metric) => !isEmptyRequestQueue(metric));
    const label =
      `Charts for ${range}. Use the left and right arrow keys to move the cursor. ` +
      "A table with the same data follows.";
    // An incident can be about any metric, so its page folds none.
    const main = metrics.filter(({ kind }) => this.period || MAIN_METRICS.includes(kind));
    const others = metrics.filter((metric) => !main.includes(metric));
    const showsAll = this.subset.value === "all";
    const toggle = () => (this.subset.value = showsAll ? "main" : "all");
    const toggleButton = html`<button class="btn-small" aria-expanded=${showsAll} @click=${toggle}>
      ${showsAll ? "Fewer charts" : pluralize(others.length, "more chart")}
    </button>`;
    const charts = repeat(
      showsAll ? [...main, ...others] : main,
      ({ kind }) => kind,
      (metric) => this.renderChart(data, metric),
    );
    const hasFailed = this.chartModule.status === TaskStatus.ERROR;
    return html`<div
        class="charts-stack"
        role="group"
        tabindex="0"
        aria-label=${label}
        @keydown=${this.handleKeyDown}
        @blur=${() => this.moveKeyboardCursor(null)}
      >
        ${charts}
      </div>
      ${others.length ? toggleButton : nothing}
      ${hasFailed ? renderMessage("The charts failed to load. The table shows the same data.") : nothing}
      ${renderMissingChartNotes(data, this.details, range)} ${renderEmptyQueueNote(data, range)}
      ${this.topic.value ? renderStorageNote(this.topic.value) : nothing}
      ${guard([data], () => renderMetricTable(data, range))}`;
  }

  private renderChart(data: ChartData, metric: ChartMetric): TemplateResult {
    const { selection } = this.view;
    return html`<zs-metric-chart
      .data=${data}
      .metric=${metric}
      .colors=${this.colors.value}
      .chartClass=${this.chartModule.value?.TimeSeriesChart}
      .selectedServerId=${selection?.kind === "server" ? selection.id : null}
      .cursorIndex=${this.cursorIndex}
      .onCursorMove=${this.handleCursorMove}
    ></zs-metric-chart>`;
  }

  /** Called when a chart reports that its cursor has moved. */
  private readonly handleCursorMove = (bucketIndex: number | null): void => {
    this.cursorIndex = bucketIndex;
  };

  private readonly handleKeyDown = (event: KeyboardEvent): void => {
    const step = CURSOR_STEPS[event.key];
    if (!this.parsed || step === undefined) return;
    event.preventDefault();
    // Prevent the global shortcuts that use the same keys.
    event.stopPropagation();
    const bucketCount = this.parsed.data.times.length;
    // A hidden cursor starts at the right edge.
    const targetIndex = (this.cursorIndex ?? bucketCount) + step;
    this.moveKeyboardCursor(clamp(targetIndex, 0, bucketCount - 1));
  };

  private moveKeyboardCursor(bucketIndex: number | null): void {
    for (const chart of this.charts) chart.moveCursor(bucketIndex);
    this.cursorIndex = bucketIndex;
    this.isKeyboardCursor = bucketIndex !== null;
  }
}

function renderMessage(text: string): TemplateResult {
  return html`<p class="charts-message">${text}</p>`;
}

/** Explains why charts or lines are missing. `range` is a phrase such as "the last 2 hours". */
export function renderMissingChartNotes(data: ChartData, details: Servers["details"], range: string): unknown[] {
  const serverIds = Object.keys(details);
  const hasKind = (kind: MetricKind): boolean => data.metrics.some((metric) => metric.kind === kind);
  // Both metrics come from ZooKeeper's `mntr` command. If only the fsync time is missing, there were no fsyncs.
  const hasNoFsyncs = hasKind("connection_rate") && !hasKind("fsync");
  const notes = [
    renderMissingSource(
      serverIds,
      details,
      "mntr",
      "No fsync time, response bytes, paths, new connections, watches or data size",
    ),
    // If Zooscope is configured to hide some znodes, it withholds the totals that would include them.
    renderMissingSource(serverIds, details, "hidden", "No watches, znodes or data size"),
    hasNoFsyncs ? html`No fsyncs were observed in ${range}: nothing was written, or forceSync is off.` : nothing,
  ];
  return notes.map((note) => (note === nothing ? nothing : html`<div class="charts-note">${note}</div>`));
}

/** Returns whether a metric counts outstanding requests and is always zero. A note then replaces its chart. */
export function isEmptyRequestQueue({ kind, series }: ChartMetric): boolean {
  return kind === "outstanding" && series.every(({ max }) => !max.some(Boolean));
}

export function renderEmptyQueueNote(data: ChartData, range: string): unknown {
  if (!data.metrics.some(isEmptyRequestQueue)) return nothing;
  return html`<p class="charts-note">No outstanding requests were observed in ${range}.</p>`;
}

/** Warns if the backend has a problem with storing the chart data, or keeps it only in memory. */
export function renderStorageNote({ problem: error, persistent }: Charts): unknown {
  if (error) return html`<p class="charts-note" data-tone="problem"><b>${error.message}</b> ${error.hint}</p>`;
  if (persistent) return nothing;
  return html`<p class="charts-note">Chart data is stored in memory and is lost when Zooscope restarts.</p>`;
}

/** The shortest time axis. It is 1, 10 or 60 minutes, depending on the selected range. */
const MIN_BUCKET_COUNT = 60;

/**
 * Shortens the time range to start at the first value, so that the charts of a new installation are not mostly empty.
 * The range still ends at `now`, so gaps after the first value remain visible.
 */
export function fitTimeRange(charts: Charts, now: number): Charts {
  const { step_ms: step, duration_ms: length, rows = {} } = charts;
  const rowKeys = Object.keys(rows);
  // If there is older data, an empty start is an outage, which must stay visible. Nothing older than 30 days is
  // retained, so for that range an outage cannot be ruled out.
  const mayStartWithOutage = charts.has_older_data || charts.span === "30d";
  if (mayStartWithOutage || rowKeys.length === 0) return charts;
  const firstBucket = Math.min(...rowKeys.map(Number).filter(Number.isFinite));
  const collectedBucketCount = getLastBucket(rowKeys, step, now) - firstBucket + 1;
  return { ...charts, duration_ms: Math.min(length, Math.max(collectedBucketCount, MIN_BUCKET_COUNT) * step) };
}
