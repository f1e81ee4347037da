import { html, nothing, type TemplateResult } from "lit";
import { classMap } from "lit/directives/class-map.js";
import { repeat } from "lit/directives/repeat.js";
import type { SessionOrder, SessionsQuery } from "../../live/topics";
import type { ViewState } from "../../live/view";
import type { CellContext } from "./cells";
import { getSessionColumns, type SessionColumn } from "./columns";
import type { SessionRow } from "./session_rows";

const NEW_SESSION_HIGHLIGHT_MS = 6_000;

interface SessionsTableOptions {
  view: ViewState;
  rows: readonly SessionRow[];
  query: SessionsQuery;
  hasLeader: boolean;
  /** The ID of the session whose row is expanded, or "" if there is none. */
  expandedId: string;
  /** Renders the content below the expanded row. */
  renderDetails: (row: SessionRow) => unknown;
  onToggle: (sessionId: string) => void;
  onSort: (order: SessionOrder) => void;
}

/** Renders one page of sessions. On phones, CSS turns each row into a card. */
export function renderSessionsTable(options: SessionsTableOptions): TemplateResult {
  const { rows, view } = options;
  // A column that defines `hasValue` is optional. It appears only if some row has a value for it.
  const columns = getSessionColumns(view.status).filter(
    ({ hasValue }) => !hasValue || rows.some(({ session }) => hasValue(session)),
  );
  return html`<table class="sessions-table">
    <caption class="visually-hidden">
      Sessions
    </caption>
    <thead>
      <tr>
        ${columns.map((column) => renderHeader(column, options))}
      </tr>
    </thead>
    <tbody>
      ${repeat(
        rows,
        (row) => row.session.id,
        (row) => renderRow(row, columns, options),
      )}
    </tbody>
  </table>`;
}

function renderHeader(column: SessionColumn, { query, onSort }: SessionsTableOptions): TemplateResult {
  const { label, sort, isNumeric = false } = column;
  const classes = classMap(getLayoutClasses(column));
  if (!sort) return html`<th scope="col" class=${classes}>${label}</th>`;
  const isSorted = query.order === sort.order;
  // Numbers are sorted in descending order by default, and text in ascending order.
  const isAscending = isNumeric ? query.reverse : !query.reverse;
  const direction = isAscending ? "ascending" : "descending";
  const arrow = html`<svg class="icon" aria-hidden="true"><use href="#i-down"></use></svg>`;
  return html`<th scope="col" class=${classes} aria-sort=${isSorted ? direction : "none"}>
    <button type="button" @click=${() => onSort(sort.order)}>${label}${isSorted ? arrow : nothing}</button>
  </th>`;
}

function renderRow(row: SessionRow, columns: readonly SessionColumn[], options: SessionsTableOptions): TemplateResult {
  // A session's row remains for a few seconds after the session has ended. `ended` is null while it is open.
  const { session, ended } = row;
  const { view, hasLeader } = options;
  const isExpanded = !ended && options.expandedId === session.id;
  const isNew = !ended && session.since !== undefined && view.now - session.since < NEW_SESSION_HIGHLIGHT_MS;
  const cell = { ...row, view, hasLeader, isNew, isExpanded, onToggle: () => options.onToggle(session.id) };
  const details = isExpanded
    ? html`<tr class="sessions-detail">
        <td colspan=${columns.length}>${options.renderDetails(row)}</td>
      </tr>`
    : nothing;
  return html`<tr
      class="sessions-row"
      data-ended=${ended !== null}
      data-new=${isNew}
      data-open=${isExpanded}
      data-disconnected=${session.connected === false}
    >
      ${columns.map((column, index) => renderCell(column, cell, index === 0))}
    </tr>
    ${details}`;
}

function renderCell(column: SessionColumn, cell: CellContext, isRowHeader: boolean): TemplateResult {
  const { label, className, hidesLabelInCard } = column;
  const classes = classMap({ ...getLayoutClasses(column), ...(className ? { [className]: true } : {}) });
  if (isRowHeader) return html`<th scope="row" class=${classes}>${column.render(cell)}</th>`;
  // Cards have no header row, so CSS prefixes each value with `data-name`.
  return html`<td class=${classes} data-name=${hidesLabelInCard ? nothing : label}>${column.render(cell)}</td>`;
}

function getLayoutClasses({ isNumeric = false, isSecondary = false }: SessionColumn): Record<string, boolean> {
  return { "sessions-number": isNumeric, "sessions-secondary": isSecondary };
}
