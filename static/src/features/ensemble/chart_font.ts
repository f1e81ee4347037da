const FONT_SIZE_PX = 13;

/** Returns the canvas font for text in a chart. `scale` is the number of canvas pixels per CSS pixel. */
export function getChartFont(scale: number, { isBold = false } = {}): string {
  return `${isBold ? 600 : 400} ${FONT_SIZE_PX * scale}px "Source Sans 3", system-ui, sans-serif`;
}
