import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import type { SubtreeUsage, Usage } from "../../api/endpoints";
import { formatCount, pluralize } from "../../format/numbers";
import { ROOT } from "../../format/paths";
import { formatDuration, formatPointInTime } from "../../format/times";
import { truncateName } from "../../format/truncated_names";
import type { ErrorInfo } from "../../live/protocol";
import { AppComponent } from "../../ui/app_component";
import { Draft } from "../../ui/draft";
import { note, errorNote } from "../../ui/form";
import { renderTable } from "../../ui/table";
import { renderSubtreeLink } from "./subtree_link";

const REQUEST_TIMEOUT_MS = 70_000;

/** The content of the Usage page in on-demand mode. It counts subtrees only on request, because that is expensive. */
@customElement("zs-usage-scan")
export class UsageScan extends AppComponent {
  @state() private request: AbortController | null = null;
  @state() private error: ErrorInfo | null = null;
  /** The last result is kept while the user looks at a subtree, so that coming back costs no second scan. */
  private readonly usage = new Draft<Usage | null>(this, "usage-scan", null);

  override disconnectedCallback(): void {
    super.disconnectedCallback();
    this.request?.abort();
  }

  private async scan(path: string): Promise<void> {
    this.request = new AbortController();
    this.error = null;
    const { signal } = this.request;
    const options = { query: { scan: true, path }, timeoutMs: REQUEST_TIMEOUT_MS, signal };
    const { ok, value, error } = await this.services.api.request("GET", "/api/usage", options);
    this.request = null;
    if (ok) this.usage.value = value;
    else if (!signal.aborted) this.error = error;
  }

  protected override render(): TemplateResult {
    const { request } = this;
    return html`<p class="explanation">
        Sizes, growth and writes are not available in on-demand mode. Znodes are counted only on request, because each
        count makes a server scan its whole tree.
      </p>
      <div class="usage-scan">
        <button type="button" class="btn-quiet" @click=${() => (request ? request.abort() : void this.scan(ROOT))}>
          ${request ? "Cancel" : "Find the largest subtrees"}
        </button>
        <span role="status">${request ? html`<progress aria-label="Counting"></progress> Counting…` : nothing}</span>
      </div>
      ${errorNote(this.error)} ${this.usage.value ? this.renderResult(this.usage.value) : nothing}`;
  }

  private renderResult({ root, subtrees, scan, at }: Usage): TemplateResult {
    const getCount = ({ znodes = 0 }: SubtreeUsage): number => znodes;
    const rows = [root, ...subtrees.filter(({ path }) => path !== root.path)].sort((a, b) => getCount(b) - getCount(a));
    const largestCount = getCount(rows[0]!) || 1;
    const table = renderTable({
      label: "Subtrees",
      className: "usage-table has-cards",
      columns: [
        { label: "Subtree", render: (row) => renderSubtreeLink(this.view, row.path, getCount(row) / largestCount) },
        {
          label: "Znodes",
          isNumeric: true,
          render: (row) => `${row.is_lower_bound ? "at least " : ""}${formatCount(getCount(row))}`,
        },
        { label: "Children", isNumeric: true, render: ({ children = 0 }) => formatCount(children) },
        {
          label: "Actions",
          isNumeric: true,
          hidesLabelInCard: true,
          render: (row) => this.renderScanButton(row),
        },
      ],
      rows,
      getKey: ({ path }) => path,
    });
    const cost = scan?.calls
      ? `, with ${pluralize(scan.calls, "request")} that took ${formatDuration(scan.duration_ms)}`
      : "";
    return html`<p class="usage-note">Counted at ${formatPointInTime(at, this.view.serverNow)}${cost}.</p>
      ${scan?.is_complete ? nothing : note("unknown", "The scan reached its limit, so large subtrees may be missing.")}
      ${table}`;
  }

  private renderScanButton({ path, znodes = 0, children = 0, is_lower_bound: isLowerBound }: SubtreeUsage): unknown {
    const hasOnlyLeaves = !isLowerBound && znodes <= children + 1;
    if (hasOnlyLeaves) return nothing;
    return html`<button
      type="button"
      class="btn-small"
      aria-label="Scan ${truncateName(path)}"
      ?disabled=${this.request !== null}
      @click=${() => void this.scan(path)}
    >
      Scan
    </button>`;
  }
}
