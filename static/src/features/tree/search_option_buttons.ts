// The toggle buttons under the search field of the znode tree.
import { html, nothing, type TemplateResult } from "lit";
import type { SearchMode } from "../../live/topics";
import { FIELD_LABELS } from "./search_status";
import { SEARCH_FIELDS, type ZnodeSearch } from "./znode_search";

const MODES: readonly { mode: SearchMode; label: string; tooltip: string }[] = [
  { mode: "substring", label: "text", tooltip: "Case-sensitive substring" },
  { mode: "glob", label: "glob", tooltip: "Glob: *, ?, [a-c], and ** for any depth" },
  { mode: "regex", label: "regex", tooltip: "Regular expression (RE2 syntax)" },
];

/** Renders the choice of the field to search in: a znode's name, its data, or both (null). */
export function renderFieldButtons(search: ZnodeSearch): TemplateResult[] {
  return [null, ...SEARCH_FIELDS].map((field) => {
    const label = field ? FIELD_LABELS[field] : "all";
    const isPressed = search.fieldFilter === field;
    return renderToggle(label, isPressed, () => search.setFieldFilter(field));
  });
}

export function renderModeButtons(search: ZnodeSearch): TemplateResult[] {
  return MODES.map(({ mode, label, tooltip }) => {
    const isPressed = search.mode === mode;
    return renderToggle(label, isPressed, () => search.setMode(mode), tooltip);
  });
}

function renderToggle(label: string, isPressed: boolean, onClick: () => void, tooltip?: string): TemplateResult {
  return html`<button type="button" aria-pressed=${isPressed} data-tooltip=${tooltip ?? nothing} @click=${onClick}>
    ${label}
  </button>`;
}
