import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import type { Finding, Health, SkippedCheck } from "../../live/protocol";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock_controller";
import { QueryParam } from "../../ui/query_param";
import { sized } from "../../ui/sized";
import { overviewHooks } from "../overview";
import { renderIncidents, renderPassedChecks, renderScans, renderSkippedChecks } from "./check_lists";
import "./finding_details";
import { FINDING_PARAM } from "./finding_link";
import { getFindings, getReports } from "./findings";
import { renderFindingsTable } from "./findings_table";
import { renderHeader, renderResultsHeader } from "./page_header";
import type { ScanName } from "./scan_control";
import "../../ui/styles/status_page.css";
import "./page.css";

/** On a narrower page, the details appear below the selected row instead of next to the table. */
const TWO_COLUMN_WIDTH_PX = 1_150;

/**
 * The Health page: findings with their details, incidents, and the checks that were skipped or have passed.
 *
 * A finding is a problem that a check has found. An incident is a past loss of quorum or a burst of session expiries.
 * A scan collects input for some checks, and runs only on request because it puts load on the ensemble.
 */
@customElement("zs-health-page")
export class HealthPage extends AppComponent {
  private readonly selectedId = new QueryParam<string>(this, FINDING_PARAM, "");
  private hasShownTable = false;

  constructor() {
    super();
    // Advances `view.now`, so that the time left until a finding reaches its limit counts down.
    new ClockController(this);
  }

  /**
   * If this is false, the page shows the last known results. In the state "DATA DIRECTORY", the data comes from
   * ZooKeeper's files, so there is no connection that could fall behind.
   */
  private get isViewUpToDate(): boolean {
    return ["LIVE", "DATA DIRECTORY"].includes(this.view.connection.state);
  }

  protected override render(): TemplateResult {
    const { width, height } = this.view;
    // `sized` renders for the measured size of the container. Until that is known, it uses the size of the window.
    // It can also keep state between renders, which this page does not need.
    const createUnusedState = () => ({});
    const content = sized({ width, height }, createUnusedState, (size) =>
      this.renderContent(size.width >= TWO_COLUMN_WIDTH_PX),
    );
    return html`<div class="status-page health-page">${content}</div>`;
  }

  /** When the table first appears, scrolls to the finding that the URL selects. */
  protected override updated(): void {
    if (this.hasShownTable || !this.querySelector(".findings-table")) return;
    this.hasShownTable = true;
    if (this.selectedId.value) this.querySelector("[data-selected=true]")?.scrollIntoView({ block: "center" });
  }

  private renderContent(isWide: boolean): TemplateResult {
    const { view } = this;
    if (overviewHooks.hidesExplanations(view)) {
      return renderHeader("Health", "Findings are hidden while a classroom question is open.");
    }
    if (!view.store.value("health")) {
      return renderHeader("Health unknown", view.store.problem("health")?.message ?? "No data yet.");
    }
    // There is one report for the general checks and, if the user may see them, one for the security checks.
    const reports = getReports(view);
    const findings = getFindings(view);
    const passed = reports.flatMap((report) => report.passed ?? []);
    const skipped = reports.flatMap((report) => report.skipped ?? []);
    const incidents = reports.flatMap((report) => report.incidents ?? []);
    const listedScans = getListedScans(reports, skipped);

    const selectedId = this.getSelectedId(findings, isWide);
    const selected = findings.find(({ id }) => id === selectedId);
    const details = selected ? html`<zs-finding-details .finding=${selected}></zs-finding-details>` : null;
    const table = renderFindingsTable({
      findings,
      nowMs: view.now,
      selectedId,
      inlineDetails: isWide ? null : details,
      // On a narrow page, a second click on the selected row collapses its details.
      onSelect: (id) => (this.selectedId.value = !isWide && id === selectedId ? "" : id),
    });
    const { isViewUpToDate } = this;
    const header = renderResultsHeader(view, { findings, passedCount: passed.length, skipped, isViewUpToDate });
    const expandsPassedChecks = findings.length === 0;
    const missingNote = html`<p class="health-missing">The selected finding is not currently reported.</p>`;
    return html`<div class="health-layout" data-wide=${isWide}>
      <div>${header} ${selectedId && !selected ? missingNote : nothing} ${findings.length ? table : nothing}</div>
      ${isWide && details ? html`<div class="health-side">${details}</div>` : nothing}
      <div class="health-sections">
        ${renderIncidents(view, incidents)} ${renderSkippedChecks(skipped, findings)} ${renderScans(listedScans)}
        ${renderPassedChecks(passed, isViewUpToDate, expandsPassedChecks)}
      </div>
    </div>`;
  }

  /** Returns the ID of the selected finding, or "" if there is none. A wide page selects the first one by default. */
  private getSelectedId(findings: readonly Finding[], isWide: boolean): string {
    const defaultId = isWide ? (findings[0]?.id ?? "") : "";
    return this.selectedId.value || defaultId;
  }
}

/** Returns the scans for the Scans section. A scan that a skipped check needs appears in that check's row instead. */
function getListedScans(reports: readonly Health[], skipped: readonly SkippedCheck[]): ScanName[] {
  const names = new Set(reports.flatMap(({ scans = {} }) => Object.keys(scans) as ScanName[]));
  return [...names].filter((name) => !skipped.some(({ scan }) => scan === name));
}
