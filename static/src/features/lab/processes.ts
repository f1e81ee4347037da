import { html, nothing, type TemplateResult } from "lit";
import { repeat } from "lit/directives/repeat.js";
import { escapeInvisible } from "../../format/names";
import { formatTimeAgo } from "../../format/times";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import { ADD_NODE, findAction } from "../overview";
import { type LabAction, NO_TARGET, renderActionButton } from "./action_button";
import { renderResourceUsage } from "./resource_usage";

const START_NODE = findAction("node.start")!;

const BULK_ADD_COUNT = 10;

/**
 * Renders the section of the lab page that adds and restarts nodes and shows resource usage. A node is a ZooKeeper
 * client process that the demo lab runs.
 */
export function renderProcesses(view: ViewState): TemplateResult {
  const { lab } = view;
  const capacity = lab ? `${lab.nodes ?? 0} of at most ${lab.max_nodes ?? 0} nodes are running` : "";
  return html`<section class="lab-section" aria-label="Processes">
    <h2>Processes</h2>
    <div class="lab-toolbar">
      ${renderAddButton(view, 1)} ${renderAddButton(view, BULK_ADD_COUNT)}<span>${capacity}</span>
    </div>
    ${renderExitedNodes(view)} ${renderResourceUsage(lab)}
  </section>`;
}

function renderAddButton(view: ViewState, count: number): TemplateResult | typeof nothing {
  const { method } = ADD_NODE;
  if (!view.permissions.has(method)) return nothing;
  const remainingCapacity = (view.lab?.max_nodes ?? 0) - (view.lab?.nodes ?? 0);
  const disabled = remainingCapacity < count;
  // The action has no target. The two buttons use different IDs only so that each has its own busy state.
  const action: LabAction = count === 1 ? { method, id: NO_TARGET } : { method, id: `x${count}`, body: { count } };
  return renderActionButton(
    view,
    { ...action, disabled, tooltip: disabled ? `Only ${remainingCapacity} more can be added` : "" },
    html`${icon(ADD_NODE.icon)}${count === 1 ? "Add node" : `Add ${count} nodes`}`,
  );
}

function renderExitedNodes(view: ViewState): TemplateResult | typeof nothing {
  const exits = Object.entries(view.lab?.ended ?? {}).sort(([, a], [, b]) => b.at - a.at);
  if (!exits.length) return nothing;
  const canStart = view.permissions.has(START_NODE.method);
  const items = repeat(
    exits,
    ([name]) => name,
    ([name, { at, reason }]) =>
      html`<li>
        <p><b>${escapeInvisible(name)}</b> <span>${escapeInvisible(reason)}, ${formatTimeAgo(view.now - at)}</span></p>
        ${canStart ? renderStartButton(view, name) : nothing}
      </li>`,
  );
  return html`<h3>Exited nodes</h3>
    ${canStart ? html`<p class="lab-hint">“Heal everything” does not restart them.</p>` : nothing}
    <ul class="exited-nodes">
      ${items}
    </ul>`;
}

function renderStartButton(view: ViewState, name: string): TemplateResult {
  // A node can restart only after its session has expired. The page knows that only for the nodes in the diagram. For
  // other nodes the button stays enabled, and the backend rejects a start that is too early.
  const node = view.diagram?.nodes[name];
  const hasSession = node !== undefined && !node.actions?.includes("start");
  return renderActionButton(
    view,
    {
      method: START_NODE.method,
      id: name,
      ariaLabel: `Start ${name}`,
      tooltip: hasSession ? "Available after its session expires" : "",
      disabled: hasSession,
    },
    html`${icon(START_NODE.icon)}Start`,
  );
}
