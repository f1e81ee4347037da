import type { Alert, Alerts } from "./protocol";
import type { ViewState } from "./view";

/** The name under which the browser subscribes to the alerts. */
export const ALERTS = "alerts";
const SEVERITIES: readonly Alert["severity"][] = ["critical", "warning", "info"];

/**
 * Returns the firing alerts, the most severe first, and then the oldest first. Recovering alerts come last. An alert is
 * recovering if its condition has cleared, but too recently for the alert to be resolved.
 */
export const getFiringAlerts = (alerts: Alerts | null): Alert[] =>
  Object.values(alerts?.firing ?? {}).sort(
    (a, b) =>
      Number(a.recovering ?? false) - Number(b.recovering ?? false) ||
      SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity) ||
      a.fired_at - b.fired_at,
  );

/** Returns the firing alerts, most severe first, without those that are already recovering. */
export const getActiveAlerts = (view: ViewState): Alert[] =>
  getFiringAlerts(view.store.value(ALERTS)).filter(({ recovering }) => !recovering);
