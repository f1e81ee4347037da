export {
  getDisplayedSeverity,
  getDisplayedStatus,
  getHealthBadge,
  getLeadingProblem,
  INCIDENT_PARAM,
  PROBLEM_PARAM,
  renderHealthBanner,
  renderProblemMarker,
  renderStatusLabel,
  SubjectProblems,
} from "./problems";
export { renderAlertButton, suggestServiceRule } from "./rule_actions";

/** Defines `<zs-health-page>`. Its code is loaded on demand, because other pages need only the exports above. */
export const loadHealthPage = (): Promise<unknown> => import("./page");
