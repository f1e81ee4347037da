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
import { ClockController } from "../../ui/clock";
import { QueryParam } from "../../ui/query_param";
import { TopicController } from "../../ui/topic_controller";
import { renderColorProbes } from "./chart_colors";
import { ChartColorsController } from "./chart_colors_controller";
import { type ChartData, type ChartMetric, type MetricPeriod, parseChartData, parsePeriod } from "./chart_data";
import { isEmptyRequestQueue, renderEmptyQueueNote, renderMissingChartNotes, renderStorageNote } from "./chart_notes";
import { fitTimeRange } from "./fit_time_range";
import "./metric_chart";
import type { MetricChart } from "./metric_chart";
import { renderMetricTable } from "./metric_table";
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
    const currentBucket = Math.floor(now / topicValue.step);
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
    if (!data || cursorIndex === null || cursorIndex >= data.times.length) return "";
    const timeMs = data.times[cursorIndex]! * 1000;
    return `at ${formatTimeOfDay(timeMs)}${data.hasData[cursorIndex] ? "" : ": no data"}`;
  }

  private renderPlaceholder(): TemplateResult {
    if (this.period) return renderMessage("No metrics are stored for this period. They are kept for 24 hours.");
    const { value, problem } = this.topic;
    if (!value && problem) return renderMessage(problem.message);
    const delay = value && value.step > MAX_SHORT_BUCKET_MS ? "a minute or two" : "a few seconds";
    return renderMessage(`Collecting data. The first values appear within ${delay}.`);
  }

  private renderCharts({ data }: ParsedCharts): TemplateResult {
    const range = this.period ? "this period" : RANGE_LABELS[this.range.value].description;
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
    this.moveKeyboardCursor(Math.min(bucketCount - 1, Math.max(0, targetIndex)));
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
