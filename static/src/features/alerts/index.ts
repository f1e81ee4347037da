export { renderAlertBadge } from "./alert_badge";

/** Defines `<zs-alerts-page>`. Its code is loaded on demand, because other pages need only the badge. */
export const loadAlertsPage = (): Promise<unknown> => import("./page");
