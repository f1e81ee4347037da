import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { repeat } from "lit/directives/repeat.js";
import { escapeInvisible } from "../../format/names";
import { formatBytes, pluralize } from "../../format/numbers";
import { formatTimeAgo } from "../../format/times";
import type { Lab, TracedClient } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import { icon } from "../../ui/icons";
import { QueryParam } from "../../ui/query_param";
import { styles } from "../../ui/styles_directive";
import { type Column, renderTable } from "../../ui/table";
import { TopicController } from "../../ui/topic_controller";
import {
  type Action,
  ADD_NODE,
  findAction,
  type LabAction,
  NO_TARGET,
  renderActionButton,
  renderResetLabButton,
} from "../actions";
import "../messages";
import "../tracing";
import { renderFaultList, renderHealAllButton } from "./faults";
import "./link_panel";
import { isServer } from "./links";
import { renderMembership } from "./membership";
import "./scenario_list";
import { CLIENT_TEST, getActiveRun, getScenarios } from "./scenario_run";
import "./workload_panel";
import "./lab_page.css";

const TAB_LABELS = {
  scenarios: "Scenarios",
  faults: "Faults",
  processes: "Processes",
  messages: "Messages",
  tracing: "Client tracing",
  workload: "Workload",
};
const TABS = Object.keys(TAB_LABELS) as (keyof typeof TAB_LABELS)[];

/**
 * The Lab page, on which users inject faults into a demo ensemble and run scenarios (scripted experiments).
 *
 * A topic is a value that the page subscribes to on the server. The controllers render the page again whenever a topic
 * changes or the clock ticks.
 */
@customElement("zs-lab-page")
export class LabPage extends AppComponent {
  private readonly tab = new QueryParam(this, "tab", "scenarios", TABS);

  constructor() {
    super();
    new TopicController(this, () => "scenario");
    new ClockController(this);
  }

  protected override render(): TemplateResult {
    const tabs = TABS.map(
      (tab) =>
        html`<button type="button" aria-pressed=${this.tab.value === tab} @click=${() => (this.tab.value = tab)}>
          ${TAB_LABELS[tab]}
        </button>`,
    );
    return html`<div class="lab">
      <div class="lab-header">
        <h1 class="title">Lab</h1>
        <div class="segments" role="group" aria-label="View">${tabs}</div>
        <div class="lab-recovery">${renderHealAllButton(this.view)}${renderResetLabButton(this.view)}</div>
      </div>
      ${this.renderCurrentTab()}
    </div>`;
  }

  private renderCurrentTab(): unknown {
    const { view } = this;
    switch (this.tab.value) {
      case "scenarios":
        return html`<zs-scenario-list></zs-scenario-list>`;
      case "faults":
        return html`${renderFaultList(view)}<zs-link-panel></zs-link-panel>`;
      case "processes":
        return [renderProcesses(view), renderMembership(view)];
      case "messages":
        return html`<zs-recent-messages></zs-recent-messages>`;
      case "tracing":
        return renderTracing(view);
      case "workload":
        return html`<zs-workload-panel></zs-workload-panel>`;
    }
  }
}

export const renderLabPage = (): TemplateResult => html`<zs-lab-page></zs-lab-page>`;

/** Renders the traced clients, each with a button that tests it. */
function renderTracing(view: ViewState): TemplateResult {
  const { available, past = [] } = getScenarios(view) ?? {};
  const blocker = getActiveRun(view) ? "Finish the current scenario first." : available?.[CLIENT_TEST]?.blocked_reason;
  const renderTestButton = ({ session }: TracedClient, name: string) =>
    renderActionButton(
      view,
      {
        method: "scenario.run",
        id: CLIENT_TEST,
        body: { session },
        ariaLabel: `Test ${name}`,
        tooltip: blocker || "Expires its session, adds and removes test candidates, and drops its connection",
        disabled: Boolean(blocker),
      },
      "Test",
    );
  const getTestFailure = ({ session }: TracedClient): string => {
    const test = past.find((run) => run.session === session && run.state !== "canceled");
    return test?.state === "failed" ? `Failed its test. ${test.message}` : "";
  };
  return html`<section class="lab-section" aria-label="Client tracing">
    <zs-traced-clients
      .renderAction=${view.permissions.has("scenario.run") ? renderTestButton : undefined}
      .getTestFailure=${getTestFailure}
    ></zs-traced-clients>
  </section>`;
}

const START_NODE = findAction("node.start")!;
const EXITED_NODE_ACTIONS = [START_NODE, findAction("node.dismiss")!];

const BULK_ADD_COUNT = 10;

/**
 * Renders the section of the lab page that adds and restarts nodes and shows resource usage. A node is a ZooKeeper
 * client process that the demo lab runs.
 */
function renderProcesses(view: ViewState): TemplateResult {
  const { lab } = view;
  const capacity = lab ? `${lab.nodes ?? 0} of at most ${lab.max_nodes ?? 0} nodes are running` : "";
  return html`<section class="lab-section" aria-label="Nodes">
    <h2>Nodes</h2>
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
        ${EXITED_NODE_ACTIONS.map((action) => renderExitedNodeButton(view, action, name))}
      </li>`,
  );
  return html`<h3>Exited nodes</h3>
    ${canStart ? html`<p class="lab-hint">“Heal everything” does not restart them.</p>` : nothing}
    <ul class="exited-nodes">
      ${items}
    </ul>`;
}

function renderExitedNodeButton(view: ViewState, action: Action, name: string): TemplateResult | typeof nothing {
  if (!view.permissions.has(action.method)) return nothing;
  // Both actions must wait until the session has expired. The page knows that only for the nodes in the diagram. For
  // other nodes the button stays enabled, and the backend rejects a request that is too early.
  const node = view.diagram?.nodes[name];
  const hasSession = node !== undefined && !node.lab?.actions?.includes("start");
  return renderActionButton(
    view,
    {
      method: action.method,
      id: name,
      ariaLabel: `${action.label} ${name}`,
      tooltip: hasSession ? "Available after its session expires" : "",
      disabled: hasSession,
    },
    html`${icon(action.icon)}${action.label}`,
  );
}

interface ResourceTotals {
  processCount: number;
  memoryBytes: number;
  cpuCores: number;
}

const RESOURCE_COLUMNS: readonly Column<ResourceTotals & { label: string }>[] = [
  { label: "Process", render: ({ label }, index) => html`<s data-kind=${index} aria-hidden="true"></s>${label}` },
  { label: "Memory", isNumeric: true, render: ({ memoryBytes }) => formatBytes(memoryBytes) },
  {
    label: "Per process",
    isNumeric: true,
    render: ({ memoryBytes, processCount }) => (processCount > 0 ? formatBytes(memoryBytes / processCount) : nothing),
  },
  { label: "CPU", isNumeric: true, render: ({ cpuCores }) => `${(cpuCores * 100).toFixed(0)}% of a core` },
];

/** Renders the memory and CPU usage of the demo lab: its servers, its nodes and Zooscope itself. */
function renderResourceUsage(lab: Lab | null): TemplateResult | typeof nothing {
  if (!lab?.machine) return nothing;
  const { free_memory_bytes: free, total_memory_bytes: total } = lab.machine;
  const isNode = (name: string): boolean => lab.processes[name]?.is_node === true;
  const servers = sumUsage(lab, isServer);
  const nodes = sumUsage(lab, isNode);
  const rows = [
    { label: pluralize(servers.processCount, "server"), ...servers },
    { label: pluralize(nodes.processCount, "node"), ...nodes },
    { label: "Zooscope", ...sumUsage(lab, (name) => !isServer(name) && !isNode(name)) },
  ];
  const usedBytes = rows.reduce((sum, row) => sum + row.memoryBytes, 0);
  // An empty `<s>` is drawn as a colored block. `data-kind` selects the color, and is the index in `rows` or "free".
  const renderSegment = (kind: number | "free", bytes: number) =>
    html`<s data-kind=${kind} style=${styles({ width: `${((bytes / total) * 100).toFixed(2)}%` })}></s>`;

  return html`<div class="memory">
    <p>Memory: <b>${formatBytes(free)} free</b> of ${formatBytes(total)}; the lab uses ${formatBytes(usedBytes)}.</p>
    <div class="memory-bar" aria-hidden="true">
      ${rows.map((row, index) => renderSegment(index, row.memoryBytes))}${renderSegment("free", free)}
    </div>
    ${renderTable({ label: "Resource usage", className: "memory-table", columns: RESOURCE_COLUMNS, rows })}
  </div>`;
}

function sumUsage(lab: Lab, matches: (name: string) => boolean): ResourceTotals {
  const totals = { processCount: 0, memoryBytes: 0, cpuCores: 0 };
  for (const [name, process] of Object.entries(lab.processes)) {
    if (!matches(name)) continue;
    totals.processCount += 1;
    totals.memoryBytes += process.memory_bytes;
    totals.cpuCores += process.cpu_cores ?? 0;
  }
  return totals;
}
