// The one-line progress bar of a run, which is one execution of a scenario. A run is "holding" when it has finished and
// keeps the lab in its end state until a reset.

import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { escapeInvisible } from "../../format/names";
import type { ScenarioRun } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import { icon } from "../../ui/icons";
import { describeRun, getRecentRun, isRunActive } from "../classroom";
import { HIGHLIGHT_LEAD_MS } from "../overview";
import { formatResetCountdown, isWaitingForLecturer, RUN_STATUSES } from "./run_status";
import { focusScenarios, renderResetButton } from "./scenario_controls";
import "./scenario_bar.css";

/** Shows the progress of the current scenario on pages other than the lab page. */
@customElement("zs-scenario-bar")
export class ScenarioBar extends AppComponent {
  constructor() {
    super();
    new ClockController(this);
  }

  protected override render(): TemplateResult | typeof nothing {
    const run = getRecentRun(this.view);
    if (!run) return nothing;
    const resetButton = run.state === "holding" ? renderResetButton(this.view, run) : nothing;
    return html`<p class="scenario-bar" data-state=${run.state} role="status">
      ${icon(RUN_STATUSES[run.state].iconName)}<b>${escapeInvisible(run.title)}</b>
      <span class="scenario-progress">${this.renderProgress(run)}</span>
      <span class="scenario-step">${escapeInvisible(describeRun(run))}</span>
      ${resetButton} ${this.renderReplayButton(run)}
      <button class="scenario-all-steps" @click=${this.showSteps}>All steps</button>
    </p>`;
  }

  private renderProgress(run: ScenarioRun): unknown {
    const { label } = RUN_STATUSES[run.state];
    if (run.state === "holding")
      return html`${label}, <time role="timer">${formatResetCountdown(run, this.view.now)}</time>`;
    return isRunActive(run) ? `step ${run.steps?.length ?? 0}` : label;
  }

  /**
   * Offers a slow-motion replay of the run's main event, starting just before it. `highlight_at` is the time of that
   * event. It is set only if the event was too brief to see.
   */
  private renderReplayButton({ highlight_at: highlightAt, state }: ScenarioRun): TemplateResult | typeof nothing {
    const { view } = this;
    if (highlightAt === undefined || state === "running" || !view.recording || view.playback) return nothing;
    const replay = () => view.dispatch({ type: "seek", at: highlightAt - HIGHLIGHT_LEAD_MS, slowMotion: true });
    return html`<button class="btn-quiet" @click=${replay}>${icon("i-play")}Replay in slow motion</button>`;
  }

  private readonly showSteps = (): void => {
    this.view.dispatch({ type: "navigate", page: "lab" });
    // The lab page has been rendered by the time this callback runs.
    requestAnimationFrame(focusScenarios);
  };
}

/** Renders the bar if there is a recent run. While the run waits on a question to the class, the bar is hidden. */
export function renderScenarioBar(view: ViewState): TemplateResult | typeof nothing {
  const run = getRecentRun(view);
  return run && !isWaitingForLecturer(view, run) ? html`<zs-scenario-bar></zs-scenario-bar>` : nothing;
}
