// Draws a time series chart on a canvas. This module is loaded on demand, to keep uPlot out of the main bundle.
import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { timeZone } from "../../format/time_zone";
import { buildAxes, TIME_AXIS_HEIGHT_PX } from "./chart_axes";
import type { ChartColors } from "./chart_colors";
import type { ChartData, TimeSeries } from "./chart_data";
import { drawGapCaptions, hatchGaps } from "./chart_gaps";
import { drawLimitLine } from "./draw_limit_line";
import { drawLineLabels, LABEL_WIDTH_PX } from "./draw_line_labels";
import { HUE_COUNT, type LineStyle } from "./line_styles";
import { getAxisMax } from "./value_axis";

const PLOT_HEIGHT_PX = 82;
const TOP_PADDING_PX = 8;
/** uPlot hides the cursor at a negative position. */
const HIDDEN_CURSOR = { left: -10, top: -10 };

const THIN_LINE_WIDTH_PX = 1.3;
const LINE_WIDTH_PX = 1.8;
const SELECTED_LINE_WIDTH_PX = 3;
/** uPlot's series 0 is the time. Each line then takes three series: its minimum, its mean and its maximum. */
const UPLOT_SERIES_PER_LINE = 3;

interface TimeSeriesChartState {
  /** Time is divided into buckets. These are their `times` in seconds, their length, and whether each `hasData`. */
  data: Omit<ChartData, "metrics">;
  series: readonly TimeSeries[];
  /** Whether the value axis may have ticks between integers. */
  isFractional: boolean;
  /** A value that is marked with a dashed line. */
  limit: number | null;
  lineStyles: ReadonlyMap<string, LineStyle>;
  colors: ChartColors;
  width: number;
  selectedServerId: string | null;
}

/** Draws a metric with uPlot. Each series is a line for the mean and a band from the minimum to the maximum. */
export class TimeSeriesChart {
  private plot: uPlot | null = null;
  private state!: TimeSeriesChartState;
  /**
   * A fingerprint of the options that uPlot cannot change after construction. If it changes, the plot is recreated.
   */
  private optionsKey = "";

  constructor(
    private readonly container: HTMLElement,
    private readonly onCursorMove: (bucketIndex: number | null) => void,
  ) {}

  update(state: TimeSeriesChartState): void {
    const previous = this.state;
    this.state = state;
    const optionsKey = JSON.stringify([
      state.series.map(({ serverId }) => serverId),
      [...state.lineStyles],
      state.selectedServerId,
      timeZone(),
    ]);
    if (!this.plot || optionsKey !== this.optionsKey) {
      this.destroy();
      this.optionsKey = optionsKey;
      this.plot = new uPlot(this.buildOptions(), this.buildData(), this.container);
      return;
    }
    if (state.width !== previous.width) this.plot.setSize({ width: state.width, height: this.plot.height });
    if (state.data !== previous.data) this.plot.setData(this.buildData());
    // For new colors, keep the cached paths (`false`) but recalculate the axes (`true`).
    else if (state.colors !== previous.colors) this.plot.redraw(false, true);
  }

  /** Moves the cursor to a bucket, or hides it. */
  moveCursor(bucketIndex: number | null): void {
    const { plot } = this;
    if (!plot) return;
    if (bucketIndex === null) plot.setCursor(HIDDEN_CURSOR);
    else plot.setCursor({ left: plot.valToPos(this.state.data.times[bucketIndex]!, "x"), top: 1 });
  }

  destroy(): void {
    this.plot?.destroy();
    this.plot = null;
  }

  private buildData(): uPlot.AlignedData {
    const { data, series } = this.state;
    return [data.times, ...series.flatMap(({ min, mean, max }) => [min, mean, max])];
  }

  /** Returns the uPlot options. Colors are given as functions, so that a redraw picks up a new theme. */
  private buildOptions(): uPlot.Options {
    const { series, width } = this.state;
    const timestamps: uPlot.Series = {};
    return {
      width,
      height: PLOT_HEIGHT_PX + TIME_AXIS_HEIGHT_PX,
      padding: [TOP_PADDING_PX, LABEL_WIDTH_PX, 0, 0],
      legend: { show: false },
      ...(timeZone() === "utc" && { tzDate: (seconds: number) => uPlot.tzDate(new Date(seconds * 1000), "Etc/UTC") }),
      cursor: {
        sync: { key: "metric-charts" },
        y: false,
        drag: { x: false, y: false, setScale: false },
        points: { show: false },
      },
      scales: {
        x: { time: true },
        y: { range: (_plot, _min, max) => [0, getAxisMax(Math.max(max, this.state.limit ?? 0))] },
      },
      axes: buildAxes(() => this.state),
      series: [timestamps, ...series.flatMap(({ serverId }) => this.buildSeries(serverId))],
      bands: series.map(({ serverId }, lineIndex) => this.buildBand(serverId, lineIndex)),
      hooks: {
        // `drawClear` runs before uPlot draws the lines, and `draw` runs afterward.
        drawClear: [(plot) => hatchGaps(plot, this.state.data, this.state.colors)],
        draw: [(plot) => this.drawOverlays(plot)],
        setCursor: [({ cursor: { left = -1, idx = null } }) => this.onCursorMove(left < 0 ? null : idx)],
      },
    };
  }

  private buildSeries(serverId: string): [min: uPlot.Series, mean: uPlot.Series, max: uPlot.Series] {
    const { series, lineStyles, selectedServerId } = this.state;
    const getLineColor = () => this.getColor("line", serverId);
    // With more lines than colors, the chart is crowded, so the lines are thinner.
    const normalWidth = series.length > HUE_COUNT ? THIN_LINE_WIDTH_PX : LINE_WIDTH_PX;
    const bandEdge: uPlot.Series = { stroke: () => this.getColor("band", serverId), width: 1, points: { show: false } };
    const line: uPlot.Series = {
      stroke: getLineColor,
      width: serverId === selectedServerId ? SELECTED_LINE_WIDTH_PX : normalWidth,
      dash: [...(lineStyles.get(serverId)?.dash ?? [])],
      // A value between two gaps has no line, so it needs a point to be visible.
      points: { show: true, size: 4, fill: getLineColor, filter: (plot, index) => findIsolated(plot.data[index]!) },
    };
    return [bandEdge, line, bandEdge];
  }

  /** Fills the area between a line's maximum and its minimum. */
  private buildBand(serverId: string, lineIndex: number): uPlot.Band {
    const minSeriesIndex = 1 + lineIndex * UPLOT_SERIES_PER_LINE;
    const maxSeriesIndex = minSeriesIndex + 2;
    return { series: [maxSeriesIndex, minSeriesIndex], fill: () => this.getColor("band", serverId) };
  }

  /** Returns the color for a server's hue, or the default color if the server has no line style. */
  private getColor(part: "line" | "band", serverId: string): string {
    const style = this.state.lineStyles.get(serverId);
    return this.state.colors[style ? (`${part}-${style.hue}` as const) : part]!;
  }

  private drawOverlays(plot: uPlot): void {
    const { data, limit, colors } = this.state;
    drawGapCaptions(plot, data, colors);
    drawLineLabels(plot, this.state, (serverId) => this.getColor("line", serverId));
    if (limit !== null) drawLimitLine(plot, limit, colors);
  }
}

/** Returns the indexes of the values that have no value directly before or after them. */
function findIsolated(values: ArrayLike<number | null | undefined>): number[] {
  const hasValue = Array.from(values, (value) => typeof value === "number");
  return [...hasValue.keys()].filter((index) => hasValue[index] && !hasValue[index - 1] && !hasValue[index + 1]);
}
