// Draws a time series chart on a canvas. This module is loaded on demand, to keep uPlot out of the main bundle.
import uPlot from "uplot";
import { timeZone } from "../../format/time_zone";
import { formatDayOfYear, formatTimeOfDay } from "../../format/times";
import {
  drawGapCaptions,
  drawLimitLine,
  drawLineLabels,
  getChartFont,
  hatchGaps,
  LABEL_WIDTH_PX,
} from "./chart_annotations";
import { type ChartColors, HUE_COUNT, type LineStyle } from "./chart_colors";
import { type ChartData, formatMetricValue, type TimeSeries } from "./chart_data";
import "uplot/dist/uPlot.min.css";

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
  /** Whether to omit the labels at the ends of the lines, which have room only for server IDs. */
  hidesLabels?: boolean;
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
      state.series.map(({ lineId }) => lineId),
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
      series: [timestamps, ...series.flatMap(({ lineId }) => this.buildSeries(lineId))],
      bands: series.map(({ lineId }, lineIndex) => this.buildBand(lineId, lineIndex)),
      hooks: {
        // `drawClear` runs before uPlot draws the lines, and `draw` runs afterward.
        drawClear: [(plot) => hatchGaps(plot, this.state.data, this.state.colors)],
        draw: [(plot) => this.drawOverlays(plot)],
        setCursor: [({ cursor: { left = -1, idx = null } }) => this.onCursorMove(left < 0 ? null : idx)],
      },
    };
  }

  private buildSeries(lineId: string): [min: uPlot.Series, mean: uPlot.Series, max: uPlot.Series] {
    const { series, lineStyles, selectedServerId } = this.state;
    const getLineColor = () => this.getColor("line", lineId);
    // With more lines than colors, the chart is crowded, so the lines are thinner.
    const normalWidth = series.length > HUE_COUNT ? THIN_LINE_WIDTH_PX : LINE_WIDTH_PX;
    const bandEdge: uPlot.Series = { stroke: () => this.getColor("band", lineId), width: 1, points: { show: false } };
    const line: uPlot.Series = {
      stroke: getLineColor,
      width: lineId === selectedServerId ? SELECTED_LINE_WIDTH_PX : normalWidth,
      dash: [...(lineStyles.get(lineId)?.dash ?? [])],
      // A value between two gaps has no line, so it needs a point to be visible.
      points: { show: true, size: 4, fill: getLineColor, filter: (plot, index) => findIsolated(plot.data[index]!) },
    };
    return [bandEdge, line, bandEdge];
  }

  /** Fills the area between a line's maximum and its minimum. */
  private buildBand(lineId: string, lineIndex: number): uPlot.Band {
    const minSeriesIndex = 1 + lineIndex * UPLOT_SERIES_PER_LINE;
    const maxSeriesIndex = minSeriesIndex + 2;
    return { series: [maxSeriesIndex, minSeriesIndex], fill: () => this.getColor("band", lineId) };
  }

  /** Returns the color for a server's hue, or the default color if the server has no line style. */
  private getColor(part: "line" | "band", lineId: string): string {
    const style = this.state.lineStyles.get(lineId);
    return this.state.colors[style ? (`${part}-${style.hue}` as const) : part]!;
  }

  private drawOverlays(plot: uPlot): void {
    const { data, limit, colors } = this.state;
    drawGapCaptions(plot, data, colors);
    if (!this.state.hidesLabels) drawLineLabels(plot, this.state, (lineId) => this.getColor("line", lineId));
    if (limit !== null) drawLimitLine(plot, limit, colors);
  }
}

/** Returns the indexes of the values that have no value directly before or after them. */
function findIsolated(values: ArrayLike<number | null | undefined>): number[] {
  const hasValue = Array.from(values, (value) => typeof value === "number");
  return [...hasValue.keys()].filter((index) => hasValue[index] && !hasValue[index - 1] && !hasValue[index + 1]);
}

export const TIME_AXIS_HEIGHT_PX = 26;
const TIME_LABEL_GAP_PX = 6;
const MIN_TIME_TICK_SPACING_PX = 70;
const VALUE_AXIS_WIDTH_PX = 52;
const VALUE_LABEL_GAP_PX = 8;
const MIN_VALUE_TICK_SPACING_PX = 26;
/** If the data points are at least this far apart, the time axis omits the seconds. */
const MIN_STEP_MS_WITHOUT_SECONDS = 5_000;
/** The tick intervals 1, 2, 5, 10, 20, 50 and so on, for counts, which must not have fractional ticks. */
const INTEGER_STEPS = [...Array(12).keys()].flatMap((power) => [1, 2, 5].map((factor) => factor * 10 ** power));
/** The tick intervals of the time axis. uPlot's own skip from 1 to 5 minutes, which leaves a short period one label. */
const TIME_STEPS_SECONDS = [1, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10_800, 21_600, 43_200];
const DAY_SECONDS = 86_400;
const DATE_STEPS_SECONDS = [1, 2, 4, 7, 10, 15].map((days) => days * DAY_SECONDS);

interface AxisState {
  /** `stepMs` is the time between two data points. */
  data: { stepMs: number };
  /** Whether the value axis may have ticks between integers. */
  isFractional: boolean;
  colors: ChartColors;
}

/** Returns uPlot's options for both axes. `getState` is called on every redraw, to pick up new colors and data. */
export function buildAxes(getState: () => AxisState): uPlot.Axis[] {
  const { isFractional } = getState();
  const axisStyle: uPlot.Axis = {
    // uPlot scales this font to canvas pixels itself.
    font: getChartFont(1),
    stroke: () => getState().colors.text,
    grid: { stroke: () => getState().colors.grid, width: 1 },
    ticks: { show: false },
  };
  const timeAxis: uPlot.Axis = {
    ...axisStyle,
    size: TIME_AXIS_HEIGHT_PX,
    gap: TIME_LABEL_GAP_PX,
    incrs: [...TIME_STEPS_SECONDS, ...DATE_STEPS_SECONDS],
    space: MIN_TIME_TICK_SPACING_PX,
    values: (_, ticks, _axis, _space, interval) =>
      ticks.map((seconds) =>
        interval >= DAY_SECONDS ? formatDayOfYear(seconds * 1000) : formatTimeTick(seconds, getState().data.stepMs),
      ),
  };
  const valueAxis: uPlot.Axis = {
    ...axisStyle,
    ...(!isFractional && { incrs: INTEGER_STEPS }),
    size: VALUE_AXIS_WIDTH_PX,
    gap: VALUE_LABEL_GAP_PX,
    space: MIN_VALUE_TICK_SPACING_PX,
    values: (_, ticks) => ticks.map(formatAxisValue),
  };
  return [timeAxis, valueAxis];
}

function formatTimeTick(seconds: number, stepMs: number): string {
  const showsSeconds = stepMs < MIN_STEP_MS_WITHOUT_SECONDS && seconds % 60 !== 0;
  const format = showsSeconds ? "hh:mm:ss" : "hh:mm";
  return formatTimeOfDay(seconds * 1000).slice(0, format.length);
}

const AXIS_HEADROOM_FACTOR = 1.05;
/** An axis ends at one of these multiples of a power of ten. */
const ROUND_FACTORS = [1, 2, 4, 6, 8, 10, 20];

const COMPACT_FORMAT = new Intl.NumberFormat("en-US", { notation: "compact", maximumSignificantDigits: 3 });
const MIN_COMPACT_VALUE = 10_000;

/** Formats a tick so that it fits the axis: "0.5", "2,000", "1.5M". */
export function formatAxisValue(value: number): string {
  // "G" rather than "B" for billions, which would be read as bytes.
  return value < MIN_COMPACT_VALUE ? formatMetricValue(value) : COMPACT_FORMAT.format(value).replace("B", "G");
}

/** Returns a round number at least 5% above `dataMax`, so that the axis does not change with every value. */
export function getAxisMax(dataMax: number | null | undefined): number {
  if (!dataMax || dataMax <= 0) return 1;
  const magnitude = 10 ** Math.floor(Math.log10(dataMax));
  const minAxisMax = dataMax * AXIS_HEADROOM_FACTOR;
  const factor = ROUND_FACTORS.find((candidate) => candidate * magnitude >= minAxisMax) ?? ROUND_FACTORS.at(-1)!;
  return factor * magnitude;
}
