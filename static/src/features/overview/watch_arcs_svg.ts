// Draws each watch as an arrow from the watching client to the owner of the watched znode.
import { nothing, svg, type SVGTemplateResult } from "lit";
import { repeat } from "lit/directives/repeat.js";
import type { WatchArc } from "./watch_arcs";

/** The arc of a watch that has fired fades to this opacity, and then disappears. */
const MIN_FIRED_OPACITY = 0.15;

/** Renders the labels last, so that no arc crosses one. */
export function renderWatchArcs(arcs: readonly WatchArc[]): SVGTemplateResult {
  return svg`${repeat(arcs, getArcId, renderArc)}${repeat(arcs, getArcId, renderLabel)}`;
}

function getArcId(arc: WatchArc): string {
  return arc.id;
}

function renderArc({ kind, path, head, emphasis, fadeRemaining, description }: WatchArc): SVGTemplateResult {
  if (kind === "fired") {
    const opacity = (MIN_FIRED_OPACITY + (1 - MIN_FIRED_OPACITY) * fadeRemaining).toFixed(2);
    return svg`<path class="arc fired" role="img" aria-label=${description} data-tooltip=${description}
      d=${path} opacity=${opacity}></path>`;
  }
  return svg`<g class="watch ${emphasis}" role="img" aria-label=${description} data-tooltip=${description}>
    <path class="arc" d=${path}></path>
    <path class="arc-head" d=${head}></path>
  </g>`;
}

function renderLabel({ kind, emphasis, label }: WatchArc): SVGTemplateResult | typeof nothing {
  if (kind === "fired" || !label) return nothing;
  return svg`<g class="watch ${emphasis}"><text class="watch-label" x=${label.x} y=${label.y}>${label.text}</text></g>`;
}
