import { html, nothing, type TemplateResult } from "lit";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import { getActiveRun } from "./scenario_run";
import "./scenario_bar.css";

/** Renders the line that leads from any other page back to the current scenario. */
export function renderScenarioBar(view: ViewState): TemplateResult | typeof nothing {
  const run = getActiveRun(view);
  if (!run) return nothing;
  if (run.state === "resetting")
    return html`<p class="scenario-bar" role="status">${icon("i-undo")}<b>${run.title}</b> Resetting the lab…</p>`;
  return html`<p class="scenario-bar" role="status">
    ${icon("i-play")}<b>${run.title}</b> ${run.step ? `Step ${run.step.number}` : nothing}
    <button class="btn-quiet" @click=${() => view.dispatch({ type: "navigate", page: "overview" })}>
      Show the scenario
    </button>
  </p>`;
}
