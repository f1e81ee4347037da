import { html, nothing, type TemplateResult } from "lit";
import { repeat } from "lit/directives/repeat.js";
import { escapeInvisible } from "../../format/names";
import type { Finding } from "../../live/protocol";
import { styles } from "../../ui/styles_directive";
import { getShareOfLimit } from "./findings";
import { renderSeverity } from "./labels";
import { formatShare, formatTimeLeft } from "./measurements";
import { renderSubject } from "./subject";
import "./findings_table.css";

const COLUMNS = ["Severity", "Check", "Subject", "Share of limit", "Time left (estimate)"];

interface FindingsTableOptions {
  findings: readonly Finding[];
  nowMs: number;
  /** The ID of the selected finding, or "" if there is none. */
  selectedId: string;
  /** The details to show below the selected row. Null if they are shown next to the table instead. */
  inlineDetails: TemplateResult | null;
  onSelect: (id: string) => void;
}

/** Renders one row for each finding, which is a problem that a health check found. On phones, each row is a card. */
export function renderFindingsTable(options: FindingsTableOptions): TemplateResult {
  return html`<table class="findings-table" aria-label="Findings">
    <thead>
      <tr>
        ${COLUMNS.map((label) => html`<th scope="col">${label}</th>`)}
      </tr>
    </thead>
    <tbody>
      ${repeat(
        options.findings,
        ({ id }) => id,
        (finding) => renderRow(finding, options),
      )}
    </tbody>
  </table>`;
}

function renderRow(finding: Finding, options: FindingsTableOptions): TemplateResult {
  const { id, severity, title, silence } = finding;
  const { nowMs, selectedId, inlineDetails, onSelect } = options;
  const isSelected = id === selectedId;
  const timeLeft = formatTimeLeft(finding, nowMs);
  const detailsRow = html`<tr class="finding-details-row">
    <td colspan=${COLUMNS.length}>${inlineDetails}</td>
  </tr>`;
  // The button makes the row operable by keyboard. Its clicks bubble up to the row.
  return html`<tr class="finding-row" data-selected=${isSelected} @click=${() => onSelect(id)}>
      <td class="finding-severity">${renderSeverity(severity)}</td>
      <th scope="row">
        <button type="button" aria-expanded=${isSelected}>${escapeInvisible(title)}</button>
        ${silence ? html`<small>silenced</small>` : nothing}
      </th>
      <td class="finding-subject">${renderSubject(finding)}</td>
      <td class="finding-share">${renderShare(finding)}</td>
      <td class="finding-time-left" data-name=${timeLeft ? "Time left" : nothing}>${timeLeft}</td>
    </tr>
    ${isSelected && inlineDetails ? detailsRow : nothing}`;
}

/** Renders the measured value as a share of its limit, with a bar. Renders nothing if there is no limit. */
function renderShare(finding: Finding): unknown {
  const share = getShareOfLimit(finding);
  if (share === null) return nothing;
  const width = formatShare(Math.min(1, share));
  return html`<span class="finding-bar" data-severity=${finding.severity}><i style=${styles({ width })}></i></span>
    ${formatShare(share)}`;
}
