import type { ChartData } from "./chart_data";
import { compareServerIds } from "./server_id";

export interface LineStyle {
  /** The index of a color in chart_colors.css. */
  hue: number;
  /** The dash pattern in pixels. It is empty for a solid line. */
  dash: readonly number[];
}

export const HUE_COUNT = 5;
const DASH_PATTERNS = [[], [7, 3], [2, 3], [9, 3, 2, 3], [14, 4]] as const;

/**
 * Assigns each server a style that is the same in all charts.
 *
 * The first five servers differ in both color and dash pattern, so the charts are readable without color. Further
 * servers reuse the colors with other patterns, which gives 25 distinct styles.
 */
export function getLineStyles({ metrics }: ChartData): Map<string, LineStyle> {
  // A series that describes the whole ensemble has an empty server ID, and gets no style.
  const serverIds = new Set(metrics.flatMap(({ series }) => series.map(({ serverId }) => serverId)).filter(Boolean));
  return new Map([...serverIds].sort(compareServerIds).map((serverId, index) => [serverId, getLineStyle(index)]));
}

function getLineStyle(index: number): LineStyle {
  // Each time the colors repeat, the dash patterns shift by one.
  const cycle = Math.floor(index / HUE_COUNT);
  return { hue: index % HUE_COUNT, dash: DASH_PATTERNS[(index + cycle) % DASH_PATTERNS.length]! };
}
