import type uPlot from "uplot";
import type { ChartColors } from "./chart_colors";
import { getChartFont } from "./chart_font";

const LABEL_GAP_PX = 8;

/** Draws a dashed horizontal line at the value `limit`, with the label "limit" to the right of the plot. */
export function drawLimitLine(plot: uPlot, limit: number, colors: ChartColors): void {
  const { ctx, bbox } = plot;
  const scale = devicePixelRatio;
  const inCanvasPixels = true;
  const y = plot.valToPos(limit, "y", inCanvasPixels);
  const right = bbox.left + bbox.width;
  ctx.save();
  ctx.strokeStyle = colors["strong-text"];
  ctx.lineWidth = scale;
  ctx.setLineDash([4 * scale, 3 * scale]);
  ctx.beginPath();
  ctx.moveTo(bbox.left, y);
  ctx.lineTo(right, y);
  ctx.stroke();
  ctx.font = getChartFont(scale);
  ctx.fillStyle = colors.text;
  ctx.textAlign = "left";
  ctx.textBaseline = "middle";
  ctx.fillText("limit", right + LABEL_GAP_PX * scale, y);
  ctx.restore();
}
