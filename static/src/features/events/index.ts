export { ChangeTable } from "./change_table";
export { EventFeed, formatInterval, isChangeSummary, renderEvents } from "./event_feed";

/** Defines `<zs-activity-page>`. */
export const loadActivityPage = (): Promise<unknown> => import("./page");
