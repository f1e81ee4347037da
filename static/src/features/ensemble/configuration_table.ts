import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import { compareServerIds, isNumericServerId } from "../../format/servers";
import { formatPointInTime } from "../../format/times";
import type { ServerConfiguration, Servers } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { renderMissingSource } from "./missing_metrics";
import "./configuration_table.css";

type Configurations = NonNullable<Servers["configurations"]>;

/** The settings that should be the same on all servers. They are listed first. */
const SHARED_SETTINGS = [
  "tickTime",
  "initLimit",
  "syncLimit",
  "minSessionTimeout",
  "maxSessionTimeout",
  "maxClientCnxns",
];

/**
 * Renders the settings that each server is running with. If a server does not answer the `conf` command, a note
 * explains how to enable that command.
 */
export function renderConfiguration(view: ViewState, servers: Servers | null): TemplateResult | typeof nothing {
  const configurations = servers?.configurations ?? {};
  const serverIds = Object.keys(configurations).sort(compareServerIds);
  if (!servers || !serverIds.length) return nothing;
  const missingByServer = Object.fromEntries(
    serverIds.map((id) => [id, { missing_sources: configurations[id]!.missing_sources ?? [] }]),
  );
  const hasValues = serverIds.some((id) => Object.keys(configurations[id]!.values).length > 0);
  const missingNote = renderMissingSource(serverIds, missingByServer, "conf");
  return html`<section class="configuration" aria-labelledby="configuration-title">
    <header class="status-header">
      <h2 id="configuration-title">Configuration</h2>
      <p>as reported by each server</p>
    </header>
    ${hasValues ? renderTable(view, serverIds, configurations, servers.details) : nothing}
    ${missingNote === nothing ? nothing : html`<div class="missing-metrics">${missingNote}</div>`}
  </section>`;
}

function renderTable(
  view: ViewState,
  serverIds: readonly string[],
  configurations: Configurations,
  details: Servers["details"],
): TemplateResult {
  const columns = serverIds.map((id) => configurations[id]!);
  const reportedNames = new Set(columns.flatMap(({ values }) => Object.keys(values)));
  const sharedNames = SHARED_SETTINGS.filter((name) => reportedNames.has(name));
  const otherNames = [...reportedNames].filter((name) => !SHARED_SETTINGS.includes(name)).sort();
  const names = [...sharedNames, ...otherNames];
  const headers = serverIds.map((id) => {
    // A server that is not serving may restart with different settings, so its header shows when they were read.
    const isServing = Boolean(details[id]);
    const age = html`<small>as of ${formatPointInTime(configurations[id]!.at, view.now)}</small>`;
    const name = isNumericServerId(id) ? `server ${id}` : escapeInvisible(id);
    return html`<th scope="col">${name} ${isServing ? nothing : age}</th>`;
  });
  return html`<div class="configuration-scroll" role="group" aria-labelledby="configuration-title" tabindex="0">
    <table>
      <thead>
        <tr>
          <th scope="col">Setting</th>
          ${headers}
        </tr>
      </thead>
      <tbody>
        ${names.map((name) => renderRow(name, columns))}
      </tbody>
    </table>
  </div>`;
}

function renderRow(name: string, columns: readonly ServerConfiguration[]): TemplateResult {
  const values = columns.map((configuration) => configuration.values[name]);
  const isInconsistent = SHARED_SETTINGS.includes(name) && new Set(values.filter(Boolean)).size > 1;
  const unknown = html`<span aria-hidden="true">·</span><span class="visually-hidden">unknown</span>`;
  return html`<tr data-setting=${name}>
    <th scope="row">${name} ${isInconsistent ? html`<b>differs</b>` : nothing}</th>
    ${values.map((value) => html`<td>${value ? escapeInvisible(value) : unknown}</td>`)}
  </tr>`;
}
