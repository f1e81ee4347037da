// A scenario is a scripted experiment in the lab. It can report its measurements as tables.
import { html, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import type { Table } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { getRecentRun } from "./scenario_run";
import "./scenario_table.css";

/** Matches cells without a result, such as "–" or "(cannot be set)". */
const EMPTY_CELL_PATTERN = /^[–(]/;

/** Renders a table of results that a scenario has measured. */
export function renderScenarioTable(table: Table): TemplateResult {
  const title = escapeInvisible(table.title);
  return html`<div class="scenario-table" tabindex="0" role="region" aria-label=${title}>
    <table>
      <caption>
        ${title}
      </caption>
      <thead>
        <tr>
          ${table.columns.map((column) => html`<th scope="col">${escapeInvisible(column)}</th>`)}
        </tr>
      </thead>
      <tbody>
        ${table.rows.map(
          (row) =>
            html`<tr>
              ${row.map(renderCell)}
            </tr>`,
        )}
      </tbody>
    </table>
  </div>`;
}

/**
 * Renders the featured tables of the current scenario, or returns null if there are none. A table is featured if its
 * `shown` flag is set, and then takes the place of the diagram.
 */
export function renderFeaturedTables(view: ViewState): TemplateResult | null {
  const tables = getRecentRun(view)?.tables?.filter((table) => table.shown) ?? [];
  return tables.length ? html`<div class="featured-tables">${tables.map(renderScenarioTable)}</div>` : null;
}

function renderCell(cell: string, columnIndex: number): TemplateResult {
  if (columnIndex === 0) return html`<th scope="row">${escapeInvisible(cell)}</th>`;
  return html`<td class=${EMPTY_CELL_PATTERN.test(cell) ? "none" : ""}>${escapeInvisible(cell)}</td>`;
}
