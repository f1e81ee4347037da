import { html, nothing, type TemplateResult } from "lit";
import { customElement, property, state } from "lit/decorators.js";
import { reportOutcome } from "../../api/outcomes";
import { formatCount, pluralize } from "../../format/numbers";
import { formatPointInTime } from "../../format/times";
import type { Scan, SkippedCheck } from "../../live/protocol";
import { AppComponent } from "../../ui/app_component";
import { getReports } from "./findings";

export type ScanName = NonNullable<SkippedCheck["scan"]>;

export const SCAN_TITLES: Record<ScanName, string> = { acls: "ACL scan", replicas: "Replica comparison" };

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
    const scan = this.scans[this.name];
    return html`${scan ? this.renderStatus(scan) : nothing} ${this.renderButton(scan)}`;
  }

  private renderStatus(scan: Scan): unknown {
    const { znodes_read: readCount = 0, znodes_expected: expectedCount = 0, problem } = scan;
    const endedAt = formatPointInTime(scan.finished_at ?? scan.started_at, this.view.now);
    switch (scan.state) {
      case "running":
        return this.renderProgress(readCount, expectedCount);
      case "finished":
        return `Finished at ${endedAt} after reading ${pluralize(readCount, "znode")}.`;
      case "canceled":
        return `Canceled at ${endedAt}.`;
      case "failed":
        return html`<b class="scan-failure">Failed at ${endedAt}.</b> ${problem?.message} ${problem?.hint}`;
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
    await reportOutcome(api, toasts, SCAN_TITLES[this.name], outcome);
  }
}
