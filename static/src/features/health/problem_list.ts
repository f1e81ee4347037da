import { html, nothing, type TemplateResult } from "lit";
import { repeat } from "lit/directives/repeat.js";
import { escapeInvisible, renderMessage } from "../../format/names";
import { formatAge } from "../../format/times";
import type { Problem } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import type { QueryParam } from "../../ui/query_param";
import { styles } from "../../ui/styles_directive";
import { formatShare, getShareOfLimit } from "./measurements";
import "./problem_details";
import { renderStateTags, renderStatusLabel } from "./problems";
import "./problem_list.css";

/** Renders a list item for each problem. The bridge lists a problem right before those that it causes. */
export function renderProblemItems(view: ViewState, problems: readonly Problem[], expandedId: QueryParam): unknown {
  const ids = new Set(problems.map(({ id }) => id));
  const renderItem = (problem: Problem): TemplateResult => {
    const { id, severity, title, message, since, caused_by: causeId = "" } = problem;
    const isExpanded = id === expandedId.value;
    const isCaused = ids.has(causeId);
    // For advice and in a data directory, `since` is only when Zooscope first looked.
    const hasAge = since !== undefined && severity !== "advice" && !view.status?.data_directory;
    const age = hasAge ? `for ${formatAge(view.now - since)}` : "";
    return html`<li class="problem" data-check=${problem.check} data-caused=${isCaused} data-expanded=${isExpanded}>
      <button
        type="button"
        class="problem-row"
        aria-expanded=${isExpanded}
        @click=${() => (expandedId.value = isExpanded ? "" : id)}
      >
        ${icon("i-right")} ${renderStatusLabel(severity)}
        <span class="problem-title">
          ${isCaused ? html`<span class="visually-hidden">Part of the problem above:</span>` : nothing}
          <b>${escapeInvisible(title)}</b>${renderStateTags(problem)}
        </span>
        <span class="problem-age">${renderShare(problem)} ${age}</span>
        <span class="problem-message">${renderMessage(message)}</span>
      </button>
      ${isExpanded ? html`<zs-problem-details .problem=${problem}></zs-problem-details>` : nothing}
    </li>`;
  };
  return repeat(problems, ({ id }) => id, renderItem);
}

/** Renders the measured value as a share of its limit, with a bar. */
function renderShare(problem: Problem): unknown {
  const share = getShareOfLimit(problem);
  if (share === null) return nothing;
  const width = formatShare(Math.min(1, share));
  return html`<span class="problem-share">
    <span class="problem-bar" data-health=${problem.severity}><i style=${styles({ width })}></i></span>
    ${formatShare(share)} of the limit
  </span>`;
}
