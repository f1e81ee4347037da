import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import type { ChartData, ChartMetric } from "./chart_data";
import { getValueFormatter } from "./metric_format";
import { summarizeSeries } from "./series_summary";
import { METRIC_LABELS } from "./metric_labels";

const COLUMNS = ["Metric", "Server", "Last", "Min", "Mean", "Max"];

/** Renders a table that summarizes each series, as an accessible alternative to the charts. */
export function renderMetricTable(data: ChartData, rangeDescription: string): TemplateResult {
  return html`<details class="charts-table">
    <summary>Show as table</summary>
    <table>
      <caption class="visually-hidden">
        Metrics for ${rangeDescription}
      </caption>
      <thead>
        <tr>
          ${COLUMNS.map((label) => html`<th scope="col">${label}</th>`)}
        </tr>
      </thead>
      ${data.metrics.map(renderRowGroup)}
    </table>
  </details>`;
}

/** Renders one row for each series of a metric. A series without a server ID describes the whole ensemble. */
function renderRowGroup(metric: ChartMetric): TemplateResult {
  const { title, unit } = METRIC_LABELS[metric.kind];
  const groupHeader = html`<th scope="rowgroup" rowspan=${metric.series.length}>${title} <small>${unit}</small></th>`;
  const rows = metric.series.map((series, index) => {
    const summary = summarizeSeries(series);
    const values = [summary?.current, summary?.min, summary?.mean, summary?.max];
    return html`<tr>
      ${index === 0 ? groupHeader : nothing}
      <th scope="row">${escapeInvisible(series.serverId) || "all"}</th>
      ${values.map((value) => html`<td>${getValueFormatter(metric.kind)(value)}</td>`)}
    </tr>`;
  });
  return html`<tbody>
    ${rows}
  </tbody>`;
}
