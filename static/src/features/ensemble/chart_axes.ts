import type uPlot from "uplot";
import { formatTimeOfDay } from "../../format/times";
import type { ChartColors } from "./chart_colors";
import { getChartFont } from "./chart_font";
import { formatAxisValue } from "./value_axis";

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
const TIME_STEPS_SECONDS = [1, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10_800, 21_600, 43_200, 86_400];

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
    incrs: TIME_STEPS_SECONDS,
    space: MIN_TIME_TICK_SPACING_PX,
    values: (_, ticks) => ticks.map((seconds) => formatTimeTick(seconds, getState().data.stepMs)),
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
