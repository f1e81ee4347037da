import { svg, type SVGTemplateResult } from "lit";

/** The position and size of the number, relative to the radius of the disc. */
const BASELINE_RATIO = 0.43;
const FONT_SIZE_RATIO = 1.36;

/**
 * Renders a numbered disc in the diagram or the timeline. The summary above the diagram describes recent events in
 * numbered steps, and the disc shows where a step happened.
 */
export function renderStepMarker(step: number, x: number, y: number, radius: number, label = ""): SVGTemplateResult {
  const name = label ? `step ${step}: ${label}` : `step ${step}`;
  // Without a label, a tooltip would only repeat the number, and cover the details that the timeline shows on hover.
  return svg`<g class="step-marker" role="img" aria-label=${name} data-tooltip=${label && name}
    transform="translate(${x} ${y})">
    <circle r=${radius}></circle>
    <text y=${radius * BASELINE_RATIO} font-size=${radius * FONT_SIZE_RATIO}>${step}</text>
  </g>`;
}
