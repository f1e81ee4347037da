// Renders the status line below the search field.
//
// A search covers two fields, paths and data, and has a separate result for each. The backend caches only the first
// `preview` bytes of each znode's data, so a normal search covers only those. The user can then request a full data
// search (`search.fullData`), which reads the rest from ZooKeeper.
import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import { formatCount, pluralize } from "../../format/numbers";
import { capitalize } from "../../format/text";
import type { ErrorInfo, Search } from "../../live/protocol";
import { MAX_HIT_LIMIT, type SearchField, type ZnodeSearch } from "./znode_search";

export const FIELD_LABELS: Record<SearchField, string> = { name: "paths", data: "data" };

/** Renders the number of hits, the progress, and the ways to continue the search. */
export function searchStatus(search: ZnodeSearch): TemplateResult {
  if (search.problem) return renderProblem(search.problem);
  if (search.isRunning) {
    const slowest = getSlowestResult(search);
    const { searched = 0, total = 0 } = slowest ?? {};
    const progress = formatProgress(slowest);
    const status = search.hits.length > 0 ? `${formatHitCounts(search)}, ${progress}` : progress;
    return html`<span>${capitalize(status)}</span>
      <progress max=${total || 1} value=${searched} aria-label="Search progress"></progress>
      ${renderAction("Cancel", () => search.cancel())}`;
  }
  return renderEnded(search);
}

/** Renders the status of a search that has completed or was canceled. */
function renderEnded(search: ZnodeSearch): TemplateResult {
  const cancellation = search.isCanceled ? `, canceled: ${formatProgress(getSlowestResult(search))}` : "";
  const canShowMore = search.isTruncated && search.hits.length < MAX_HIT_LIMIT;
  return html`<span>${capitalize(formatHitCounts(search))}${cancellation}.</span>
    ${canShowMore ? renderAction(`Show ${formatCount(MAX_HIT_LIMIT)}`, () => search.showMore()) : nothing}
    ${search.isCanceled ? renderAction("Search again", () => search.run()) : nothing} ${renderFullDataStatus(search)}
    ${search.fields.map((field) => renderUnreadableNote(field, search.results[field]?.omitted_count))}`;
}

function formatProgress(result: Search | undefined): string {
  if (!result) return "searching";
  const { searched = 0, total = 0 } = result;
  return `searched ${formatCount(searched)} of ${formatCount(total)}`;
}

/** Returns the result of the field whose search has made the least progress, or undefined if any has no result. */
function getSlowestResult({ fields, results }: ZnodeSearch): Search | undefined {
  const loaded = fields.flatMap((field) => results[field] ?? []);
  if (loaded.length < fields.length) return undefined;
  return loaded.sort((a, b) => (a.searched ?? 0) - (b.searched ?? 0))[0];
}

/** Returns text such as "first 100 in paths, none in data" or "no matches in paths or data". */
function formatHitCounts(search: ZnodeSearch): string {
  const { fields, results, fullData } = search;
  const previewBytes = results.data?.preview;
  const hasFullData = fullData && !fullData.isLoading && !fullData.problem;
  const describeField = (field: SearchField): string =>
    field === "data" && previewBytes && !hasFullData
      ? `the first ${formatCount(previewBytes)} bytes of data`
      : FIELD_LABELS[field];
  // `fieldFilter` limits `hits` to one field. While it is set, the other field may still have matches.
  const hasNoMatchesAnywhere = !search.hits.length && !search.fieldFilter;
  if (hasNoMatchesAnywhere) return `no matches in ${fields.map(describeField).join(" or ")}`;
  const counts = fields.map((field) => {
    const { length } = search.getHits(field);
    const qualifier = results[field]?.truncated ? "first " : "";
    return `${qualifier}${length > 0 ? formatCount(length) : "none"} in ${describeField(field)}`;
  });
  return counts.join(", ");
}

function renderFullDataStatus(search: ZnodeSearch): unknown {
  const { fullData } = search;
  const previewBytes = search.results.data?.preview;
  if (!previewBytes) return nothing;
  if (!fullData) return renderAction("Search all data", () => void search.searchFullData());
  if (fullData.isLoading)
    return html`<span>Searching all data…</span><progress aria-label="Searching all data"></progress>`;
  if (fullData.problem) return renderProblem(fullData.problem);
  // `partialCount` is the number of znodes whose data could not be read in full.
  if (fullData.partialCount === 0) return html`<span>Searched all data.</span>`;
  const znodes = pluralize(fullData.partialCount, "znode");
  const message = `For ${znodes}, only the first ${formatCount(previewBytes)} bytes were searched.`;
  return html`<span>${fullData.isStale ? "The ensemble is unavailable." : "The search timed out."} ${message}</span>`;
}

function renderUnreadableNote(field: SearchField, count = 0): unknown {
  if (count === 0) return nothing;
  const znodes = pluralize(count, "znode");
  return field === "data"
    ? html`<span>Zooscope has no read access to the data of ${znodes}.</span>`
    : html`<span>Zooscope cannot list the children of ${znodes} (no read access).</span>`;
}

function renderProblem({ message, hint }: ErrorInfo): TemplateResult {
  return html`<span class="failed">${escapeInvisible(message)} ${hint ?? ""}</span>`;
}

function renderAction(label: string, onClick: () => void): TemplateResult {
  return html`<button type="button" class="search-action" @click=${onClick}>${label}</button>`;
}
