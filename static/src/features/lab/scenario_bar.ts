import { html, nothing, type TemplateResult } from "lit";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import { getActiveRun, getScenarios } from "./scenario_run";
import "./scenario_bar.css";

/** Renders the progress or the failure of "Reset lab". */
export function renderResetBar(view: ViewState): TemplateResult | typeof nothing {
  const reset = getScenarios(view)?.reset;
  if (!reset || reset.state === "done") return nothing;
  if (reset.state === "failed") return html`<p class="scenario-bar has-failed" role="alert">${reset.message}</p>`;
  return html`<p class="scenario-bar" role="status">
    ${icon("i-undo")}<b>Resetting the lab</b> ${reset.message}…
    <progress aria-label="Progress of the reset" value=${reset.progress ?? 0}></progress>
  </p>`;
}

/** Renders the line that leads from any other page back to the current scenario, or else the progress of a reset. */
export function renderScenarioBar(view: ViewState): TemplateResult | typeof nothing {
  const run = getActiveRun(view);
  if (!run) return renderResetBar(view);
  if (run.state === "resetting")
    return html`<p class="scenario-bar" role="status">${icon("i-undo")}<b>${run.title}</b> Undoing the scenario…</p>`;
  return html`<p class="scenario-bar" role="status">
    ${icon("i-play")}<b>${run.title}</b> ${run.step ? `Step ${run.step.number}` : nothing}
    <button class="btn-quiet" @click=${() => view.dispatch({ type: "navigate", page: "overview" })}>
      Show the scenario
    </button>
  </p>`;
}
