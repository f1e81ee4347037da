import { html, nothing, type TemplateResult } from "lit";
import type { RollingRestartRequest } from "../../api/endpoints";
import { escapeInvisible } from "../../format/names";
import { formatDuration, formatTimeOfDay } from "../../format/times";
import type { RestartedServer, RollingRestart } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import { ROLLING_RESTART } from "../overview";
import { formatShortServerId } from "./server_id";
import "./rolling_restart.css";

/**
 * Renders the progress and the next step of a running rolling restart. All users see it, but the buttons require a
 * permission. `restart.next` is the server to restart next, and `restart.safe` says whether it can be restarted now.
 */
export function renderRollingRestart(view: ViewState, restart: RollingRestart | undefined): unknown {
  if (!restart || restart.ended_at !== undefined) return nothing;
  const canControl = view.permissions.has(ROLLING_RESTART.method) && !view.connection.stale;
  const origin = restart.user ? `started by ${escapeInvisible(restart.user)} at` : "since";
  const servers = Object.entries(restart.servers).map(
    ([id, server]) =>
      html`<li data-state=${server.state ?? "pending"} ?data-next=${id === restart.next}>
        <b>${formatShortServerId(id)}</b> ${formatProgress(server, view.now)}
      </li>`,
  );
  return html`<section class="restart" aria-labelledby="restart-title">
    <header class="status-header">
      <h2 id="restart-title">Rolling restart</h2>
      <p>${origin} ${formatTimeOfDay(restart.started_at)}</p>
    </header>
    <p class="restart-message" data-safe=${restart.safe} role="status">
      ${icon(restart.safe ? "i-right" : "i-clock")}<span>${escapeInvisible(restart.message)}</span>
    </p>
    <ol class="restart-servers">
      ${servers}
    </ol>
    ${canControl ? renderControls(view, restart) : nothing}
  </section>`;
}

/** Renders the start button, unless a restart is running. */
export function renderRollingRestartButton(view: ViewState, lastRestart: RollingRestart | undefined): unknown {
  const isRunning = lastRestart && lastRestart.ended_at === undefined;
  if (isRunning || !view.permissions.has(ROLLING_RESTART.method)) return nothing;
  // Zooscope controls the server processes only in the demo lab.
  const description = view.status?.lab
    ? "Zooscope restarts the servers one at a time, the leader last."
    : "You restart the servers one at a time. Zooscope shows which is next and when it is safe.";
  const lastResult =
    lastRestart?.ended_at === undefined
      ? nothing
      : html`<br />Last rolling restart, ${formatTimeOfDay(lastRestart.ended_at)}:
          ${escapeInvisible(lastRestart.message)}`;
  return html`<div class="ensemble-action">
    ${renderButton(view, html`${icon(ROLLING_RESTART.icon)}${ROLLING_RESTART.label}…`)}
    <p>${description} ${lastResult}</p>
  </div>`;
}

function renderControls(view: ViewState, { next }: RollingRestart): TemplateResult {
  return html`<div class="restart-buttons">
    ${next ? renderButton(view, `Skip server ${escapeInvisible(next)}`, { action: "skip", id: next }) : nothing}
    ${renderButton(view, html`${icon("i-stop")}Cancel rolling restart`, { action: "cancel" })}
  </div>`;
}

/** Renders a button that sends the command in `body` to the running restart. Without `body`, it starts a restart. */
function renderButton(view: ViewState, label: unknown, body?: RollingRestartRequest): unknown {
  const { method } = ROLLING_RESTART;
  // The keys of `runningActions` are "<method> <target ID>". A rolling restart has no target, so its ID is "".
  const isBusy = view.runningActions.has(`${method} `);
  const run = () => {
    if (!isBusy) view.dispatch({ type: "run-action", method: "ensemble.restart", id: "", ...(body && { body }) });
  };
  return html`<button class="btn-small" ?disabled=${view.connection.stale} aria-busy=${isBusy} @click=${run}>
    ${label}
  </button>`;
}

function formatProgress({ state, down_at: downAt, up_at: upAt }: RestartedServer, now: number): string {
  if (state === "restarting") return `restarting for ${formatDuration(now - (downAt ?? now))}`;
  if (state === "restarted" && downAt !== undefined && upAt !== undefined) {
    return `restarted in ${formatDuration(upAt - downAt)}`;
  }
  return state ?? "pending";
}
