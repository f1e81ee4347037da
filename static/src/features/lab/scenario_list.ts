// A scenario is a scripted experiment in the lab, and a run is one execution of a scenario.
import { html, nothing, type TemplateResult } from "lit";
import { live } from "lit/directives/live.js";
import { escapeInvisible } from "../../format/names";
import { formatTimeOfDay } from "../../format/times";
import type { FinishedRun, Scenario, Scenarios } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import { getScenarios, isRunActive } from "../classroom";
import { renderRunDetails } from "./run_details";
import { RUN_STATUSES } from "./run_status";
import { renderRunButton } from "./scenario_controls";
import "./scenario_list.css";
import "./run_details.css";
import "./run_steps.css";

interface ScenarioListOptions {
  /** Whether a run leaves the lab in its final state for inspection, instead of resetting the lab at once. */
  holdsEndState: boolean;
  onHoldsEndStateChange: (value: boolean) => void;
}

/** Renders the section of the lab page with the available scenarios and the current run. */
export function renderScenarioList(view: ViewState, options: ScenarioListOptions): TemplateResult | typeof nothing {
  const scenarios = getScenarios(view);
  if (!scenarios?.order.length) return nothing;
  return html`<section class="lab-section scenarios" id="scenarios" tabindex="-1" aria-labelledby="scenarios-title">
    <h2 id="scenarios-title">Scenarios</h2>
    <p class="lab-hint">Each scenario runs an experiment, checks how ZooKeeper responds, and then resets the lab.</p>
    ${view.permissions.has("scenario.run") ? renderEndStateCheckbox(options) : nothing}
    <div class="scenarios-layout">
      ${scenarios.current ? renderRunDetails(view, scenarios.current) : nothing}
      <ol class="scenario-list">
        ${scenarios.order.map((name) => renderScenario(view, scenarios, scenarios.available[name]!, options))}
      </ol>
    </div>
  </section>`;
}

function renderEndStateCheckbox({ holdsEndState, onHoldsEndStateChange }: ScenarioListOptions): TemplateResult {
  const handleChange = (event: Event) => onHoldsEndStateChange((event.target as HTMLInputElement).checked);
  return html`<label class="scenario-option"
    ><input type="checkbox" .checked=${live(holdsEndState)} @change=${handleChange} />Keep the end state
    <small>for up to 10 minutes, or until you reset it</small></label
  >`;
}

function renderScenario(
  view: ViewState,
  { current, past = [] }: Scenarios,
  scenario: Scenario,
  options: ScenarioListOptions,
): TemplateResult {
  const isActive = isRunActive(current) && current?.name === scenario.name;
  // `past` lists the finished runs, newest first.
  const lastRun = isActive ? undefined : past.find((run) => run.name === scenario.name);
  const blockedReason = isActive ? undefined : scenario.blocked_reason;
  return html`<li data-running=${isActive}>
    <div>
      <h3>${escapeInvisible(scenario.title)}${lastRun ? renderLastResult(lastRun) : nothing}</h3>
      <p>${escapeInvisible(scenario.description)}</p>
      ${blockedReason ? html`<p class="scenario-blocked">${escapeInvisible(blockedReason)}</p>` : nothing}
      ${renderCommands(scenario)}
    </div>
    ${renderRunButton(view, scenario.name, options)}
  </li>`;
}

function renderLastResult(run: FinishedRun): TemplateResult {
  const { iconName, label } = RUN_STATUSES[run.state];
  const tooltip = `at ${formatTimeOfDay(run.ended_at)}. ${escapeInvisible(run.message ?? "")}`;
  return html`<span class="scenario-last" data-state=${run.state} data-tooltip=${tooltip}
    >${icon(iconName)}${label}</span
  >`;
}

/** Renders the shell commands that start a lab in which the scenario can run. */
function renderCommands(scenario: Scenario): TemplateResult | typeof nothing {
  const [dashboardCommand, terminalCommand] = scenario.commands ?? [];
  if (!dashboardCommand || !terminalCommand) return nothing;
  return html`<dl class="scenario-commands">
    <div>
      <dt>With the dashboard:</dt>
      <dd><code>${escapeInvisible(dashboardCommand)}</code></dd>
    </div>
    <div>
      <dt>In the terminal only:</dt>
      <dd><code>${escapeInvisible(terminalCommand)}</code></dd>
    </div>
  </dl>`;
}
