import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { join } from "lit/directives/join.js";
import type { ViewState } from "../../live/view";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import { icon } from "../../ui/icons";
import { isScenarioActive } from "../classroom";
import { describeFaultBriefly, formatFaultCountdown, getFaults } from "./faults";
import { renderHealAllButton } from "./heal_all_button";
import "./fault_banner.css";

const MAX_LISTED_FAULTS = 2;

/** A banner above the diagram that lists the demo lab's most recent faults, such as network partitions. */
@customElement("zs-fault-banner")
export class FaultBanner extends AppComponent {
  constructor() {
    super();
    new ClockController(this);
  }

  protected override render(): TemplateResult {
    const { view } = this;
    const faults = getFaults(view.lab);
    const items = faults
      .slice(-MAX_LISTED_FAULTS)
      .reverse()
      .map(
        (fault) => html`<b>${describeFaultBriefly(fault)}</b> <span>${formatFaultCountdown(fault, view.now)}</span>`,
      );
    const separator = html`<i aria-hidden="true">·</i>`;
    const unlistedCount = faults.length - items.length;
    return html`<div class="fault-banner">
      ${icon("i-lab")}
      <p>
        ${join(items, separator)}
        ${unlistedCount > 0 ? html`${separator} <span>and ${unlistedCount} more</span>` : nothing}
      </p>
      <button class="name plain" @click=${() => view.dispatch({ type: "navigate", page: "lab" })}>All faults</button>
      ${renderHealAllButton(view)}
    </div>`;
  }
}

/** Renders the banner if there are faults, except during a scripted scenario, which heals its own faults. */
export function renderFaultBanner(view: ViewState): TemplateResult | typeof nothing {
  if (!getFaults(view.lab).length || isScenarioActive(view)) return nothing;
  return html`<zs-fault-banner></zs-fault-banner>`;
}
