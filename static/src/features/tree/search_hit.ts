import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible, renderEscaped } from "../../format/names";
import { parseSequentialName } from "../../format/sequential_names";
import { formatZnodeKind } from "../../format/znode_kind";
import { nameOf } from "../../format/paths";
import { glyph } from "../../ui/icons";
import { FIELD_LABELS } from "./search_status";
import type { SearchHit } from "./znode_search";

/**
 * Renders one option in the list of search results. A hit in a znode's data has an excerpt in `text`, and `start` and
 * `end` locate the match in that excerpt. For a hit in the path, they locate the match in the path.
 */
export function renderSearchHit(hit: SearchHit, id: string, isActive: boolean, onSelect: () => void): TemplateResult {
  const isSequential = parseSequentialName(nameOf(hit.path)) !== null;
  const kindLabel = formatZnodeKind(hit.kind, isSequential);
  const pathAndKind = [escapeInvisible(hit.path), kindLabel].filter(Boolean).join(", ");
  const ariaLabelParts = [`In ${FIELD_LABELS[hit.matched_in]}`, pathAndKind, escapeInvisible(hit.text ?? "")];
  const pathMarkup = hit.text ? renderEscaped(hit.path) : highlight(hit.path, hit.start, hit.end);
  return html`<li
    id=${id}
    class=${isActive ? "search-hit active" : "search-hit"}
    role="option"
    aria-selected=${isActive}
    aria-label=${ariaLabelParts.filter(Boolean).join(": ")}
    @mousedown=${keepFocus}
    @click=${onSelect}
  >
    ${glyph(hit.kind, { sequential: isSequential })}
    <span class="hit-path"><bdi>${pathMarkup}</bdi></span>
    ${hit.text ? html`<span class="hit-text"><bdi>${renderExcerpt(hit)}</bdi></span>` : nothing}
  </li>`;
}

/** A `mousedown` listener that leaves the focus in the search field. */
export function keepFocus(event: Event): void {
  event.preventDefault();
}

/** Splits a data excerpt around the match. The backend's offsets count code points, not UTF-16 code units. */
export function splitExcerpt({ text = "", start, end }: SearchHit): { before: string; match: string; after: string } {
  const characters = Array.from(text);
  const slice = (from: number, to?: number): string => characters.slice(from, to).join("");
  return { before: slice(0, start), match: slice(start, end), after: slice(end) };
}

function renderExcerpt(hit: SearchHit): TemplateResult {
  const collapseSpaces = (text: string): string => text.replace(/[ \t]+/g, " ");
  const parts = splitExcerpt(hit);
  const before = collapseSpaces(parts.before).trimStart();
  const match = collapseSpaces(parts.match);
  const after = collapseSpaces(parts.after).trimEnd();
  // Collapsing the spaces has moved the match, so count its offsets again, in code points.
  const start = Array.from(before).length;
  const end = start + Array.from(match).length;
  return highlight(before + match + after, start, end);
}

function highlight(text: string, start: number, end: number): TemplateResult {
  const match = end > start ? html`<mark>${renderEscaped(text, start, end)}</mark>` : nothing;
  return html`${renderEscaped(text, 0, start)}${match}${renderEscaped(text, end)}`;
}
