// The parts that all symbols of a node (a client process) share. A symbol is a disc inside a ring.
// `radius` is the ring's radius in SVG units. The fractions of it were chosen by eye.
import { svg, type SVGTemplateResult } from "lit";

/** The radius of the disc relative to the ring. */
export const DISC_RATIO = 0.74;
/** Moving the baseline down by this fraction of the font size centers digits vertically. */
export const BASELINE_RATIO = 0.34;

const MIN_LARGE_SYMBOL_RADIUS = 30;

/** Returns the stroke widths and the font size. Small symbols have thinner strokes and relatively larger labels. */
export function getSymbolStyle(radius: number) {
  return radius < MIN_LARGE_SYMBOL_RADIUS
    ? { ringStroke: 3, discStroke: 1.75, leaderStroke: 1.5, dashes: "4 3", fontSize: radius * 0.82 }
    : { ringStroke: 4.5, discStroke: 2.25, leaderStroke: 2.25, dashes: "6 4", fontSize: radius * 0.71 };
}

/** Renders the disc of a process that does not respond. A plain circle in its center keeps the label legible. */
export function renderHatchedDisc(radius: number, centerClass: string): SVGTemplateResult {
  const { discStroke, dashes } = getSymbolStyle(radius);
  return svg`
    <circle class="hatched" fill="url(#diagram-hatch)" r=${radius * DISC_RATIO}
      stroke-width=${discStroke} stroke-dasharray=${dashes}></circle>
    <circle class=${centerClass} r=${radius * 0.44}></circle>`;
}
