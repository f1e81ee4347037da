import { type TemplateResult, nothing, html } from "lit";
import { customElement } from "lit/decorators.js";
import { formatAge, formatTimeOfDay } from "../format/times";
import type { ConnectionStatus, ViewState } from "../live/view";
import { AppComponent } from "../ui/app_component";
import { ClockController } from "../ui/clock_controller";
import { icon } from "../ui/icons";
import { renderAcceptRollbackButton } from "./accept_rollback_button";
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
  // Data that comes from the files of a ZooKeeper data directory has its own banner.
  if (connection.state === "DATA DIRECTORY") return nothing;
  if (connection.state === "LIVE")
    return connection.hasWarning
      ? html`<div class="connection-banner" data-connection="LIVE">
          ${icon("i-warn")}
          <p>${connection.reason}</p>
          ${renderAcceptRollbackButton(view)}
        </div>`
      : nothing;
  return renderNotLiveBanner(view, TITLES[connection.state]);
}

/** Says since when and why the data is not live, and when the next attempt to connect is due. */
function renderNotLiveBanner(view: ViewState, title: string): TemplateResult {
  const { connection } = view;
  // During playback, `connection` is the status at the displayed time (`view.now`) instead of the present.
  const now = view.playback ? view.now : view.serverNow;
  const hasData = view.diagram !== null || view.ensemble !== null;
  const isFirstConnection = connection.state === "CONNECTING" && !hasData;
  const durationSuffix = isFirstConnection ? nothing : formatDurationSuffix(connection, now);
  // `connection.stale` means that the browser receives no updates from the backend.
  const isDataFrozen = hasData && connection.stale;
  const retryAt = connection.state === "OFFLINE" ? connection.retryAt : null;
  return html`<div class="connection-banner" data-connection=${connection.state}>
    ${icon(connection.state === "CONNECTING" ? "i-info" : "i-warn")}
    <p>
      <b>${title}${durationSuffix}.</b>
      ${connection.reason} ${retryAt === null ? nothing : `Retrying in ${secondsUntilRetry(retryAt, now)}\u00a0s.`}
      ${isDataFrozen ? html`Showing the last known state.` : nothing} ${renderOutageNote(view)}
    </p>
    ${renderAcceptRollbackButton(view)}
  </div>`;
}

/** Returns the text that follows the title and says how long the state has lasted. */
function formatDurationSuffix({ state, since }: ConnectionStatus, now: number): string {
  const age = formatAge(now - since);
  return state === "CATCHING UP" ? `: the data is ${age} old` : ` since ${formatTimeOfDay(since)}, for ${age}`;
}
