// Shows the progress and the result of a run, which is one execution of a scenario. A run is "holding" when it has
// finished and keeps the lab in its end state until a reset.

import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import { formatDuration, formatTimeOfDay } from "../../format/times";
import type { Check, ScenarioRun, Step } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import { isRunActive, renderScenarioTable } from "../classroom";
import { formatResetCountdown, isWaitingForLecturer, RUN_STATUSES } from "./run_status";
import { renderCancelButton, renderResetButton } from "./scenario_controls";

const WAITING_STATUS = { iconName: "i-pause", label: "waiting for the lecturer" };

const STEP_ICONS: Record<NonNullable<Step["state"]>, string> = { running: "i-right", done: "i-check", failed: "i-x" };

/** Renders the steps, checks and result of a scenario run. */
export function renderRunDetails(view: ViewState, run: ScenarioRun): TemplateResult {
  const { iconName, label } = isWaitingForLecturer(view, run) ? WAITING_STATUS : RUN_STATUSES[run.state];
  const time = renderDurationOrCountdown(run, view.now);
  const steps = (run.steps ?? []).map((step, index) => renderStep(run, step, index, view.now));
  return html`<article class="run-details" data-state=${run.state} aria-labelledby="run-title">
    <header>
      <h3 id="run-title">${escapeInvisible(run.title)}</h3>
      <p class="run-state" role="status">${icon(iconName)}<b>${label}</b><span>${time}</span></p>
      ${run.state === "holding" ? renderResetButton(view, run) : renderCancelButton(view, run)}
    </header>
    ${run.message ? html`<p class="run-message">${escapeInvisible(run.message)}</p>` : nothing}
    ${
      steps.length
        ? html`<ol class="run-steps">
            ${steps}
          </ol>`
        : nothing
    }
    <footer>Started at ${formatTimeOfDay(run.started_at)} by ${escapeInvisible(run.user)}.</footer>
  </article>`;
}

function renderDurationOrCountdown(run: ScenarioRun, now: number): unknown {
  if (run.state !== "holding") return formatDuration((run.ended_at ?? now) - run.started_at);
  const countdown = formatResetCountdown(run, now);
  return countdown ? html`reset in <time role="timer">${countdown}</time>` : nothing;
}

function renderStep(run: ScenarioRun, step: Step, index: number, now: number): TemplateResult {
  const state = step.state ?? "running";
  const checks = (run.checks ?? []).filter((check) => check.step === index);
  const tables = (run.tables ?? []).filter((table) => table.step === index);
  const elapsedMs = state === "running" && isRunActive(run) ? Math.max(0, now - step.at) : null;
  const durationMs = step.duration_ms ?? elapsedMs;
  const duration = durationMs === null ? nothing : html`<time>${formatDuration(durationMs)}</time>`;
  return html`<li data-state=${state} aria-current=${state === "running" ? "step" : nothing}>
    <span class="run-step-icon" data-tooltip=${state}
      >${icon(STEP_ICONS[state])}<span class="visually-hidden">${state}: </span></span
    >
    <div>
      <p class="run-step-title"><span>${escapeInvisible(step.description)}</span>${duration}</p>
      ${step.result ? html`<p class="run-step-result">${escapeInvisible(step.result)}</p>` : nothing}
      ${
        checks.length
          ? html`<ul class="run-checks">
              ${checks.map(renderCheck)}
            </ul>`
          : nothing
      }
      ${tables.map(renderScenarioTable)}
    </div>
  </li>`;
}

function renderCheck({ description, expected, actual, passed }: Check): TemplateResult {
  const expectation = expected === actual ? nothing : html` <small>(expected ${escapeInvisible(expected)})</small>`;
  return html`<li data-passed=${passed}>
    ${icon(passed ? "i-check" : "i-x")}<span class="visually-hidden">${passed ? "Passed: " : "Failed: "}</span>
    <span>${escapeInvisible(description)}: <b>${escapeInvisible(actual)}</b>${expectation}</span>
  </li>`;
}
