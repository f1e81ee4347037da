import { html, nothing, svg, type TemplateResult } from "lit";
import { formatDecimal } from "../format/numbers";
import type { ViewState } from "../live/view";

/** The sparkline's scale reaches at least this many changes per second, so that an idle cluster does not look busy. */
const MIN_SCALE_RATE = 4;
/** The plot is inset in the 40 × 14 view box, to leave room for the dot at its end. */
const PLOT = { left: 1, bottom: 11, width: 36, height: 9 };

/** Renders the top bar's number of znode changes per second, with a sparkline of the last minute. */
export function renderChangeRate(view: ViewState): TemplateResult | typeof nothing {
  if (!view.status) return nothing;
  return html`<span
    class="header-stat rate"
    data-tooltip="Znode changes per second, with a sparkline of the last minute"
  >
    <span class="rate-value">
      <b>${formatDecimal(view.status.rate ?? 0)}</b>
      <svg class="rate-sparkline" viewBox="0 0 40 14" aria-hidden="true">${drawSparkline(view.status.rates ?? [])}</svg>
    </span>
    <small>changes/s</small>
  </span>`;
}

function drawSparkline(rates: readonly number[]) {
  const maxRate = Math.max(MIN_SCALE_RATE, ...rates);
  // A line needs two points. Until there are two, draw a flat line at zero.
  const plottedRates = rates.length > 1 ? rates : [0, 0];
  const points = plottedRates.map((rate, index) => ({
    x: PLOT.left + (PLOT.width * index) / (plottedRates.length - 1),
    y: PLOT.bottom - (PLOT.height * rate) / maxRate,
  }));
  const path = points.map(({ x, y }) => `${x.toFixed(1)} ${y.toFixed(1)}`).join("L");
  const lastPoint = points.at(-1)!;
  return svg`<path d=${`M${path}`} fill="none" stroke="currentColor" stroke-width="1.5" stroke-linejoin="round"></path>
    <circle cx=${lastPoint.x} cy=${lastPoint.y} r="2" fill="currentColor"></circle>`;
}
