// The "Charts" section of the Servers page. Its data comes from the `charts` topic, a value that the server keeps up to
// date. The data is divided into time buckets that are `step` milliseconds long.
import { initialState, Task, TaskStatus } from "@lit/task";
import { html, nothing, type TemplateResult } from "lit";
import { customElement, property, queryAll, state } from "lit/decorators.js";
import { guard } from "lit/directives/guard.js";
import { repeat } from "lit/directives/repeat.js";
import { formatTimeOfDay } from "../../format/times";
import type { Charts, Servers } from "../../live/protocol";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock_controller";
import { QueryParam } from "../../ui/query_param";
import { TopicController } from "../../ui/topic_controller";
import { renderColorProbes } from "./chart_colors";
import { ChartColorsController } from "./chart_colors_controller";
import { type ChartData, type ChartMetric, type MetricKind, parseChartData } from "./chart_data";
import "./metric_chart";
import type { MetricChart } from "./metric_chart";
import { renderMetricTable } from "./metric_table";
import { renderMissingSource } from "./missing_metrics";
import "./metric_charts.css";

const RANGES = ["10m", "2h", "24h"] as const;

const RANGE_LABELS: Record<Charts["span"], { label: string; description: string }> = {
  "10m": { label: "10 min", description: "the last 10 minutes" },
  "2h": { label: "2 h", description: "the last 2 hours" },
  "24h": { label: "24 h", description: "the last 24 hours" },
};

/** How many buckets each key moves the cursor. */
const CURSOR_STEPS: Record<string, number> = {
  ArrowLeft: -1,
  ArrowRight: 1,
  PageUp: -10,
  PageDown: 10,
  Home: -Infinity,
  End: Infinity,
};

/** With longer buckets, the first values take minutes rather than seconds to appear. */
const MAX_SHORT_BUCKET_MS = 10_000;

/** A grid of charts that share a time range and a cursor. */
@customElement("zs-metric-charts")
export class MetricCharts extends AppComponent {
  @property({ attribute: false }) details: Servers["details"] = {};
  /** The index of the bucket under the cursor, or null if the cursor is hidden. */
  @state() private cursorIndex: number | null = null;
  /** Whether the cursor was moved by keyboard. Only in that case do screen readers announce its time. */
  @state() private isKeyboardCursor = false;
  @queryAll("zs-metric-chart") private charts!: NodeListOf<MetricChart>;

  private readonly range = new QueryParam(this, "range", "10m", RANGES);
  private readonly topic = new TopicController(this, () => `charts?span=${this.range.value}` as const);
  /** Loads the charting code as soon as there is data to draw. */
  private readonly chartModule = new Task(this, {
    args: () => [this.parsed !== null],
    task: ([isNeeded]) => (isNeeded ? import("./time_series_chart") : initialState),
  });
  private readonly colors = new ChartColorsController(this);
  /** Caches the parsed data. It is parsed again when the topic's `value` changes or the clock enters a new `bucket`. */
  private parsed: { value: Charts; bucket: number; data: ChartData } | null = null;

  constructor() {
    super();
    // Advance the time axis even if no data arrives, so that an outage appears as a gap.
    new ClockController(this);
  }

  protected override willUpdate(): void {
    const { value } = this.topic;
    const { now } = this.view;
    const bucket = value ? Math.floor(now / value.step) : 0;
    if (value === this.parsed?.value && bucket === this.parsed.bucket) return;
    this.parsed = value && { value, bucket, data: parseChartData(value, now) };
  }

  protected override render(): TemplateResult {
    // The color probes are hidden elements from which `colors` reads the theme's colors for the charts.
    return html`<section class="charts" aria-label="Charts">
      <header class="status-header charts-header">
        <h2>Charts</h2>
        <div class="charts-ranges" role="radiogroup" aria-label="Time range">
          ${RANGES.map((range) => this.renderRangeOption(range))}
        </div>
        <p class="charts-cursor-time" aria-live=${this.isKeyboardCursor ? "polite" : "off"}>${this.formatCursor()}</p>
        ${renderColorProbes()}
      </header>
      ${this.parsed?.data.hasData.includes(true) ? this.renderCharts(this.parsed) : this.renderPlaceholder()}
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
    if (!data || cursorIndex === null || cursorIndex >= data.times.length) return "";
    const timeMs = data.times[cursorIndex]! * 1000;
    return `at ${formatTimeOfDay(timeMs)}${data.hasData[cursorIndex] ? "" : ": no data"}`;
  }

  private renderPlaceholder(): TemplateResult {
    const { value, problem } = this.topic;
    if (!value && problem) return renderMessage(problem.message);
    const delay = value && value.step > MAX_SHORT_BUCKET_MS ? "a minute or two" : "a few seconds";
    return renderMessage(`Collecting data. The first values appear within ${delay}.`);
  }

  private renderCharts({ value, data }: { value: Charts; data: ChartData }): TemplateResult {
    const range = RANGE_LABELS[this.range.value].description;
    const metrics = data.metrics.filter((metric) => !isEmptyRequestQueue(metric));
    const label =
      `Charts for ${range}. Use the left and right arrow keys to move the cursor. ` +
      "A table with the same data follows.";
    const charts = repeat(
      metrics,
      ({ kind }) => kind,
      (metric) => this.renderChart(data, metric),
    );
    const hasFailed = this.chartModule.status === TaskStatus.ERROR;
    const emptyQueueNote = html`<p class="charts-note">No outstanding requests were observed in ${range}.</p>`;
    return html`<div
        class="charts-stack"
        role="group"
        tabindex="0"
        aria-label=${label}
        @keydown=${this.handleKeyDown}
        @blur=${() => this.moveCursor(null)}
      >
        ${charts}
      </div>
      ${hasFailed ? renderMessage("The charts failed to load. The table shows the same data.") : nothing}
      ${this.renderMissingCharts(data, range)} ${data.metrics.some(isEmptyRequestQueue) ? emptyQueueNote : nothing}
      ${renderStorageNote(value)} ${guard([data], () => renderMetricTable(data, range))}`;
  }

  /** Explains why charts or lines are missing. */
  private renderMissingCharts(data: ChartData, range: string): unknown[] {
    const { details } = this;
    const serverIds = Object.keys(details);
    const hasKind = (kind: MetricKind): boolean => data.metrics.some((metric) => metric.kind === kind);
    // Both metrics come from mntr. If only the fsync time is missing, mntr works and there were no fsyncs.
    const hasNoFsyncs = hasKind("request_rate") && !hasKind("fsync");
    const notes = [
      renderMissingSource(serverIds, details, "mntr", "No fsync time, rates, watches or data size"),
      // The source "hidden" stands for metrics that are withheld because they would count hidden znodes.
      renderMissingSource(serverIds, details, "hidden", "No watches, znodes or data size"),
      hasNoFsyncs ? html`No fsyncs were observed in ${range}: nothing was written, or forceSync is off.` : nothing,
    ];
    return notes.map((note) => (note === nothing ? nothing : html`<div class="charts-note">${note}</div>`));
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
    this.moveCursor(Math.min(bucketCount - 1, Math.max(0, targetIndex)));
  };

  private moveCursor(bucketIndex: number | null): void {
    for (const chart of this.charts) chart.moveCursor(bucketIndex);
    this.cursorIndex = bucketIndex;
    this.isKeyboardCursor = bucketIndex !== null;
  }
}

/** Returns whether a metric counts outstanding requests and is always zero. A note then replaces its chart. */
function isEmptyRequestQueue({ kind, series }: ChartMetric): boolean {
  return kind === "outstanding" && series.every(({ max }) => !max.some(Boolean));
}

function renderMessage(text: string): TemplateResult {
  return html`<p class="charts-message">${text}</p>`;
}

function renderStorageNote({ problem, persistent }: Charts): unknown {
  if (problem) return html`<p class="charts-note" data-tone="problem"><b>${problem.message}</b> ${problem.hint}</p>`;
  if (persistent) return nothing;
  return html`<p class="charts-note">Chart data is stored in memory and is lost when Zooscope restarts.</p>`;
}
