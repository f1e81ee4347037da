// The indicator in the top bar that shows whether the page's data is live.
//
// "DATA DIRECTORY" means that the data comes from ZooKeeper's files. During time travel (`view.playback`), the page
// shows a recorded state.
import { type SVGTemplateResult, svg, type TemplateResult, html, nothing } from "lit";
import { formatAge, formatDate, formatTimeOfDay } from "../format/times";
import { isPlayingScenario } from "../live/overview";
import type { ConnectionStatus, ViewState } from "../live/view";
import { formatExactTime, formatReturnLabel } from "../playback/point_in_time";
import { icon } from "../ui/icons";
import "./connection_indicator.css";

const CLOCK_INTERVAL_MS = 250;

/**
 * Returns how often to render so that the displayed duration of an outage stays current, or 0 if no timer is needed.
 * Playback needs no timer, because each of its frames causes a render.
 */
export function getConnectionClockIntervalMs({ playback, connection }: ViewState): number {
  return playback || ["LIVE", "ON DEMAND", "DATA DIRECTORY"].includes(connection.state) ? 0 : CLOCK_INTERVAL_MS;
}

type IndicatorStyle = "live" | "wait" | "stale" | "read-only" | "no-quorum" | "gone";

/** Formats the state with its age or the time until the next retry. */
export function formatConnectionState(connection: ConnectionStatus, now: number): string {
  switch (connection.state) {
    case "STALE":
    case "CATCHING UP":
    case "BRIDGE DOWN":
      return `${connection.state} ${formatAge(now - connection.since)}`;
    case "OFFLINE":
      return connection.retryAt === null
        ? "OFFLINE"
        : `OFFLINE, retry in ${secondsUntilRetry(connection.retryAt, now)} s`;
    default:
      return connection.state;
  }
}

/** Counts down to a retry. The result is at least 1, because "retry in 0 s" would suggest that it has happened. */
export function secondsUntilRetry(retryAt: number, now: number): number {
  return Math.max(1, Math.ceil((retryAt - now) / 1000));
}

const INDICATOR_STYLES: Record<ConnectionStatus["state"], IndicatorStyle> = {
  LIVE: "live",
  CONNECTING: "wait",
  STALE: "stale",
  "CATCHING UP": "stale",
  "READ-ONLY": "read-only",
  "ON DEMAND": "live",
  "DATA DIRECTORY": "read-only",
  "NO QUORUM": "no-quorum",
  "BRIDGE DOWN": "gone",
  OFFLINE: "gone",
};
const STATE_ICONS: Record<IndicatorStyle, SVGTemplateResult> = {
  live: svg`<circle cx="6" cy="6" r="5" fill="currentColor"></circle>`,
  wait: svg`<circle cx="6" cy="6" r="4.5" fill="none" stroke="currentColor" stroke-width="2"></circle>`,
  stale: svg`<circle cx="6" cy="6" r="4.5" fill="none" stroke="currentColor" stroke-width="2"
    stroke-dasharray="3 2"></circle>`,
  "read-only": svg`<path d="M2 6H10V11H2ZM4 6V4a2 2 0 0 1 4 0V6"
    fill="none" stroke="currentColor" stroke-width="1.75"></path>`,
  "no-quorum": svg`<path d="M6 1L11.5 11H.5Z" fill="currentColor"></path>`,
  gone: svg`<path d="M2 2L10 10M10 2L2 10" stroke="currentColor" stroke-width="2.4" stroke-linecap="round"></path>`,
};
const renderStateIcon = (state: ConnectionStatus["state"]): TemplateResult =>
  html`<svg class="status-icon" viewBox="0 0 12 12" aria-hidden="true">${STATE_ICONS[INDICATOR_STYLES[state]]}</svg>`;

/** Renders the connection state and the Freeze button in the top bar, or the displayed time during time travel. */
export function renderConnectionIndicator(view: ViewState): TemplateResult | typeof nothing {
  const { connection, playback } = view;
  // A scenario's pictures are recorded, not live. The banner still reports a lost connection.
  if (isPlayingScenario(view)) return nothing;
  if (playback) return renderPlaybackIndicator(view, playback.liveStatus);
  const freezeButton = html`<button
    class="toggle"
    data-tooltip="Freeze the view${view.status?.on_demand ? "" : ". Changes are still recorded"}"
    @click=${() => view.dispatch({ type: "toggle-freeze" })}
  >
    ${icon("i-freeze")}<span class="toggle-label">Freeze</span>
  </button>`;
  return html`<span class="connection" data-state=${INDICATOR_STYLES[connection.state]}>
    <span class="state" tabindex="0" data-tooltip=${connection.reason}
      >${renderStateIcon(connection.state)}<span class="state-label"
        >${formatConnectionState(connection, view.serverNow)}</span
      ></span
    >
    ${view.status?.data_directory ? nothing : freezeButton}
  </span>`;
}

/**
 * Renders the displayed time. `liveStatus` is the status of the real connection, or null if the page is a saved
 * recording, which has no connection. If the real connection has a problem, the "Back to live" button names that
 * problem instead of showing its usual label.
 */
function renderPlaybackIndicator(view: ViewState, liveStatus: ConnectionStatus | null): TemplateResult {
  if (!liveStatus) {
    const day = formatDate(view.now);
    return html`<span class="connection" data-state="past"
      ><span class="state" data-tooltip="This page is a recording"
        >${icon("i-clock")}<span class="state-label">Recording, ${day} ${formatTimeOfDay(view.now)}</span></span
      ></span
    >`;
  }
  const returnLabel = formatReturnLabel(view);
  const isConnected = ["LIVE", "ON DEMAND", "DATA DIRECTORY"].includes(liveStatus.state);
  return html`<span class="connection" data-state="past">
    <span class="state" data-tooltip="Time travel: the point in time shown"
      >${icon("i-clock")}<span class="state-label">${formatExactTime(view.now, view.serverNow)}</span></span
    >
    <button class="toggle" data-tooltip="${returnLabel} (Esc)" @click=${() => view.dispatch({ type: "go-live" })}>
      ${icon("i-x")}<span class="toggle-label"
        >${isConnected ? returnLabel : `Now ${liveStatus.state}`} <kbd>Esc</kbd></span
      >
    </button>
  </span>`;
}
