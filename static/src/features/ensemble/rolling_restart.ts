import { html, nothing, type TemplateResult } from "lit";
import type { RestartServers } from "../../api/endpoints";
import { escapeInvisible, renderMessage } from "../../format/names";
import { formatShortServerId, isStandalone } from "../../format/servers";
import { formatDuration, formatTimeOfDay } from "../../format/times";
import type { Problem, RestartedServer, RollingRestart } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import { renderSnippet } from "../../ui/snippet";
import { ROLLING_RESTART } from "../actions";
import { getDisplayedSeverity, renderStatusLabel } from "../health";
import "./rolling_restart.css";

interface RestartRequest {
  body?: RestartServers;
}

// One API method starts and controls a rolling restart. A request without a body starts it.
const METHOD = "ensemble.restart";
const START_REQUEST: RestartRequest = {};
const CANCEL_REQUEST: RestartRequest = { body: { action: "cancel" } };
const skipRequest = (serverId: string): RestartRequest => ({ body: { action: "skip", id: serverId } });
const confirmRequest = (serverId: string): RestartRequest => ({ body: { action: "confirm", id: serverId } });

/** The target ID of an action that applies to the whole ensemble. */
const NO_TARGET = "";

/** Renders the progress and the next step of a running rolling restart, with buttons for users who may control it. */
export function renderRollingRestart(view: ViewState, restart: RollingRestart | undefined): unknown {
  if (!restart || restart.ended_at !== undefined) return nothing;
  const canControl = view.permissions.has(METHOD) && !view.connection.stale;
  const startedPrefix = restart.user ? `started by ${escapeInvisible(restart.user)} at` : "since";
  const servers = Object.entries(restart.servers).map(
    ([id, server]) =>
      html`<li data-state=${server.state ?? "pending"} ?data-next=${id === restart.next_server}>
        <b>${formatShortServerId(id)}</b> ${formatProgress(server, view.now)}
      </li>`,
  );
  return html`<section class="restart" aria-labelledby="restart-title">
    <header class="status-header">
      <h2 id="restart-title">Rolling restart</h2>
      <p>${startedPrefix} ${formatTimeOfDay(restart.started_at)}</p>
    </header>
    <p class="restart-message" data-safe=${restart.can_restart_next} role="status">
      ${icon(restart.can_restart_next ? "i-right" : "i-clock")}<span>${escapeInvisible(restart.message)}</span>
    </p>
    ${restart.problems?.map(renderProblem)}
    <ol class="restart-servers">
      ${servers}
    </ol>
    ${canControl ? renderControls(view, restart) : nothing}
  </section>`;
}

/** Renders the start button, unless a restart is running. */
export function renderRollingRestartButton(view: ViewState, lastRestart: RollingRestart | undefined): unknown {
  const isRunning = lastRestart && lastRestart.ended_at === undefined;
  if (isRunning || !view.permissions.has(METHOD) || isStandalone(view.ensemble?.servers)) return nothing;
  // Zooscope controls the server processes only in the demo lab.
  const description = view.status?.lab
    ? "Zooscope restarts the servers one at a time, the leader last."
    : "You restart the servers one at a time. Zooscope shows which is next and when it is safe.";
  const lastResult =
    lastRestart?.ended_at === undefined
      ? nothing
      : html`<br />Last rolling restart, ${formatTimeOfDay(lastRestart.ended_at)}:
          ${escapeInvisible(lastRestart.message)}`;
  const label = html`${icon(ROLLING_RESTART.icon)}${ROLLING_RESTART.label}…`;
  return html`<div class="ensemble-action">
    ${renderButton(view, label, START_REQUEST)}
    <p>${description} ${lastResult}</p>
  </div>`;
}

function renderProblem(problem: Problem): TemplateResult {
  const { message, remedy, snippet } = problem;
  return html`<div class="restart-problem">
    <p>${renderStatusLabel(getDisplayedSeverity(problem))} <b>${renderMessage(message)}</b></p>
    <p>${renderMessage(remedy)}</p>
    ${snippet ? renderSnippet(snippet) : nothing}
  </div>`;
}

function renderControls(view: ViewState, { next_server: next = "", problems }: RollingRestart): TemplateResult {
  const name = `server ${escapeInvisible(next)}`;
  return html`<div class="restart-buttons">
    ${next ? renderButton(view, `Skip ${name}`, skipRequest(next)) : nothing}
    ${renderButton(view, html`${icon("i-stop")}Cancel rolling restart`, CANCEL_REQUEST)}
    ${problems?.length ? renderButton(view, `Continue with ${name} anyway`, confirmRequest(next)) : nothing}
  </div>`;
}

function renderButton(view: ViewState, label: unknown, request: RestartRequest): unknown {
  // The keys of `runningActions` are "<method> <target ID>".
  const isBusy = view.runningActions.has(`${METHOD} ${NO_TARGET}`);
  const run = () => {
    if (!isBusy) view.dispatch({ type: "run-action", method: METHOD, id: NO_TARGET, ...request });
  };
  return html`<button class="btn-small" ?disabled=${view.connection.stale} aria-busy=${isBusy} @click=${run}>
    ${label}
  </button>`;
}

function formatProgress(server: RestartedServer, now: number): string {
  const { state, down_at: downAt, up_at: upAt } = server;
  if (server.is_unconfirmed) return "rejoined, restart unconfirmed";
  if (state === "restarting") return `restarting for ${formatDuration(now - (downAt ?? now))}`;
  if (state === "restarted" && downAt !== undefined && upAt !== undefined) {
    return `restarted in ${formatDuration(upAt - downAt)}`;
  }
  return state ?? "pending";
}
