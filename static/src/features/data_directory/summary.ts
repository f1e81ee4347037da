// Summarizes a data directory: a ZooKeeper server's snapshots and transaction logs, viewed in place of a live cluster.
import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import type { DataDirectory, ErrorInfo } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";

/** Returns the error that stopped the loading, if any, followed by the damage and the gaps found in the files. */
export function listProblems({ status }: ViewState): ErrorInfo[] {
  return [...(status?.problem ? [status.problem] : []), ...(status?.data_directory?.problems ?? [])];
}

/** Renders the directory's path, size and problems. On the overview, this replaces the summary of recent events. */
export function renderDataDirectorySummary(
  view: ViewState,
  { path = "a data directory" }: DataDirectory,
): TemplateResult {
  const znodeCount = view.status?.znodes;
  const problems = listProblems(view).map(
    ({ message, hint }) =>
      html`<li>
        ${icon("i-warn")}
        <p><b>${escapeInvisible(message)}</b> ${hint}</p>
      </li>`,
  );
  return html`<div class="directory-summary">
    <h2>${znodeCount ? `${pluralize(znodeCount, "znode")} in ` : nothing}${escapeInvisible(path)}</h2>
    <p>
      Read from snapshots and transaction logs, not from a server. Ages and time ranges count back from the last
      transaction.
    </p>
    ${
      problems.length
        ? html`<ul aria-label="Problems">
            ${problems}
          </ul>`
        : nothing
    }
  </div>`;
}
