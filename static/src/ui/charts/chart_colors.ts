// A canvas cannot use CSS custom properties. The charts therefore render a hidden "probe" element for each color, and
// read its computed style.
import { html, type ReactiveController, type TemplateResult } from "lit";
import { compareServerIds } from "../../format/servers";
import type { Component } from "../component";
import { type ChartData, type ChartMetric, isRanking } from "./chart_data";
import "./chart_colors.css";

export interface LineStyle {
  /** The index of a color in chart_colors.css. */
  hue: number;
  /** The dash pattern in pixels. It is empty for a solid line. */
  dash: readonly number[];
}

export const HUE_COUNT = 5;
const DASH_PATTERNS = [[], [7, 3], [2, 3], [9, 3, 2, 3], [14, 4]] as const;

/**
 * Assigns each server a style that is the same in all charts. The lines of a ranking are styled by their rank.
 *
 * The first five servers differ in both color and dash pattern, so the charts are readable without color. Further
 * servers reuse the colors with other patterns, which gives 25 distinct styles.
 */
export function getLineStyles(data: ChartData, metric?: ChartMetric): Map<string, LineStyle> {
  if (metric && isRanking(metric.kind)) return new Map(metric.series.map(({ lineId }, i) => [lineId, getLineStyle(i)]));
  const metrics = data.metrics.filter(({ kind }) => !isRanking(kind));
  // A series that describes the whole ensemble has an empty server ID, and gets no style.
  const lineIds = new Set(metrics.flatMap(({ series }) => series.map(({ lineId }) => lineId)).filter(Boolean));
  return new Map([...lineIds].sort(compareServerIds).map((lineId, index) => [lineId, getLineStyle(index)]));
}

function getLineStyle(index: number): LineStyle {
  // Each time the colors repeat, the dash patterns shift by one.
  const cycle = Math.floor(index / HUE_COUNT);
  return { hue: index % HUE_COUNT, dash: DASH_PATTERNS[(index + cycle) % DASH_PATTERNS.length]! };
}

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
function readChartColors(container: Element): ChartColors {
  const probes = [...container.querySelectorAll<HTMLElement>(".chart-color")];
  return Object.fromEntries(probes.map((probe) => [probe.dataset["color"], getComputedStyle(probe).color]));
}

/**
 * Provides the theme's chart colors, and updates them when the theme changes. The colors are read from the hidden
 * elements of `renderColorProbes()`, which the host must include in its template.
 */
export class ChartColorsController implements ReactiveController {
  /** Null until the host has rendered. */
  value: ChartColors | null = null;
  private readonly themeObserver = new MutationObserver(() => this.read());

  constructor(private readonly host: Component) {
    host.addController(this);
  }

  hostConnected(): void {
    this.themeObserver.observe(document.documentElement, { attributeFilter: ["data-theme"] });
    void this.host.updateComplete.then(() => this.read());
  }

  hostDisconnected(): void {
    this.themeObserver.disconnect();
  }

  private read(): void {
    this.value = readChartColors(this.host);
    this.host.requestUpdate();
  }
}
