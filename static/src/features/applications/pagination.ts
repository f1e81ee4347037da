import { html, type TemplateResult } from "lit";
import { formatCount } from "../../format/numbers";
import { icon } from "../../ui/icons";

/** Renders the buttons below a page of rows. `pageNumber` starts at 1. */
export function renderPagination(
  pageNumber: number,
  rowsPerPage: number,
  rowCount: number,
  goToPage: (pageNumber: number) => void,
): TemplateResult {
  const offset = (pageNumber - 1) * rowsPerPage;
  const end = Math.min(offset + rowsPerPage, rowCount);
  // The buttons use `aria-disabled`, because a button that became `disabled` would lose the keyboard focus.
  const renderButton = (label: unknown, target: number, isEnabled: boolean) =>
    html`<button
      data-repeatable
      class="btn-quiet"
      aria-disabled=${!isEnabled}
      @click=${() => isEnabled && goToPage(target)}
    >
      ${label}
    </button>`;
  return html`<nav class="table-pagination" aria-label="Pagination">
    ${renderButton(html`${icon("i-left")}Previous`, pageNumber - 1, offset > 0)}
    <span role="status">${formatCount(offset + 1)}–${formatCount(end)} of ${formatCount(rowCount)}</span>
    ${renderButton(html`Next${icon("i-right")}`, pageNumber + 1, end < rowCount)}
  </nav>`;
}
