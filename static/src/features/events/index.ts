export { EventFeed, formatInterval, isBurst, renderEvents } from "./event_feed";
