export { EventFeed, isBurst, renderEvents } from "./event_feed";
