// Summarizes a data directory: a server's snapshots and transaction logs, viewed in place of a live cluster.
import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { escapeInvisible } from "../../format/names";
import { formatZxid, pluralize } from "../../format/numbers";
import { formatTimestamp } from "../../format/times";
import type { DataDirectory, ErrorInfo } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { AppComponent } from "../../ui/app_component";
import { icon } from "../../ui/icons";
import "./data_directory.css";

/** Returns the error that stopped the loading, if any, followed by the damage and the gaps found in the files. */
function listErrors({ status }: ViewState): ErrorInfo[] {
  return [...(status?.problem ? [status.problem] : []), ...(status?.data_directory?.problems ?? [])];
}

/** Renders the directory's path, size and problems. On the overview, this replaces the summary of recent events. */
export function renderDataDirectorySummary(
  view: ViewState,
  { path = "a data directory" }: DataDirectory,
): TemplateResult {
  const znodeCount = view.status?.znodes;
  const problems = listErrors(view).map(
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

/**
 * The banner on every page when Zooscope shows a ZooKeeper data directory instead of a live cluster. It says how recent
 * the data is, and whether the files are damaged.
 */
@customElement("zs-data-directory-banner")
export class DataDirectoryBanner extends AppComponent {
  protected override render(): unknown {
    const { view } = this;
    const directory = view.status?.data_directory;
    if (!directory) return nothing;
    const problemCount = listErrors(view).length;
    const showProblems = (): void => view.dispatch({ type: "navigate", page: "overview" });
    const problemButton = html`<button type="button" @click=${showProblems}>
      ${pluralize(problemCount, "problem")}
    </button>`;
    return html`<section class="directory-banner" aria-label="Data directory" data-damaged=${problemCount > 0}>
      ${icon(problemCount > 0 ? "i-warn" : "i-info")}
      <p><b>Data directory</b> ${formatLastTransaction(directory)}</p>
      ${problemCount > 0 ? problemButton : nothing} ${renderProgress(directory)}
    </section>`;
  }
}

/** Describes the last transaction in the files, or returns "" if it is not known. */
function formatLastTransaction({ zxid, at }: DataDirectory): string {
  return zxid ? `as of zxid ${formatZxid(zxid)}${at ? `, ${formatTimestamp(at)}` : ""}` : "";
}

/** `loading` names what is being loaded: "tree" or "history". It is empty once both have loaded. */
function renderProgress({ loading, percent = 0 }: DataDirectory): unknown {
  if (!loading) return nothing;
  return html`<label>Loading the ${loading} <progress max="100" value=${percent}></progress> ${percent}%</label>`;
}
