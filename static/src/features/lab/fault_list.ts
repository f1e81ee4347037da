// Lists the active faults of the demo lab, such as a network partition or a paused process. A "node" is one of the
// lab's client processes.
import { html, nothing, type TemplateResult } from "lit";
import { repeat } from "lit/directives/repeat.js";
import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import { formatTimeAgo } from "../../format/times";
import type { Fault } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import { styles } from "../../ui/styles_directive";
import { renderActionButton } from "./action_button";
import {
  describeExitedNodes,
  describeFault,
  formatFaultCountdown,
  getFaults,
  getUndoAction,
  UNDO_LABELS,
} from "./faults";

const FAULT_ICONS: Record<Fault["kind"], string> = {
  "link.cut": "i-cut",
  "link.slow": "i-slow",
  "node.pause": "i-pause",
  "server.pause": "i-pause",
  "server.stop": "i-stop",
  "server.kill": "i-x",
  "server.exit": "i-x",
};

/** Renders the section of the lab page that lists the active faults, each with a countdown and an undo button. */
export function renderFaultList(view: ViewState): TemplateResult {
  const faults = getFaults(view.lab);
  const exitedNodes = describeExitedNodes(view.lab, { canRestart: view.permissions.has("node.start") });
  const items = repeat(
    faults,
    (fault) => fault.id,
    (fault) => renderFault(view, fault),
  );
  return html`<section class="lab-section" aria-label="Active faults">
    <h2>${faults.length ? pluralize(faults.length, "fault") : "No faults"}</h2>
    ${
      faults.length
        ? html`<ul class="fault-list">
            ${items}
          </ul>`
        : renderEmptyHint(view)
    }
    ${exitedNodes ? html`<p class="lab-hint">${exitedNodes}</p>` : nothing}
  </section>`;
}

function renderEmptyHint(view: ViewState): TemplateResult | typeof nothing {
  if (!view.permissions.has("link.cut")) return nothing;
  return html`<p class="lab-hint">
    To inject a fault, partition a link below, or select a node or server and pause it. These faults heal automatically.
  </p>`;
}

function renderFault(view: ViewState, fault: Fault): TemplateResult {
  const author = fault.user ? `by ${escapeInvisible(fault.user)}, ` : "";
  return html`<li>
    ${icon(FAULT_ICONS[fault.kind])}
    <p><b>${describeFault(fault)}</b><span>${author}${formatTimeAgo(view.now - fault.since)}</span></p>
    <div class="fault-countdown">
      <span>${formatFaultCountdown(fault, view.now) || "no time limit"}</span>
      ${renderCountdownBar(fault, view.now)}
    </div>
    ${renderUndoButton(view, fault)}
  </li>`;
}

/** Renders a bar that shrinks until the fault heals at the time `until`. A fault without a time limit has no bar. */
function renderCountdownBar({ since, until }: Fault, now: number): TemplateResult | typeof nothing {
  if (until === undefined) return nothing;
  const fraction = Math.min(1, Math.max(0, (until - now) / Math.max(1, until - since)));
  return html`<s aria-hidden="true" style=${styles({ "--remaining": `${(fraction * 100).toFixed(1)}%` })}></s>`;
}

function renderUndoButton(view: ViewState, fault: Fault): TemplateResult | typeof nothing {
  const action = getUndoAction(fault);
  if (!view.permissions.has(action.method)) return nothing;
  const label = UNDO_LABELS[action.method]?.button ?? "Undo";
  return renderActionButton(view, { ...action, ariaLabel: `${label}: ${describeFault(fault)}` }, label);
}
