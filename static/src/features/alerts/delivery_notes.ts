import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import { formatPointInTime } from "../../format/times";
import type { Alerts, Delivery } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";

/** Renders notes on which Zooscope instance sends the alert notifications, and on whether they are delivered. */
export function renderDeliveryNotes(view: ViewState, alerts: Alerts): unknown[] {
  return [
    renderSender(alerts.sender),
    renderUnreachableBridges(view.unreachableBridges),
    renderDelivery("Webhook", alerts.webhook, view.now),
    renderDelivery("Apprise", alerts.notifications, view.now),
  ];
}

/**
 * Redundant instances elect one sender. No note is needed if this instance is the sender or if there is no election.
 */
function renderSender(sender: Alerts["sender"]): unknown {
  switch (sender) {
    case "another":
      return renderNote("Another Zooscope instance sends the notifications.");
    case "unknown":
      return renderNote("It is currently unknown which Zooscope instance sends the notifications.");
    case "nobody":
      return renderWarning(
        "Notifications are not being sent:",
        "no instance could join the sender election. Check the bridge log.",
      );
    default:
      return nothing;
  }
}

/** Warns about redundant bridges that are down. A bridge is a process that monitors ZooKeeper and sends the alerts. */
function renderUnreachableBridges(addresses: readonly string[]): unknown {
  if (!addresses.length) return nothing;
  return renderWarning(
    `Bridge down: ${addresses.join(", ")}.`,
    "If the last bridge also fails, this cluster is not monitored and no alerts are sent.",
  );
}

/** Renders the state of one notification channel. `delivery` is undefined if the channel is not configured. */
function renderDelivery(channel: string, delivery: Delivery | undefined, now: number): unknown {
  if (!delivery) return nothing;
  const { state, queued, dropped, since, reason = "" } = delivery;
  const queuedCount = queued ? ` ${pluralize(queued, "notification")} queued.` : "";
  const droppedCount = dropped ? ` ${pluralize(dropped, "notification")} dropped.` : "";
  const counts = queuedCount + droppedCount;
  if (state === "failing") {
    const start = since ? `, since ${formatPointInTime(since, now)}` : "";
    return renderWarning(`${channel} delivery is failing:`, `${escapeInvisible(reason)}${start}. Retrying.${counts}`);
  }
  const status =
    state === "ok"
      ? "the last delivery succeeded"
      : "untested, because nothing has been delivered since Zooscope started";
  return renderNote(`${channel}: ${status}.${counts}`);
}

function renderNote(text: string): TemplateResult {
  return html`<p class="alerts-note">${text}</p>`;
}

function renderWarning(title: string, text: string): TemplateResult {
  return html`<p class="alerts-note" data-tone="problem">
    ${icon("i-warn")}<span><b>${title}</b> ${text}</span>
  </p>`;
}
