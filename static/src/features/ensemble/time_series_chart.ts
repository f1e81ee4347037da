// Draws a time series chart on a canvas. This module is loaded on demand, to keep uPlot out of the main bundle.
//
// Time is divided into buckets of equal length. A gap is a run of buckets without data. The `_PX` constants are in CSS
// pixels, and are multiplied by `scale`, the device pixel ratio, for drawing on the canvas.
import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { timeZone } from "../../format/time_zone";
import { formatTimeOfDay } from "../../format/times";
import type { ChartColors } from "./chart_colors";
import {
  type ChartData,
  findGaps,
  formatAxisValue,
  getAxisMax,
  RECENT_BUCKET_COUNT,
  type TimeSeries,
} from "./chart_data";
import { formatLineLabel, groupLineEnds, spreadLabels } from "./line_labels";
import { HUE_COUNT, type LineStyle } from "./line_styles";

const PLOT_HEIGHT_PX = 82;
const TOP_PADDING_PX = 8;
const FONT_SIZE_PX = 13;
/** uPlot hides the cursor at a negative position. */
const HIDDEN_CURSOR = { left: -10, top: -10 };

// The axes.
const TIME_AXIS_HEIGHT_PX = 26;
const TIME_LABEL_GAP_PX = 6;
const MIN_TIME_TICK_SPACING_PX = 70;
const VALUE_AXIS_WIDTH_PX = 52;
const VALUE_LABEL_GAP_PX = 8;
const MIN_VALUE_TICK_SPACING_PX = 26;
/** With buckets of at least this length, the time axis omits the seconds. */
const MIN_BUCKET_MS_WITHOUT_SECONDS = 5_000;
/** The tick intervals 1, 2, 5, 10, 20, 50 and so on, for counts, which must not have fractional ticks. */
const INTEGER_STEPS = [...Array(12).keys()].flatMap((power) => [1, 2, 5].map((factor) => factor * 10 ** power));

// The lines.
const THIN_LINE_WIDTH_PX = 1.3;
const LINE_WIDTH_PX = 1.8;
const SELECTED_LINE_WIDTH_PX = 3;
/** uPlot's series 0 is the time. Each line then takes three series: its minimum, its mean and its maximum. */
const UPLOT_SERIES_PER_LINE = 3;

// The gaps, which are hatched and have a caption such as "no data".
const HATCH_SPACING_PX = 7;
/** A caption is drawn only if the gap is at least this much wider than the text. */
const CAPTION_MARGINS_PX = 16;
const CAPTION_PADDING_PX = 5;
const CAPTION_HEIGHT_PX = 20;

// A line label is the server ID at the right end of a line. Lines that end within the merge distance share a label.
// The `_X_PX` constants are distances from the right edge of the plot.
const LABEL_WIDTH_PX = 44;
const LABEL_SPACING_PX = 14;
const LABEL_MERGE_DISTANCE_PX = 5;
const LIMIT_LABEL_X_PX = 8;
const CONNECTOR_START_X_PX = 2;
const CONNECTOR_END_X_PX = 8;
const LINE_LABEL_X_PX = 11;
const MAX_LINE_LABEL_WIDTH_PX = LABEL_WIDTH_PX - LINE_LABEL_X_PX - 1;

interface TimeSeriesChartState {
  /** The buckets: their `times` in seconds, their length (`stepMs`), and whether each one `hasData`. */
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

  private buildAxes(): uPlot.Axis[] {
    const { isFractional } = this.state;
    const axisStyle: uPlot.Axis = {
      font: getFont(1),
      stroke: () => this.state.colors.text,
      grid: { stroke: () => this.state.colors.grid, width: 1 },
      ticks: { show: false },
    };
    const timeAxis: uPlot.Axis = {
      ...axisStyle,
      size: TIME_AXIS_HEIGHT_PX,
      gap: TIME_LABEL_GAP_PX,
      space: MIN_TIME_TICK_SPACING_PX,
      values: (_, ticks) => ticks.map((seconds) => formatTimeTick(seconds, this.state.data.stepMs)),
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
      axes: this.buildAxes(),
      series: [timestamps, ...series.flatMap(({ serverId }) => this.buildSeries(serverId))],
      bands: series.map(({ serverId }, lineIndex) => this.buildBand(serverId, lineIndex)),
      hooks: {
        drawClear: [(plot) => this.hatchGaps(plot)],
        draw: [
          (plot) => this.drawGapCaptions(plot),
          (plot) => this.drawLineLabels(plot),
          (plot) => this.drawLimit(plot),
        ],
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

  /** Returns the position of a bucket in canvas pixels. An index past the last bucket gives the plot's right edge. */
  private getBucketX(plot: uPlot, index: number): number {
    const time = this.state.data.times[index];
    return time === undefined ? plot.bbox.left + plot.bbox.width : plot.valToPos(time, "x", true);
  }

  /** Returns the horizontal extent of each gap, except for a gap at the start and a short one at the end. */
  private getGapBounds(plot: uPlot): { left: number; right: number }[] {
    const { hasData } = this.state.data;
    return findGaps(hasData)
      .filter(({ start, end }) => {
        const isBeforeFirstValue = start === 0;
        const mayStillArrive = end >= hasData.length && end - start < RECENT_BUCKET_COUNT;
        return !isBeforeFirstValue && !mayStillArrive;
      })
      .map(({ start, end }) => ({ left: this.getBucketX(plot, start), right: this.getBucketX(plot, end) }));
  }

  private hatchGaps(plot: uPlot): void {
    const { ctx, bbox } = plot;
    for (const { left, right } of this.getGapBounds(plot)) {
      ctx.save();
      ctx.beginPath();
      ctx.rect(left, bbox.top, Math.max(right - left, devicePixelRatio), bbox.height);
      ctx.clip();
      ctx.strokeStyle = this.state.colors.grid;
      ctx.lineWidth = devicePixelRatio;
      // The strokes rise at 45°, so each is as wide as the plot is high. Those that start left of the gap are clipped.
      for (let x = left - bbox.height; x < right; x += HATCH_SPACING_PX * devicePixelRatio) {
        ctx.beginPath();
        ctx.moveTo(x, bbox.top + bbox.height);
        ctx.lineTo(x + bbox.height, bbox.top);
        ctx.stroke();
      }
      ctx.restore();
    }
  }

  private drawGapCaptions(plot: uPlot): void {
    const firstDataX = this.getBucketX(plot, Math.max(0, this.state.data.hasData.indexOf(true)));
    plot.ctx.save();
    for (const { left, right } of this.getGapBounds(plot)) this.drawCaption(plot, "no data", left, right);
    this.drawCaption(plot, "not collected yet", plot.bbox.left, firstDataX);
    plot.ctx.restore();
  }

  /** Centers the text between `left` and `right` on an opaque background, if it fits. */
  private drawCaption({ ctx, bbox }: uPlot, text: string, left: number, right: number): void {
    const scale = devicePixelRatio;
    ctx.font = getFont(scale);
    const { width } = ctx.measureText(text);
    if (width + CAPTION_MARGINS_PX * scale > right - left) return;
    const x = (left + right) / 2;
    const y = bbox.top + bbox.height / 2;
    ctx.fillStyle = this.state.colors.background;
    const padding = CAPTION_PADDING_PX * scale;
    const height = CAPTION_HEIGHT_PX * scale;
    ctx.fillRect(x - width / 2 - padding, y - height / 2, width + 2 * padding, height);
    ctx.fillStyle = this.state.colors.text;
    ctx.textAlign = "center";
    ctx.textBaseline = "middle";
    ctx.fillText(text, x, y);
  }

  private drawLimit(plot: uPlot): void {
    const { limit, colors } = this.state;
    if (limit === null) return;
    const { ctx, bbox } = plot;
    const scale = devicePixelRatio;
    const y = plot.valToPos(limit, "y", true);
    const right = bbox.left + bbox.width;
    ctx.save();
    ctx.strokeStyle = colors["strong-text"];
    ctx.lineWidth = scale;
    ctx.setLineDash([4 * scale, 3 * scale]);
    ctx.beginPath();
    ctx.moveTo(bbox.left, y);
    ctx.lineTo(right, y);
    ctx.stroke();
    ctx.font = getFont(scale);
    ctx.fillStyle = colors.text;
    ctx.textAlign = "left";
    ctx.textBaseline = "middle";
    ctx.fillText("limit", right + LIMIT_LABEL_X_PX * scale, y);
    ctx.restore();
  }

  /** Draws the server IDs to the right of the plot, each with a short connector to the end of its line. */
  private drawLineLabels(plot: uPlot): void {
    const { ctx, bbox } = plot;
    const { series, colors, selectedServerId } = this.state;
    const scale = devicePixelRatio;
    // A line without a `serverId` describes the whole ensemble, and gets no label.
    const ends = series.flatMap(({ serverId, mean }) => {
      const lastValue = mean.findLast((value) => value !== null);
      return serverId && lastValue !== undefined ? [{ serverId, y: plot.valToPos(lastValue, "y", true) }] : [];
    });
    const labels = groupLineEnds(ends, LABEL_MERGE_DISTANCE_PX * scale);
    spreadLabels(labels, LABEL_SPACING_PX * scale, bbox.top, bbox.top + bbox.height);
    const right = bbox.left + bbox.width;
    ctx.save();
    ctx.textAlign = "left";
    ctx.textBaseline = "middle";
    ctx.strokeStyle = colors.text;
    ctx.lineWidth = scale;
    for (const { serverIds, lineY, labelY } of labels) {
      ctx.beginPath();
      ctx.moveTo(right + CONNECTOR_START_X_PX * scale, lineY);
      ctx.lineTo(right + CONNECTOR_END_X_PX * scale, labelY);
      ctx.stroke();
      const isSelected = serverIds.some((serverId) => serverId === selectedServerId);
      const sharedColor = isSelected ? colors["strong-text"] : colors.text;
      ctx.font = getFont(scale, isSelected ? 600 : 400);
      ctx.fillStyle = serverIds.length === 1 ? this.getColor("line", serverIds[0]!) : sharedColor;
      ctx.fillText(
        formatLineLabel(serverIds),
        right + LINE_LABEL_X_PX * scale,
        labelY,
        MAX_LINE_LABEL_WIDTH_PX * scale,
      );
    }
    ctx.restore();
  }
}

function getFont(scale: number, weight = 400): string {
  return `${weight} ${FONT_SIZE_PX * scale}px "Source Sans 3", system-ui, sans-serif`;
}

/** Returns the indexes of the values that have no value directly before or after them. */
function findIsolated(values: ArrayLike<number | null | undefined>): number[] {
  const hasValue = Array.from(values, (value) => typeof value === "number");
  return [...hasValue.keys()].filter((index) => hasValue[index] && !hasValue[index - 1] && !hasValue[index + 1]);
}

function formatTimeTick(seconds: number, stepMs: number): string {
  const showsSeconds = stepMs < MIN_BUCKET_MS_WITHOUT_SECONDS && seconds % 60 !== 0;
  const format = showsSeconds ? "hh:mm:ss" : "hh:mm";
  return formatTimeOfDay(seconds * 1000).slice(0, format.length);
}
