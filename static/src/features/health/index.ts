export { CriticalBanner } from "./critical_banner";
export { FINDING_PARAM } from "./finding_link";
export { getActiveFindings, getReports, isQuorumLoss } from "./findings";
export { getHealthBadge } from "./health_badge";
export { formatFindingCount, renderFindingText } from "./labels";
export { renderFindingMarker, SubjectFindings } from "./subject_findings";

/** Defines `<zs-health-page>`. Its code is loaded on demand, because other pages need only the exports above. */
export const loadHealthPage = (): Promise<unknown> => import("./page");
