import { html, nothing } from "lit";
import { customElement } from "lit/decorators.js";
import { formatZxid, pluralize } from "../../format/numbers";
import { formatTimestamp } from "../../format/times";
import type { DataDirectory } from "../../live/protocol";
import { AppComponent } from "../../ui/app_component";
import { icon } from "../../ui/icons";
import { listProblems } from "./summary";
import "./data_directory.css";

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
    const problemCount = listProblems(view).length;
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
