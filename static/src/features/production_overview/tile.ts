import { html, type TemplateResult } from "lit";
import type { AppComponent } from "../../ui/app_component";
import { type LinkTarget, renderLink } from "../../ui/links";
import "./tile.css";

export const NO_VALUE = "–";

/** A card on the overview that shows one key figure, such as the quorum, and links to its details. */
export interface Tile {
  label: string;
  value: string;
  unit?: string;
  /** Context for the value, or why there is no value. It is "" if the value needs no note. */
  note: string;
  target: LinkTarget;
  /** A template for the small chart below the value, such as a sparkline, or null. */
  chart: unknown;
  /** The formatted length of time that the chart covers. */
  chartDuration?: string;
  /** Selects the tile's color. "stale" means that the value is unknown or may be out of date. */
  tone?: "stale" | "warning" | "critical" | undefined;
}

export function renderTile(host: AppComponent, tile: Tile): TemplateResult {
  const content = html`<span class="tile-label"
      >${tile.label} <small aria-hidden="true">${tile.chartDuration}</small></span
    >
    <span class="tile-value"
      ><b>${tile.value}</b> <small>${tile.unit}</small> <small class="tile-note">${tile.note}</small></span
    >
    <span class="tile-chart">${tile.chart}</span>`;
  return html`<li data-tone=${tile.tone ?? ""} data-empty=${tile.value === NO_VALUE}>
    ${renderLink(host, tile.target, content, "tile")}
  </li>`;
}
