import { html, nothing } from "lit";
import { escapeInvisible } from "../../format/names";
import { formatPointInTime } from "../../format/times";
import { getActiveAlerts } from "../../live/alerts";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import { overviewHooks } from "../overview";
import "./alert_badge.css";

/** Renders the top bar's button that shows the number of firing alerts and opens the Alerts page. */
export function renderAlertBadge(view: ViewState): unknown {
  const alerts = getActiveAlerts(view);
  const [mostSevere] = alerts;
  // The badge is hidden while a class votes on a question, because an alert could reveal the answer.
  if (!mostSevere || overviewHooks.hidesExplanations(view)) return nothing;
  const tooltip = alerts
    .map(({ message, since }) => `${escapeInvisible(message)} Since ${formatPointInTime(since, view.now)}.`)
    .join("\n");
  return html`<button
    class="alert-badge"
    data-severity=${mostSevere.severity}
    data-tooltip=${tooltip}
    @click=${() => view.dispatch({ type: "navigate", page: "alerts" })}
  >
    ${icon("i-warn")}<b>${alerts.length}</b><span>${alerts.length === 1 ? "alert" : "alerts"}</span>
  </button>`;
}
