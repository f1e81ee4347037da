export { ChangeTable } from "./change_table";
export { EventFeed, formatInterval, isBurst, renderEvents } from "./event_feed";

/** Defines `<zs-activity-page>`. */
export const loadActivityPage = (): Promise<unknown> => import("./page");
