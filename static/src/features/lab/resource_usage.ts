import { html, nothing, type TemplateResult } from "lit";
import { formatBytes, pluralize } from "../../format/numbers";
import type { Lab } from "../../live/protocol";
import { styles } from "../../ui/styles_directive";
import { isNode, isServer } from "./endpoints";

interface ResourceTotals {
  processCount: number;
  memoryBytes: number;
  cpuCores: number;
}

/** Renders the memory and CPU usage of the demo lab: its servers, its nodes (client processes) and Zooscope itself. */
export function renderResourceUsage(lab: Lab | null): TemplateResult | typeof nothing {
  if (!lab?.machine) return nothing;
  const { free, total } = lab.machine;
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
    <table class="memory-table">
      <thead>
        <tr>
          <th scope="col">Process</th>
          <th scope="col">Memory</th>
          <th scope="col">Per process</th>
          <th scope="col">CPU</th>
        </tr>
      </thead>
      <tbody>
        ${rows.map(renderRow)}
      </tbody>
    </table>
  </div>`;
}

function sumUsage(lab: Lab, matches: (name: string) => boolean): ResourceTotals {
  const totals = { processCount: 0, memoryBytes: 0, cpuCores: 0 };
  for (const [name, process] of Object.entries(lab.processes)) {
    if (!matches(name)) continue;
    totals.processCount += 1;
    totals.memoryBytes += process.memory;
    totals.cpuCores += process.cpu ?? 0;
  }
  return totals;
}

function renderRow(row: ResourceTotals & { label: string }, index: number): TemplateResult {
  return html`<tr>
    <th scope="row"><s data-kind=${index} aria-hidden="true"></s>${row.label}</th>
    <td>${formatBytes(row.memoryBytes)}</td>
    <td>${row.processCount > 0 ? formatBytes(row.memoryBytes / row.processCount) : nothing}</td>
    <td>${(row.cpuCores * 100).toFixed(0)}% of a core</td>
  </tr>`;
}
