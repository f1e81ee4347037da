import type uPlot from "uplot";
import type { ChartColors } from "./chart_colors";
import type { TimeSeries } from "./chart_data";
import { getChartFont } from "./chart_font";
import { formatLineLabel, groupLineEnds, spreadLabels } from "./line_labels";

// These lengths are in CSS pixels, so they are multiplied by the device pixel ratio for drawing.
export const LABEL_WIDTH_PX = 44;
const LABEL_SPACING_PX = 14;
/** Lines that end closer together than this share a label. */
const LABEL_MERGE_DISTANCE_PX = 5;

// The `_X_PX` constants are distances from the right edge of the plot.
const CONNECTOR_START_X_PX = 2;
const CONNECTOR_END_X_PX = 8;
const TEXT_X_PX = 11;
const MAX_TEXT_WIDTH_PX = LABEL_WIDTH_PX - TEXT_X_PX - 1;

interface LabeledChart {
  series: readonly TimeSeries[];
  colors: ChartColors;
  selectedServerId: string | null;
}

/** Draws the server IDs to the right of the plot, each with a short connector to the end of its line. */
export function drawLineLabels(plot: uPlot, chart: LabeledChart, getLineColor: (serverId: string) => string): void {
  const { ctx, bbox } = plot;
  const { series, colors, selectedServerId } = chart;
  const scale = devicePixelRatio;
  const inCanvasPixels = true;
  // A line without a `serverId` describes the whole ensemble, and gets no label.
  const ends = series.flatMap(({ serverId, mean }) => {
    const lastValue = mean.findLast((value) => value !== null);
    return serverId && lastValue !== undefined ? [{ serverId, y: plot.valToPos(lastValue, "y", inCanvasPixels) }] : [];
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
    ctx.font = getChartFont(scale, { isBold: isSelected });
    ctx.fillStyle = serverIds.length === 1 ? getLineColor(serverIds[0]!) : sharedColor;
    ctx.fillText(formatLineLabel(serverIds), right + TEXT_X_PX * scale, labelY, MAX_TEXT_WIDTH_PX * scale);
  }
  ctx.restore();
}
