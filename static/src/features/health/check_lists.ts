// The sections of the Health page below the table of findings: incidents, skipped checks, scans and passed checks.
//
// A finding is a problem that a check has found. An incident is a loss of the quorum or a burst of session expiries. A
// scan collects the input for some checks, and runs only on request because it puts load on the ensemble.
import { html, nothing, type TemplateResult } from "lit";
import { repeat } from "lit/directives/repeat.js";
import { escapeInvisible } from "../../format/names";
import { formatPointInTime } from "../../format/times";
import type { Finding, Incident, PassedCheck, SkippedCheck } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { timeTravelLink } from "../../playback/point_in_time";
import { icon } from "../../ui/icons";
import { renderFindingText } from "./labels";
import { SCAN_TITLES, type ScanName } from "./scan_control";

export function renderIncidents(view: ViewState, incidents: readonly Incident[]): unknown {
  if (!incidents.length) return nothing;
  const renderTime = (at: number) => timeTravelLink(view, at, formatPointInTime(at, view.now));
  const rows = incidents.map(({ at, message, possible_causes: causes = [] }) => {
    const items = causes.map(
      (cause) => html`<li><span>${renderTime(cause.at)}</span> <span>${renderFindingText(cause.message)}</span></li>`,
    );
    const causeList = html`<p class="health-note">Possible causes, the most likely first:</p>
      <ul class="incident-causes">
        ${items}
      </ul>`;
    return renderRow(
      renderTime(at),
      html`<b>${renderFindingText(message)}</b>
        ${causes.length ? causeList : html`<p class="health-note">No possible cause was observed.</p>`}`,
    );
  });
  return renderSection("Recent incidents", incidents.length, rows);
}

/** Lists the checks that could not run. Checks that were skipped for the same reason share a row. */
export function renderSkippedChecks(skipped: readonly SkippedCheck[], findings: readonly Finding[]): unknown {
  if (!skipped.length) return nothing;
  const groups = new Map<string, SkippedCheck[]>();
  for (const check of skipped) {
    // Checks that need a scan are grouped by that scan instead. Their reason changes when the scan starts, and a new
    // key would replace the row, which would take the focus away from its button.
    const key = check.scan ?? check.reason;
    groups.set(key, [...(groups.get(key) ?? []), check]);
  }
  const rows = repeat(
    groups,
    ([key]) => key,
    ([, checks]) => {
      const { scan } = checks[0]!;
      const reasons = [...new Set(checks.map(({ reason }) => reason))].join(" ");
      return renderRow(
        checks.map(({ title }) => html`<p>${escapeInvisible(title)}</p>`),
        html`${renderFindingText(reasons)} ${scan ? renderScanControl(scan) : nothing}`,
      );
    },
  );
  // A skipped check that has findings was able to examine part of its input.
  const hasIncompleteChecks = skipped.some(({ check }) => findings.some((finding) => finding.check === check));
  return renderSection(hasIncompleteChecks ? "Skipped or incomplete" : "Skipped", skipped.length, rows);
}

export function renderScans(names: readonly ScanName[]): unknown {
  if (!names.length) return nothing;
  const rows = names.map((name) => renderRow(SCAN_TITLES[name], renderScanControl(name)));
  return renderSection("Scans", names.length, rows);
}

/** Lists the checks that passed. `isCurrent` is false if their results may be out of date. */
export function renderPassedChecks(passed: readonly PassedCheck[], isCurrent: boolean, isOpen: boolean): unknown {
  if (!passed.length) return nothing;
  const symbol = icon(isCurrent ? "i-check" : "i-clock");
  return html`<details class="health-passed" data-current=${isCurrent} ?open=${isOpen}>
    <summary>
      ${icon("i-right")} ${renderHeading(isCurrent ? "Passed" : "Passed when last checked", passed.length)}
    </summary>
    <ul>
      ${passed.map(({ title }) => html`<li>${symbol}${escapeInvisible(title)}</li>`)}
    </ul>
  </details>`;
}

function renderScanControl(name: ScanName): TemplateResult {
  return html`<zs-scan-control .name=${name}></zs-scan-control>`;
}

function renderSection(title: string, count: number, rows: unknown): TemplateResult {
  return html`<section aria-label=${title}>
    ${renderHeading(title, count)}
    <dl class="health-rows">${rows}</dl>
  </section>`;
}

function renderHeading(title: string, count: number): TemplateResult {
  return html`<h2 class="health-heading">${title} <small>${count}</small></h2>`;
}

function renderRow(term: unknown, description: unknown): TemplateResult {
  return html`<div>
    <dt>${term}</dt>
    <dd>${description}</dd>
  </div>`;
}
