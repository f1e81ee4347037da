import { Task } from "@lit/task";
import { html, type TemplateResult } from "lit";
import { customElement, property, state } from "lit/decorators.js";
import { ref } from "lit/directives/ref.js";
import { formatDuration } from "../../format/times";
import type { ProblemTrend, Measurement } from "../../live/protocol";
import { encode } from "../../live/topics";
import { AppComponent } from "../../ui/app_component";
import { TopicController } from "../../ui/topic_controller";
import { ChartColorsController, loadTimeSeriesChart, renderColorProbes, type TimeSeriesChart } from "../ensemble";
import { formatMeasuredValue } from "./measurements";
import "./trend_chart.css";

/** The units that the vertical axis can use, smallest first. Each key is a label, and its value is the unit's size. */
const AXIS_UNITS: Record<Measurement["unit"], Record<string, number>> = {
  bytes: { "(bytes)": 1, "(KiB)": 2 ** 10, "(MiB)": 2 ** 20, "(GiB)": 2 ** 30 },
  count: { "": 1, "(thousands)": 1e3, "(millions)": 1e6, "(billions)": 1e9 },
  ms: { "(milliseconds)": 1, "(seconds)": 1e3, "(minutes)": 60e3, "(hours)": 3_600e3, "(days)": 86_400e3 },
  "per-minute": { "(per minute)": 1 },
};

/** Draws the recent measurements behind a problem and their limit. */
@customElement("zs-trend-chart")
export class TrendChart extends AppComponent {
  @property({ attribute: false }) problemId = "";
  @property({ attribute: false }) measurement!: Measurement;
  @state() private width = 0;

  /** Subscribes to the problem's measurements. */
  private readonly trend = new TopicController(this, () => `trend?id=${encode(this.problemId)}` as const);
  /** Reads the theme's colors from the hidden elements of `renderColorProbes`, because a canvas cannot use CSS. */
  private readonly colors = new ChartColorsController(this);
  private readonly chartModule = new Task(this, { args: () => [], task: loadTimeSeriesChart });
  private readonly resizeObserver = new ResizeObserver(
    ([entry]) => (this.width = Math.floor(entry!.contentRect.width)),
  );
  private container: HTMLElement | undefined;
  private chart: TimeSeriesChart | null = null;

  /** The recorded times and values, or null until there are enough for a line. */
  private get samples(): Required<ProblemTrend> | null {
    const { times = [], values = [] } = this.trend.value ?? {};
    return times.length > 1 ? { times, values } : null;
  }

  protected override render(): TemplateResult {
    const { samples } = this;
    const missingReason = this.view.playback ? "The trend is not available during time travel." : "No trend yet.";
    return html`<figure class="charts trend-chart">
      ${renderColorProbes()} ${samples ? this.renderChart(samples) : html`<figcaption>${missingReason}</figcaption>`}
    </figure>`;
  }

  protected override updated(): void {
    const { container, samples, width } = this;
    const colors = this.colors.value;
    const chartClass = this.chartModule.value?.TimeSeriesChart;
    if (!container || !samples || !chartClass || !colors || width === 0) return;
    const ignoreCursorMove = (): void => {};
    this.chart ??= new chartClass(container, ignoreCursorMove);
    this.chart.update({ ...this.toChartData(samples), colors, width });
  }

  /** Converts the samples and the limit to the unit of the axis, in the form that `TimeSeriesChart` expects. */
  private toChartData(samples: Required<ProblemTrend>) {
    const { divisor } = this.getAxisUnit(samples.values);
    const { limit } = this.measurement;
    const { times } = samples;
    const values = samples.values.map((value) => value / divisor);
    // The chart was made for server metrics, so it draws a line for `mean` inside a band from `min` to `max`. Here
    // there is no server, and a band from zero to the value fills the area below the line.
    const series = { serverId: "", min: values.map(() => 0), mean: values, max: values };
    return {
      data: {
        times: times.map((timeMs) => timeMs / 1000),
        // The step only selects the format of the time labels. A hundredth of the duration is small enough that the
        // labels of a short trend include seconds.
        stepMs: (times.at(-1)! - times[0]!) / 100,
        hasData: times.map(() => true),
      },
      series: [series],
      isFractional: true,
      limit: limit ? limit / divisor : null,
      lineStyles: new Map(),
      selectedServerId: null,
    };
  }

  private renderChart({ times, values }: Required<ProblemTrend>): TemplateResult {
    const duration = formatDuration(times.at(-1)! - times[0]!);
    const [first, last] = [values[0]!, values.at(-1)!].map((value) =>
      formatMeasuredValue(value, this.measurement.unit),
    );
    const caption = `Trend over the last ${duration} ${this.getAxisUnit(values).label}`;
    const description = `Trend: from ${first} to ${last} in ${duration}.`;
    return html`<figcaption>${caption}</figcaption>
      <div class="trend-canvas" role="img" aria-label=${description} ${ref(this.setContainer)}></div>`;
  }

  /** Returns the largest unit in which the top of the chart is at least 1. */
  private getAxisUnit(values: readonly number[]): { label: string; divisor: number } {
    const { unit, limit = 0 } = this.measurement;
    const max = Math.max(1, limit, ...values);
    const [label, divisor] = Object.entries(AXIS_UNITS[unit]).findLast(([, size]) => size <= max)!;
    return { label, divisor };
  }

  /** Sets the element that holds the plot. Lit calls this without an element when the chart is removed. */
  private readonly setContainer = (container?: Element): void => {
    this.chart?.destroy();
    this.chart = null;
    this.resizeObserver.disconnect();
    this.container = container as HTMLElement | undefined;
    if (container) this.resizeObserver.observe(container);
  };
}
