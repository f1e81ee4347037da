// Collects and sorts findings, which are the problems that health checks have detected. They arrive in two reports,
// `health` and `security`, which `App` keeps up to date in the store.
import type { Finding, Health } from "../../live/protocol";
import type { ViewState } from "../../live/view";

export type FindingSeverity = Finding["severity"];

const SEVERITIES: readonly FindingSeverity[] = ["critical", "warning", "info"];

/** Among critical findings, those that can take the whole ensemble down come first, in this order. */
const OUTAGE_CHECKS = ["quorum-lost", "session-close-size"];

export const isQuorumLoss = ({ check }: Finding): boolean => check === "quorum-lost";

/** Returns the reports that have loaded. Not every user is allowed to see the security report. */
export function getReports({ store }: ViewState): Health[] {
  return [store.value("health"), store.value("security")].filter((report) => report !== null);
}

/** Returns all findings, the most urgent first and the silenced ones last. */
export function getFindings(view: ViewState): Finding[] {
  return getReports(view)
    .flatMap(({ findings = {} }) => Object.values(findings))
    .sort(
      (a, b) =>
        Number(Boolean(a.silence)) - Number(Boolean(b.silence)) ||
        SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity) ||
        getOutageRank(a) - getOutageRank(b) ||
        (getShareOfLimit(b) ?? 0) - (getShareOfLimit(a) ?? 0) ||
        a.id.localeCompare(b.id),
    );
}

/** Returns a sort key that puts critical findings of `OUTAGE_CHECKS` first. All other findings rank equally. */
function getOutageRank({ check, severity }: Finding): number {
  const index = OUTAGE_CHECKS.indexOf(check);
  return severity === "critical" && index >= 0 ? index : OUTAGE_CHECKS.length;
}

/** Returns the findings of one severity that are not silenced. */
export function getActiveFindings(view: ViewState, severity: FindingSeverity): Finding[] {
  return getFindings(view).filter((finding) => finding.severity === severity && !finding.silence);
}

/** Returns the measured value as a fraction of its limit, or null if there is no limit. */
export function getShareOfLimit({ measurement }: Finding): number | null {
  return measurement?.limit ? measurement.value / measurement.limit : null;
}
