export { ReconfigButton, ReconfigDialog } from "./reconfig_dialog";
export { SERVER_COLUMNS } from "./server_columns";
export { renderServerPane, ServerPane } from "./server_pane";

/** Defines `<zs-servers-page>`. Its code is loaded on demand, because the overview does not need it. */
export const loadServersPage = (): Promise<unknown> => import("./page");
