export { areStatesCurrent, getApplicationName, getMemberName } from "./application";
export { ApplicationList } from "./application_list";
export { ApplicationPane } from "./application_pane";

/** Defines `<zs-application-page>`, which shows the diagram and the tables of an application. */
export const loadApplicationPage = (): Promise<unknown> => import("./application_page");
