// The header of the Health page, which summarizes the health checks and their findings (the problems that they report).
import { html, nothing, type TemplateResult } from "lit";
import { pluralize } from "../../format/numbers";
import { formatList } from "../../format/text";
import type { Finding, SkippedCheck } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import type { FindingSeverity } from "./findings";
import { formatFindingCount } from "./labels";

interface CheckResults {
  /** Includes the findings that a user has silenced, because their problems remain. */
  findings: readonly Finding[];
  passedCount: number;
  skipped: readonly SkippedCheck[];
  /** False if these are only the last known results. */
  isViewUpToDate: boolean;
}

export function renderHeader(headline: unknown, description: string): TemplateResult {
  return html`<header>
    <h1 class="status-headline"><span>${headline}</span></h1>
    <p class="health-note">${description}</p>
  </header>`;
}

export function renderResultsHeader(view: ViewState, results: CheckResults): TemplateResult {
  return renderHeader(
    renderHeadline(view, results),
    `${describeChecks(results)} ${explainMissingSecurityChecks(view)}`,
  );
}

function renderHeadline(view: ViewState, { findings, passedCount, isViewUpToDate }: CheckResults): unknown {
  const criticalText = describeCount(findings, "critical");
  const warningText = describeCount(findings, "warning");
  if (criticalText || warningText) {
    // Only the most severe count is bold.
    const suffix = criticalText && warningText ? ` and ${warningText}` : nothing;
    return html`<b>${criticalText || warningText}</b>${suffix}`;
  }
  const hasCheckedCurrentTree = view.store.value("health")?.current;
  const canConfirmHealth = isViewUpToDate && hasCheckedCurrentTree && passedCount > 0;
  if (!canConfirmHealth) return "Health unknown";
  return findings.length ? "No critical findings or warnings" : "No findings";
}

/** Returns a count such as "2 warnings", or "" if no finding has this severity. */
function describeCount(findings: readonly Finding[], severity: FindingSeverity): string {
  const count = findings.filter((finding) => finding.severity === severity).length;
  return count > 0 ? formatFindingCount(count, severity) : "";
}

/** Counts the checks by outcome, such as "9 checks: 2 with findings (1 incomplete), 6 passed and 1 skipped." */
function describeChecks({ findings, passedCount, skipped, isViewUpToDate }: CheckResults): string {
  const checksWithFindings = new Set(findings.map(({ check }) => check));
  // A check that lacks part of its input is reported as skipped, but can still have findings. It is then counted as
  // incomplete instead of skipped.
  const incompleteCount = skipped.filter(({ check }) => checksWithFindings.has(check)).length;
  const skippedCount = skipped.length - incompleteCount;
  const total = checksWithFindings.size + passedCount + skippedCount;
  const counts = formatList([
    `${checksWithFindings.size} with findings${incompleteCount ? ` (${incompleteCount} incomplete)` : ""}`,
    `${passedCount} passed`,
    `${skippedCount} skipped`,
  ]);
  const silencedCount = findings.filter(({ silence }) => silence).length;
  return [
    isViewUpToDate ? "" : "The data is not live, so these are the last known results.",
    `${pluralize(total, "check")}: ${counts}.`,
    silencedCount > 0 ? `${pluralize(silencedCount, "finding is", "findings are")} silenced.` : "",
  ].join(" ");
}

/** Returns "" if the results of the security checks are available. */
function explainMissingSecurityChecks({ store, playback, permissions }: ViewState): string {
  if (store.value("security")) return "";
  if (playback) return "Security checks are not shown during time travel.";
  return permissions.has("health.security")
    ? "The security checks have not been loaded."
    : "Security checks are not shown to your role.";
}
