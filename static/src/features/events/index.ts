export { ChangeTable } from "./change_table";
export { EventFeed, formatInterval, isBurst, renderEvents } from "./event_feed";
