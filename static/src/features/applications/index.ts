export { areStatesCurrent, formatApplicationSummary, getApplicationName, getApplicationState } from "./application";
export { ApplicationList } from "./application_list";
export { ApplicationPane } from "./application_pane";
export { renderProblemsOrStatus } from "./application_status";

/** Defines `<zs-application-page>`, which shows the tables of an application. */
export const loadApplicationPage = (): Promise<unknown> => import("./application_page");
