import { html, type TemplateResult } from "lit";
import { live } from "lit/directives/live.js";
import { escapeInvisible } from "../../format/names";
import type { ChildOrder } from "../../live/topics";
import { styles } from "../../ui/styles_directive";
import type { ChildQuery } from "./child_page_cache";
import { MAX_INDENT_LEVEL } from "./row_element";

const MAX_FILTER_LENGTH = 200;

const ORDER_LABELS: Record<ChildOrder, string> = {
  name: "by name",
  number: "by sequence number",
  newest: "newest first",
  size: "largest first",
};

interface ChildToolbarOptions extends ChildQuery {
  /** The path of the znode whose children are sorted and filtered. */
  parent: string;
  /** The depth of those children. The children of the root have depth 1, and are not indented. */
  depth: number;
  topPx: number;
  onOrderChange: (order: ChildOrder) => void;
  onFilterInput: (filter: string) => void;
}

/** Renders the sort menu and the name filter below a parent with many children. */
export function childToolbar(options: ChildToolbarOptions): TemplateResult {
  const { order, filter, depth, topPx, onOrderChange, onFilterInput } = options;
  const parent = escapeInvisible(options.parent);
  const indentLevel = String(Math.min(depth - 1, MAX_INDENT_LEVEL));
  const orderOptions = Object.entries(ORDER_LABELS).map(
    ([value, label]) => html`<option value=${value} ?selected=${value === order}>${label}</option>`,
  );
  return html`<div
    class="tree-tools"
    role="group"
    aria-label="Sort and filter ${parent}"
    style=${styles({ transform: `translateY(${topPx}px)`, "--level": indentLevel })}
  >
    <select
      aria-label="Sort the children of ${parent}"
      .value=${live(order)}
      @change=${(event: Event) => onOrderChange((event.target as HTMLSelectElement).value as ChildOrder)}
    >
      ${orderOptions}
    </select>
    <input
      type="search"
      placeholder="Filter by name"
      aria-label="Filter the children of ${parent} by name"
      spellcheck="false"
      autocomplete="off"
      .value=${filter}
      @input=${(event: Event) => onFilterInput((event.target as HTMLInputElement).value.slice(0, MAX_FILTER_LENGTH))}
    />
  </div>`;
}
