import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import type { MissingMetrics, ServerDetail, Servers } from "../../live/protocol";
import "./missing_metrics.css";

/** If more servers than this are affected, the note gives their number instead of their IDs. */
const MAX_LISTED_SERVERS = 5;

type MetricSource = MissingMetrics["source"];

/**
 * The metrics that are missing if a source is unavailable. "hidden" is not a real source. It means that Zooscope is
 * configured to hide some znodes, and withholds the totals that would include them.
 */
const METRICS_BY_SOURCE: Record<MetricSource, string> = {
  mntr: "Watches, ephemerals, data size, open files and uptime",
  conf: "Missing settings",
  AdminServer: "Last snapshot and session expiry times",
  hidden: "Watches, ephemerals and data size",
};

type MissingByServer = Record<string, Pick<ServerDetail, "missing_sources">>;

interface MissingMetricsCause extends MissingMetrics {
  serverIds: string[];
}

/** Explains which metrics the servers do not report, and which setting would enable them. */
export function renderMissingMetrics(serverIds: readonly string[], details: Servers["details"]): unknown {
  const causesBySource = groupMissingMetrics(serverIds, details);
  if (!causesBySource.size) return nothing;
  const serverCount = serverIds.filter((id) => details[id]).length;
  return html`<div class="missing-metrics">
    <h3>Missing metrics</h3>
    <ul>
      ${[...causesBySource].map(([source, causes]) => html`<li>${renderSource(source, causes, serverCount)}</li>`)}
    </ul>
  </div>`;
}

/** Explains why a source is unavailable, or renders nothing if it is available. `label` names the missing metrics. */
export function renderMissingSource(
  serverIds: readonly string[],
  details: MissingByServer,
  source: MetricSource,
  label?: string,
): TemplateResult | typeof nothing {
  const causes = groupMissingMetrics(serverIds, details).get(source);
  return causes ? renderSource(source, causes, serverIds.length, label) : nothing;
}

/** Groups the reports by source, and merges identical reports from several servers. */
export function groupMissingMetrics(
  serverIds: readonly string[],
  details: MissingByServer,
): Map<MetricSource, MissingMetricsCause[]> {
  const causesBySource = new Map<MetricSource, MissingMetricsCause[]>();
  for (const serverId of serverIds) {
    for (const report of details[serverId]?.missing_sources ?? []) {
      const causes = causesBySource.get(report.source) ?? [];
      const cause = causes.find(({ reason, setting }) => reason === report.reason && setting === report.setting);
      if (cause) cause.serverIds.push(serverId);
      else causes.push({ ...report, serverIds: [serverId] });
      causesBySource.set(report.source, causes);
    }
  }
  return causesBySource;
}

function renderSource(
  source: MetricSource,
  causes: MissingMetricsCause[],
  serverCount: number,
  label = METRICS_BY_SOURCE[source],
): TemplateResult {
  const metrics = html`<b>${label}</b>`;
  if (causes.length > 1) {
    return html`${metrics}:
      <ul>
        ${causes.map((cause) => html`<li>${formatServers(cause.serverIds, serverCount)}: ${renderReason(cause)}</li>`)}
      </ul>`;
  }
  const cause = causes[0]!;
  // Hidden znodes are a property of the cluster, not of a server.
  const scope = source === "hidden" ? "" : ` (${formatServers(cause.serverIds, serverCount)})`;
  return html`${metrics}${scope}: ${renderReason(cause)}`;
}

function renderReason({ reason, setting }: MissingMetrics): TemplateResult {
  const hint = setting && html`<span class="missing-metrics-setting">Requires ${escapeInvisible(setting)}.</span>`;
  return html`${escapeInvisible(reason)}. ${hint}`;
}

function formatServers(serverIds: readonly string[], serverCount: number): string {
  if (serverIds.length === serverCount && serverCount > 1) return "all servers";
  if (serverIds.length > MAX_LISTED_SERVERS) return pluralize(serverIds.length, "server");
  return `${serverIds.length > 1 ? "servers" : "server"} ${serverIds.map(escapeInvisible).join(", ")}`;
}
