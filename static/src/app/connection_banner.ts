import { type TemplateResult, nothing, html } from "lit";
import { customElement } from "lit/decorators.js";
import { ACCEPT_ENSEMBLE } from "../features/overview";
import { formatAge, formatTimeOfDay } from "../format/times";
import type { ConnectionStatus, ViewState } from "../live/view";
import { AppComponent } from "../ui/app_component";
import { ClockController } from "../ui/clock_controller";
import { icon } from "../ui/icons";
import { getConnectionClockIntervalMs, secondsUntilRetry } from "./connection_indicator";
import { renderOutageNote } from "./outage_note";

const TITLES: Record<Exclude<ConnectionStatus["state"], "LIVE" | "DATA DIRECTORY">, string> = {
  OFFLINE: "Offline",
  // The bridge is the backend process that talks to ZooKeeper.
  "BRIDGE DOWN": "Bridge down",
  CONNECTING: "Connecting",
  "NO QUORUM": "No quorum",
  STALE: "Stale data",
  "CATCHING UP": "Catching up",
  "READ-ONLY": "Read-only",
};

/** These problems mean that the ensemble has lost changes that Zooscope has already seen. */
const ROLLBACK_PROBLEM_CODES = ["restored", "moved-backwards"];

/** Explains why the data is not live, or warns of a problem such as a missing chroot or a restored ensemble. */
@customElement("zs-connection-banner")
export class ConnectionBanner extends AppComponent {
  constructor() {
    super();
    new ClockController(this, () => getConnectionClockIntervalMs(this.view));
  }

  protected override render(): unknown {
    return renderConnectionBanner(this.view);
  }
}

export function renderConnectionBanner(view: ViewState): TemplateResult | typeof nothing {
  const { connection } = view;
  const now = view.playback ? view.now : view.serverNow;
  // Data that comes from the files of a ZooKeeper data directory has its own banner.
  if (connection.state === "DATA DIRECTORY") return nothing;
  if (connection.state === "LIVE")
    return connection.hasWarning
      ? html`<div class="connection-banner" data-connection="LIVE">
          ${icon("i-warn")}
          <p>${connection.reason}</p>
          ${renderAcceptButton(view)}
        </div>`
      : nothing;
  const hasData = view.diagram !== null || view.ensemble !== null;
  const isFirstConnection = connection.state === "CONNECTING" && !hasData;
  // `connection.stale` means that the browser receives no updates from the backend.
  const isDataFrozen = hasData && connection.stale;
  const retryAt = connection.state === "OFFLINE" ? connection.retryAt : null;
  return html`<div class="connection-banner" data-connection=${connection.state}>
    ${icon(connection.state === "CONNECTING" ? "i-info" : "i-warn")}
    <p>
      <b>${TITLES[connection.state]}${isFirstConnection ? nothing : formatDurationSuffix(connection, now)}.</b>
      ${connection.reason} ${retryAt === null ? nothing : `Retrying in ${secondsUntilRetry(retryAt, now)}\u00a0s.`}
      ${isDataFrozen ? html`Showing the last known state.` : nothing} ${renderOutageNote(view)}
    </p>
    ${renderAcceptButton(view)}
  </div>`;
}

/** Returns the text that follows the title and says how long the state has lasted. */
function formatDurationSuffix({ state, since }: ConnectionStatus, now: number): string {
  const age = formatAge(now - since);
  return state === "CATCHING UP" ? `: the data is ${age} old` : ` since ${formatTimeOfDay(since)}, for ${age}`;
}

/** Renders the button with which an operator accepts the ensemble's state after a rollback. */
function renderAcceptButton({
  status,
  permissions,
  connection,
  runningActions,
  dispatch,
}: ViewState): TemplateResult | typeof nothing {
  const hasRolledBack = ROLLBACK_PROBLEM_CODES.includes(status?.problem?.code ?? "");
  if (!hasRolledBack || !permissions.has(ACCEPT_ENSEMBLE.method) || connection.stale) return nothing;
  // Running actions are listed as "METHOD ID", and this action has an empty ID.
  const isRunning = runningActions.has(`${ACCEPT_ENSEMBLE.method} `);
  return html`<button
    class="btn-small"
    aria-busy=${isRunning}
    @click=${() => dispatch({ type: "run-action", method: ACCEPT_ENSEMBLE.method, id: "" })}
  >
    ${icon(ACCEPT_ENSEMBLE.icon)}${ACCEPT_ENSEMBLE.label}
  </button>`;
}
