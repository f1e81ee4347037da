import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import { compareServerIds, isNumericServerId } from "../../format/servers";
import { formatPointInTime } from "../../format/times";
import type { ServerConfiguration, Servers } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { type Column, renderTable } from "../../ui/table";
import { renderMissingSource } from "../../ui/charts/missing_metrics";
import "./configuration_table.css";

type Configurations = NonNullable<Servers["configurations"]>;

const UNKNOWN = html`<span aria-hidden="true">·</span><span class="visually-hidden">unknown</span>`;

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
    ${hasValues ? renderSettings(view, serverIds, configurations, servers.details) : nothing}
    ${missingNote === nothing ? nothing : html`<div class="missing-metrics">${missingNote}</div>`}
  </section>`;
}

function renderSettings(
  view: ViewState,
  serverIds: readonly string[],
  configurations: Configurations,
  details: Servers["details"],
): TemplateResult {
  const reports = serverIds.map((id) => configurations[id]!);
  const reportedNames = new Set(reports.flatMap(({ values }) => Object.keys(values)));
  const sharedNames = SHARED_SETTINGS.filter((name) => reportedNames.has(name));
  const otherNames = [...reportedNames].filter((name) => !SHARED_SETTINGS.includes(name)).sort();
  const serverColumns = serverIds.map((id): Column<string> => {
    const { at, values } = configurations[id]!;
    return {
      label: isNumericServerId(id) ? `server ${id}` : escapeInvisible(id),
      // A server that is not serving may restart with different settings, so its header shows when they were read.
      headerNote: details[id] ? nothing : html`<small>as of ${formatPointInTime(at, view.now)}</small>`,
      render: (name) => (values[name] ? escapeInvisible(values[name]) : UNKNOWN),
    };
  });
  const columns = [{ label: "Setting", render: (name: string) => renderName(name, reports) }, ...serverColumns];
  return html`<div class="configuration-scroll" role="group" aria-labelledby="configuration-title" tabindex="0">
    ${renderTable({ label: "Settings", columns, rows: [...sharedNames, ...otherNames] })}
  </div>`;
}

function renderName(name: string, reports: readonly ServerConfiguration[]): TemplateResult {
  const values = reports.map((configuration) => configuration.values[name]);
  const isInconsistent = SHARED_SETTINGS.includes(name) && new Set(values.filter(Boolean)).size > 1;
  return html`${name} ${isInconsistent ? html`<b>differs</b>` : nothing}`;
}
