// The banner that reports connection problems. The browser gets its data from the bridge, which is the process that
// talks to ZooKeeper. If `connection.stale` is set, the browser receives no updates at all. During an outage of the
// ensemble, in contrast, the bridge keeps serving the last state that it knows.
import { type TemplateResult, nothing, html } from "lit";
import { customElement } from "lit/decorators.js";
import { withQuery } from "../api/client";
import { clusterUrl } from "../api/urls";
import { ACCEPT_ENSEMBLE } from "../features/overview";
import { formatAge, formatPointInTime, formatTimeOfDay } from "../format/times";
import { formatStaleLabel, getStaleSince } from "../live/staleness";
import type { ConnectionStatus, ViewState } from "../live/view";
import { AppComponent } from "../ui/app_component";
import { ClockController } from "../ui/clock_controller";
import { icon } from "../ui/icons";
import { getConnectionClockIntervalMs, secondsUntilRetry } from "./connection_indicator";

const TITLES: Record<Exclude<ConnectionStatus["state"], "LIVE" | "DATA DIRECTORY">, string> = {
  OFFLINE: "Offline",
  "BRIDGE DOWN": "Bridge down",
  CONNECTING: "Connecting",
  "NO QUORUM": "No quorum",
  STALE: "Stale data",
  "CATCHING UP": "Catching up",
  "READ-ONLY": "Read-only",
};
const formatDurationSuffix = ({ state, since }: ConnectionStatus, now: number): string =>
  state === "CATCHING UP"
    ? `: the data is ${formatAge(now - since)} old`
    : ` since ${formatTimeOfDay(since)}, for ${formatAge(now - since)}`;
/** These problems mean that the ensemble has lost changes that Zooscope has already seen. */
const ROLLBACK_PROBLEM_CODES = ["restored", "moved-backwards"];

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

/** Explains what is still available during an outage of the ensemble. The demo lab's overview has no space for this. */
function renderOutageNote(view: ViewState): TemplateResult | typeof nothing {
  const { status, connection, permissions, recording, dispatch } = view;
  const staleSince = getStaleSince(view);
  // These pages demonstrate the outage itself, and need the space for their diagram or QR code.
  const isDemonstration = status?.lab && (view.page === "overview" || view.page === "classroom");
  if (staleSince === null || connection.stale || isDemonstration) return nothing;
  // The bridge has no znodes if it was started during the outage.
  const hasLoadedTree = Boolean(status?.znodes);
  if (hasLoadedTree) {
    return html`<span class="outage-note"
      ><b>${formatStaleLabel(view)}</b> You can still browse, search and export.</span
    >`;
  }
  const seek = (): void => dispatch({ type: "seek", at: staleSince });
  const exportUrl = clusterUrl(withQuery("/api/export", { path: "/" }));
  return html`<span class="outage-note">
    Zooscope was started during the outage. Its history ends at ${formatPointInTime(staleSince, view.serverNow)}.
    ${recording ? html`<button class="btn-small" @click=${seek}>Show last recorded state</button>` : nothing}
    ${permissions.has("subtree.export") ? html`<a class="btn-small" href=${exportUrl} download>Export it</a>` : nothing}
  </span>`;
}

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
  const showsDuration = connection.state !== "CONNECTING" || hasData;
  const retryAt = connection.state === "OFFLINE" ? connection.retryAt : null;
  return html`<div class="connection-banner" data-connection=${connection.state}>
    ${icon(connection.state === "CONNECTING" ? "i-info" : "i-warn")}
    <p>
      <b>${TITLES[connection.state]}${showsDuration ? formatDurationSuffix(connection, now) : nothing}.</b>
      ${connection.reason} ${retryAt === null ? nothing : `Retrying in ${secondsUntilRetry(retryAt, now)}\u00a0s.`}
      ${hasData && connection.stale ? html`Showing the last known state.` : nothing} ${renderOutageNote(view)}
    </p>
    ${renderAcceptButton(view)}
  </div>`;
}
