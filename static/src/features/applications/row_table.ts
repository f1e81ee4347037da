// A sortable table of an application's data, such as Kafka's topics or partitions.
//
// Each row corresponds to a znode. The columns marked as `key` together identify a row, such as topic and partition.
import { html, nothing, type TemplateResult } from "lit";
import { repeat } from "lit/directives/repeat.js";
import type { ApplicationTable, TableColumn, TableRow } from "../../api/endpoints";
import { clusterUrl } from "../../api/urls";
import { escapeInvisible } from "../../format/names";
import { formatBytes, formatCount } from "../../format/numbers";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import { onPlainClick } from "../../ui/links";
import { renderStateIcon } from "./application";
import "./row_table.css";

export const STATUS_COLUMN: TableColumn = { id: "status", title: "Status" };

interface RowTableOptions {
  view: ViewState;
  /** One page of rows. `page.table` is the ID of the displayed table, and `page.tables` lists all tables. */
  page: ApplicationTable;
  /** The ID of the column to sort by. The prefix "-" means descending. */
  sort: string;
  onSort: (sort: string) => void;
  /** Switches to another table, and shows only its rows that match `filter`, such as "topic:orders". */
  onOpenTable: (tableId: string, filter: string) => void;
}

/** Renders one page of a table. When the table is narrow, CSS turns the rows into cards. */
export function renderRowTable(options: RowTableOptions): TemplateResult {
  const { table, tables, columns, rows } = options.page;
  return html`<table class="row-table" aria-label=${tables.find(({ id }) => id === table)?.title ?? table}>
    <thead>
      <tr>
        ${[STATUS_COLUMN, ...columns].map((column) => renderHeader(column, options))}
      </tr>
    </thead>
    <tbody @keydown=${moveFocusBetweenLinks}>
      ${repeat(
        rows,
        (row) => `${row.path} ${formatKeyFilter(row, columns)}`,
        (row, index) => renderRow(row, index, options),
      )}
    </tbody>
  </table>`;
}

function renderHeader(column: TableColumn, { sort, onSort }: RowTableOptions): TemplateResult {
  const { id, title } = column;
  const direction = getSortDirection(column, sort);
  // The largest measurements are the interesting ones, so they come first.
  const [initialSort, reversedSort] = isMeasurement(column) ? [`-${id}`, id] : [id, `-${id}`];
  const sortAfterClick = sort === initialSort ? reversedSort : initialSort;
  return html`<th scope="col" data-numeric=${isMeasurement(column)} aria-sort=${direction ?? nothing}>
    <button @click=${() => onSort(sortAfterClick)}>${title}${direction ? icon("i-down") : nothing}</button>
  </th>`;
}

/** Returns null if the table is sorted by another column. */
function getSortDirection({ id }: TableColumn, sort: string): "ascending" | "descending" | null {
  if (sort === id) return "ascending";
  return sort === `-${id}` ? "descending" : null;
}

/** Renders one row. Only the links in the first row are tab stops, and the arrow keys move to the other rows. */
function renderRow(row: TableRow, rowIndex: number, options: RowTableOptions): TemplateResult {
  const { view, page } = options;
  const tabIndex = rowIndex === 0 ? 0 : -1;
  // The most specific key, such as the partition rather than the topic, names the row and links to its znode.
  const nameColumn = page.columns.findLast((column) => isKeyOfRow(column, row)) ?? page.columns[0];
  const renderCell = (column: TableColumn) => {
    const value = row.cells[column.id];
    const text = formatCell(value, column);
    if (column === nameColumn) {
      return html`<th scope="row" data-label=${column.title}>${renderZnodeLink(view, row.path, text, tabIndex)}</th>`;
    }
    const isNonzeroRowCount = Boolean(value) && countsRowsOfOtherTable(column, page);
    const content = isNonzeroRowCount ? renderCountLink(row, column, text, tabIndex, options) : text;
    return html`<td data-label=${column.title} data-numeric=${isMeasurement(column)} data-empty=${value === undefined}>
      ${content}
    </td>`;
  };
  return html`<tr data-state=${row.state}>
    <td class="row-status"><span>${renderStateIcon(view, row)}${row.status}</span></td>
    ${page.columns.map(renderCell)}
  </tr>`;
}

/**
 * Whether a column counts rows of another table, and therefore has that table's ID. For example, the table of topics
 * has a column "partitions", and there is also a table "partitions".
 */
function countsRowsOfOtherTable(column: TableColumn, page: ApplicationTable): boolean {
  return column.id !== page.table && page.tables.some(({ id }) => id === column.id);
}

function renderZnodeLink(view: ViewState, path: string, text: string, tabIndex: number): TemplateResult {
  return html`<a
    href=${clusterUrl(`/znodes?znode=${encodeURIComponent(path)}`)}
    tabindex=${tabIndex}
    data-tooltip=${escapeInvisible(path)}
    @click=${onPlainClick(() => view.dispatch({ type: "select", selection: { kind: "znode", path } }))}
    >${text}</a
  >`;
}

/** Renders a count as a link to the rows that it counts, such as the partitions of a topic. */
function renderCountLink(
  row: TableRow,
  { id: tableId, title }: TableColumn,
  text: string,
  tabIndex: number,
  { view, page, onOpenTable }: RowTableOptions,
): TemplateResult {
  const filter = formatKeyFilter(row, page.columns);
  return html`<a
    href=${clusterUrl(`/?${new URLSearchParams({ group: view.group, table: tableId, filter }).toString()}`)}
    tabindex=${tabIndex}
    data-tooltip="Show the ${title.toLowerCase()}"
    @click=${onPlainClick(() => onOpenTable(tableId, filter))}
    >${text}</a
  >`;
}

/** Returns the filter that matches a row's keys, such as "topic:orders partition:0". */
function formatKeyFilter(row: TableRow, columns: readonly TableColumn[]): string {
  const keyColumns = columns.filter((column) => isKeyOfRow(column, row));
  return keyColumns.map(({ id }) => `${id}:${row.cells[id]}`).join(" ");
}

/** Whether the column is a key, and the row has a value in it. */
function isKeyOfRow({ id, key: isKey = false }: TableColumn, row: TableRow): boolean {
  return isKey && id in row.cells;
}

/** Returns whether a column holds quantities, as opposed to text or identifying numbers such as partition IDs. */
function isMeasurement({ type = "text", key = false }: TableColumn): boolean {
  return type !== "text" && !key;
}

function formatCell(value: string | number | undefined, column: TableColumn): string {
  if (value === undefined) return "–";
  if (typeof value === "string" || !isMeasurement(column)) return String(value);
  return column.type === "bytes" ? formatBytes(value) : formatCount(value);
}

function moveFocusBetweenLinks(event: KeyboardEvent): void {
  const body = event.currentTarget as HTMLTableSectionElement;
  const focused = event.target as HTMLAnchorElement;
  const row = focused.closest("tr")!;
  const links = [...row.querySelectorAll("a")];
  const destination = {
    ArrowDown: row.nextElementSibling?.querySelector("a"),
    ArrowUp: row.previousElementSibling?.querySelector("a"),
    ArrowLeft: links[links.indexOf(focused) - 1] ?? focused,
    ArrowRight: links[links.indexOf(focused) + 1] ?? focused,
    Home: body.querySelector("a"),
    End: body.lastElementChild?.querySelector("a"),
  }[event.key];
  if (!destination || event.ctrlKey || event.altKey || event.metaKey) return;
  event.preventDefault();
  destination.focus();
}
