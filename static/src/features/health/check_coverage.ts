// What the checks cover: those that were skipped, the scans that collect input for some of them, and those that passed.
import { html, nothing, type TemplateResult } from "lit";
import { customElement, property, state } from "lit/decorators.js";
import { reportOutcome } from "../../api/outcomes";
import { escapeInvisible, renderMessage } from "../../format/names";
import { formatCount, pluralize } from "../../format/numbers";
import { formatPointInTime } from "../../format/times";
import { isOnDemand } from "../../live/on_demand";
import type { Health, Overhead, Scan, SkippedChecks } from "../../live/protocol";
import { AppComponent } from "../../ui/app_component";
import { icon } from "../../ui/icons";
import { renderSnippet } from "../../ui/snippet";
import { renderHeading, renderSection } from "./fragments";
import { getReports } from "./problems";

type ScanName = NonNullable<SkippedChecks["scan"]>;

const SCAN_TITLES: Record<ScanName, string> = { acls: "ACL scan", replicas: "Replica comparison" };

/** Lists one item for each reason why checks could not run, with the setting that would enable them. */
export function renderSkippedChecks(reports: readonly Health[]): unknown {
  const skipped = reports.flatMap((report) => report.skipped ?? []).filter(({ scan }) => !scan);
  if (!skipped.length) return nothing;
  // Both reports can have the same reason.
  const items = [...new Set(skipped.map(({ reason }) => reason))].map((reason) => {
    const groups = skipped.filter((group) => group.reason === reason);
    const { snippet } = groups[0]!;
    if (!snippet) return html`<li><b>${listChecks(groups)}</b> ${renderMessage(reason)}</li>`;
    return html`<li>
      <p>${renderMessage(reason)}</p>
      ${renderSnippet(snippet)}
      <p class="health-note">This enables: ${listChecks(groups)}</p>
    </li>`;
  });
  return renderSection("Skipped checks", items);
}

/** Lists the scans that have run, and those that a check is waiting for. */
export function renderScans(reports: readonly Health[]): unknown {
  const skipped = reports.flatMap((report) => report.skipped ?? []);
  const items = (Object.keys(SCAN_TITLES) as ScanName[]).map((name) => {
    const waiting = skipped.filter(({ scan }) => scan === name);
    if (!waiting.length && !reports.some(({ scans }) => scans?.[name])) return nothing;
    const reasons = [...new Set(waiting.map(({ reason }) => reason))].join(" ");
    return html`<li>
      <p class="health-item-header"><b>${SCAN_TITLES[name]}</b> <zs-scan-control .name=${name}></zs-scan-control></p>
      ${reasons ? html`<p class="health-note">${renderMessage(reasons)} Enables: ${listChecks(waiting)}</p>` : nothing}
    </li>`;
  });
  return items.some((item) => item !== nothing) ? renderSection("Scans", items) : nothing;
}

/** Shows Zooscope's own load on the ensemble, and the result of comparing its copy of the tree with ZooKeeper. */
export function renderOverhead(
  { watches = 0, requests_per_second = 0, checked = 0, mismatches = 0 }: Overhead,
  hasMirror: boolean,
  historyReach: string,
): unknown {
  const load = `${pluralize(watches, "watch", "watches")}, ${pluralize(Math.round(requests_per_second), "request")}/s`;
  const result = mismatches
    ? `${formatCount(mismatches)} differed and were corrected. This is a bug: please report it with the bridge’s log`
    : "none differed";
  const selfCheck = checked ? `${pluralize(checked, "sample")} compared with ZooKeeper; ${result}` : "No samples yet";
  return renderSection(
    "Zooscope",
    html`<li><b>Overhead:</b> ${load}.</li>
      ${hasMirror ? html`<li><b>Self-check:</b> ${selfCheck}.</li>` : nothing}
      ${historyReach ? html`<li><b>Undo:</b> ${historyReach}</li>` : nothing}`,
  );
}

function listChecks(groups: readonly SkippedChecks[]): string {
  return `${escapeInvisible(groups.flatMap(({ checks }) => checks.map(({ title }) => title)).join(", "))}.`;
}

export function renderPassedChecks(reports: readonly Health[]): unknown {
  const passed = reports.flatMap((report) => report.passed ?? []);
  if (!passed.length) return nothing;
  return html`<details class="health-passed">
    <summary>${icon("i-right")} ${renderHeading("Passed checks", passed.length)}</summary>
    <ul>
      ${passed.map(({ title }) => html`<li>${icon("i-check")}${escapeInvisible(title)}</li>`)}
    </ul>
  </details>`;
}

/**
 * Shows the latest run of a scan, with a button that starts or cancels the scan. A scan is a health check that puts
 * load on the ensemble and therefore runs only on request.
 */
@customElement("zs-scan-control")
export class ScanControl extends AppComponent {
  @property() name: ScanName = "acls";
  @state() private isSending = false;

  private get scans(): Partial<Record<ScanName, Scan>> {
    return Object.fromEntries(getReports(this.view).flatMap(({ scans = {} }) => Object.entries(scans)));
  }

  protected override render(): TemplateResult {
    if (isOnDemand(this.view)) return html`Not available in on-demand mode.`;
    const scan = this.scans[this.name];
    return html`${scan ? this.renderStatus(scan) : nothing} ${this.renderButton(scan)}`;
  }

  private renderStatus(scan: Scan): unknown {
    const { znodes_read: readCount = 0, znodes_expected: expectedCount = 0, problem: error } = scan;
    const endedAt = formatPointInTime(scan.finished_at ?? scan.started_at, this.view.now);
    switch (scan.state) {
      case "running":
        return this.renderProgress(readCount, expectedCount);
      case "finished":
        return `Finished at ${endedAt} after reading ${pluralize(readCount, "znode")}.`;
      case "canceled":
        return `Canceled at ${endedAt}.`;
      case "failed":
        return html`<b class="scan-failure">Failed at ${endedAt}.</b> ${error?.message} ${error?.hint}`;
    }
  }

  /** Renders a progress bar. It is indeterminate if the expected count is unknown (zero) or has been exceeded. */
  private renderProgress(readCount: number, expectedCount: number): TemplateResult {
    const hasTotal = expectedCount > 0 && readCount <= expectedCount;
    return html`<span class="scan-progress">
      <progress aria-label=${SCAN_TITLES[this.name]} value=${hasTotal ? readCount / expectedCount : nothing}></progress>
      Read
      ${hasTotal ? `${formatCount(readCount)} of ${formatCount(expectedCount)} znodes` : pluralize(readCount, "znode")}.
    </span>`;
  }

  private renderButton(scan: Scan | undefined): unknown {
    if (!this.view.permissions.has("health.scan")) return nothing;
    const isRunning = scan?.state === "running";
    const isOtherRunning = !isRunning && Object.values(this.scans).some((other) => other.state === "running");
    const startLabel = scan ? "Run again" : "Run now";
    const label = isRunning ? "Cancel" : startLabel;
    return html`<button
      type="button"
      class="health-link"
      aria-label="${label}: ${SCAN_TITLES[this.name]}"
      aria-busy=${this.isSending}
      data-tooltip=${isOtherRunning ? "Only one scan runs at a time" : nothing}
      ?disabled=${isOtherRunning || this.view.connection.stale}
      @click=${() => this.send(isRunning ? "/api/health/scan/cancel" : "/api/health/scan")}
    >
      ${label}
    </button>`;
  }

  private async send(path: "/api/health/scan" | "/api/health/scan/cancel"): Promise<void> {
    if (this.isSending) return;
    const { api, toasts } = this.services;
    this.isSending = true;
    const outcome = await api.request("POST", path, { body: { scan: this.name } });
    this.isSending = false;
    reportOutcome(toasts, SCAN_TITLES[this.name], outcome);
  }
}
