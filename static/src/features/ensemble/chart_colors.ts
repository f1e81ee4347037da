// A canvas cannot use CSS custom properties. The charts therefore render a hidden "probe" element for each color, and
// read its computed style.
import { html, type TemplateResult } from "lit";
import { HUE_COUNT } from "./line_styles";
import "./chart_colors.css";

/** The indexes of the hues that distinguish the lines of a chart. */
const HUES = Array.from({ length: HUE_COUNT }, (_, hue) => hue);

/** chart_colors.css assigns a color to each of these. */
const COLOR_NAMES = [
  "line",
  "band",
  "grid",
  "text",
  "strong-text",
  "background",
  ...HUES.flatMap((hue) => [`line-${hue}`, `band-${hue}`] as const),
] as const;

export type ChartColors = Record<(typeof COLOR_NAMES)[number], string>;

export function renderColorProbes(): TemplateResult[] {
  return COLOR_NAMES.map((name) => html`<i class="chart-color" data-color=${name} hidden></i>`);
}

/** Returns the current colors of the probes in `container`. */
export function readChartColors(container: Element): ChartColors {
  const probes = [...container.querySelectorAll<HTMLElement>(".chart-color")];
  return Object.fromEntries(probes.map((probe) => [probe.dataset["color"], getComputedStyle(probe).color]));
}
