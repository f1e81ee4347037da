// Describes and lists the active faults, with the buttons that undo them.
//
// A fault affects its `subject`, a node or a server. A link fault affects the packets from `subject` to `to`, and also
// those in the other direction if `bidirectional` is true. `undo_command` names the action that ends the fault.
import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { join } from "lit/directives/join.js";
import { repeat } from "lit/directives/repeat.js";
import type { ActionMethod, ActionResult } from "../../api/client";
import { escapeInvisible } from "../../format/names";
import { clamp, pluralize } from "../../format/numbers";
import { formatAge, formatTimeAgo } from "../../format/times";
import type { Fault, Lab } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import { icon } from "../../ui/icons";
import { styles } from "../../ui/styles_directive";
import { HEAL_ALL, type LabAction, NO_TARGET, renderActionButton } from "../actions";
import { ALL_SERVERS, formatEndpoint, formatPeer, getLinkId, stripServerPrefix } from "./links";
import { isLabBusy } from "./scenario_run";
import "./faults.css";

/**
 * For each action that undoes a fault: the label of its button, and the verb in countdowns such as "heals in 42 s".
 */
const UNDO_LABELS: Record<string, { button: string; verb: string }> = {
  "link.heal": { button: "Heal", verb: "heals" },
  "node.resume": { button: "Resume", verb: "resumes" },
  "server.resume": { button: "Resume", verb: "resumes" },
  "server.start": { button: "Start", verb: "starts" },
};

/** Returns the active faults, oldest first. */
export function getFaults(lab: Lab | null): Fault[] {
  return Object.values(lab?.faults ?? {}).sort((a, b) => a.since - b.since || a.id.localeCompare(b.id));
}

export function getUndoAction({ undo_command: undo, subject, to = "", bidirectional = true }: Fault): LabAction {
  const method = undo as ActionMethod;
  if (method === "link.heal") return { method, id: getLinkId(subject, to), body: { from: subject, to, bidirectional } };
  return { method, id: stripServerPrefix(subject) };
}

export function describeFault({ kind, subject, to = "", bidirectional = true, message = "slow" }: Fault): string {
  const name = formatEndpoint(subject);
  const link = `${name} ${bidirectional ? "and" : "to"} ${formatPeer(subject, to)}`;
  switch (kind) {
    case "link.cut":
      return bidirectional ? `Network partition between ${link}` : `One-way partition from ${link}`;
    case "link.slow":
      return `${bidirectional ? "Between" : "From"} ${link}: ${escapeInvisible(message)}`;
    case "node.pause":
    case "server.pause":
      return `${name} is paused`;
    case "server.stop":
      return `${name} is stopped`;
    case "server.kill":
      return `${name} was killed`;
    case "server.exit":
      return `${name} stopped unexpectedly`;
  }
}

export function describeFaultBriefly(fault: Fault): string {
  const { kind, subject, to = "", bidirectional = true } = fault;
  if (!kind.startsWith("link.")) return describeFault(fault);
  const state = kind === "link.cut" ? "partitioned" : "slow";
  // Name both ends of the link, unless one of them is "all servers".
  if (subject !== ALL_SERVERS && to !== ALL_SERVERS)
    return `${formatEndpoint(subject)} ${bidirectional ? "↔" : "→"} ${formatEndpoint(to)} ${state}`;
  const name = formatEndpoint(subject === ALL_SERVERS ? to : subject);
  return kind === "link.cut" && !bidirectional ? `${name} ${state} one way` : `${name} ${state}`;
}

/** Returns a countdown such as "heals in 42 s", or "" if the fault has no time limit. */
export function formatFaultCountdown(fault: Fault, now: number): string {
  if (fault.until === undefined) return "";
  const remainingMs = fault.until - now;
  if (remainingMs <= 0) return "ends now";
  // `formatAge` rounds down. Adding just under a second makes it round the seconds up, so that 200 ms is "1 s".
  const remaining = formatAge(remainingMs + 999);
  return `${UNDO_LABELS[fault.undo_command]?.verb ?? "heals"} in ${remaining}`;
}

/** Returns the toast for "Heal everything". Its detail names the exited nodes, which that action does not restart. */
export function describeHealResult(result: ActionResult, lab: Lab | null): [title: string, detail: string] {
  // Each of these fields is a count.
  const { links, resumed, started } = result;
  const counts = [
    links && pluralize(links, "network fault"),
    resumed && pluralize(resumed, "process resumed", "processes resumed"),
    started && pluralize(started, "server started", "servers started"),
  ].filter(Boolean);
  const title = counts.length ? `Healed: ${counts.join(", ")}.` : "There were no faults.";
  return [title, describeExitedNodes(lab, { canRestart: true })];
}

/** Returns a sentence that names the exited nodes, or "" if there are none. */
function describeExitedNodes(lab: Lab | null, { canRestart }: { canRestart: boolean }): string {
  const names = Object.keys(lab?.ended ?? {});
  if (!names.length) return "";
  const isSingular = names.length === 1;
  const hint = canRestart ? ` Restart ${isSingular ? "it" : "them"} under Processes.` : "";
  return `${formatShortList(names)} ${isSingular ? "has" : "have"} exited.${hint}`;
}

/** Formats up to three names in full, and more as "atlas, boreas and 3 more". */
export function formatShortList(names: readonly string[]): string {
  if (names.length <= 2) return names.join(" and ");
  const remainder = names.length === 3 ? names[2] : `${names.length - 2} more`;
  return `${names[0]}, ${names[1]} and ${remainder}`;
}

const TOOLTIP = "Heals all links, resumes all paused processes and starts all servers. Exited nodes are not restarted.";

/** Renders the button that ends every fault that was injected in the lab. A scenario or a reset heals its own. */
export function renderHealAllButton(view: ViewState): TemplateResult | typeof nothing {
  if (!view.permissions.has(HEAL_ALL.method)) return nothing;
  return renderActionButton(
    view,
    {
      method: HEAL_ALL.method,
      id: NO_TARGET,
      className: "heal-button",
      tooltip: TOOLTIP,
      disabled: !getFaults(view.lab).length || isLabBusy(view),
    },
    html`${icon(HEAL_ALL.icon)}${HEAL_ALL.label}`,
  );
}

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
      <button class="name plain" @click=${this.showFaults}>All faults</button>
      ${renderHealAllButton(view)}
    </div>`;
  }

  private readonly showFaults = (): void => {
    this.view.dispatch({ type: "navigate", page: "lab" });
    this.services.query.setParam("tab", "faults");
  };
}

/** Renders the banner if there are faults, except during a scenario or a reset, which heals them. */
export function renderFaultBanner(view: ViewState): TemplateResult | typeof nothing {
  if (!getFaults(view.lab).length || isLabBusy(view)) return nothing;
  return html`<zs-fault-banner></zs-fault-banner>`;
}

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
  const fraction = clamp((until - now) / Math.max(1, until - since), 0, 1);
  return html`<s aria-hidden="true" style=${styles({ "--remaining": `${(fraction * 100).toFixed(1)}%` })}></s>`;
}

function renderUndoButton(view: ViewState, fault: Fault): TemplateResult | typeof nothing {
  const action = getUndoAction(fault);
  if (!view.permissions.has(action.method)) return nothing;
  const label = UNDO_LABELS[action.method]?.button ?? "Undo";
  const ariaLabel = `${label}: ${describeFault(fault)}`;
  return renderActionButton(view, { ...action, ariaLabel, disabled: isLabBusy(view) }, label);
}
