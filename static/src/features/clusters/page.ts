import { initialState, Task, TaskStatus } from "@lit/task";
import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { withQuery } from "../../api/client";
import type { ClusterStatus } from "../../api/endpoints";
import { otherClusterUrl } from "../../api/urls";
import { renderMessage } from "../../format/names";
import { formatCount, formatDecimal, pluralize } from "../../format/numbers";
import type { ErrorInfo } from "../../live/protocol";
import { liveOnlyNotice } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { IntervalController } from "../../ui/clock";
import { errorNote } from "../../ui/form";
import { type Column, renderTable } from "../../ui/table";
import { PROBLEM_PARAM, renderStatusLabel } from "../health";
import { describeQuorum } from "../overview";
import "../../ui/styles/status_page.css";
import "./page.css";

const REFRESH_INTERVAL_MS = 5_000;

/** The order in which clusters are listed. */
const HEALTH_ORDER: readonly ClusterStatus["health"][] = ["critical", "unknown", "warning", "healthy"];

const formatOptional = (value: number | undefined, format: (value: number) => string, unit = "") =>
  value === undefined ? undefined : `${format(value)}${unit}`;

/** Returns a column whose values link to the page at `path` in their cluster. An unknown value is undefined. */
function linkColumn(
  label: string,
  path: string,
  format: (cluster: ClusterStatus) => string | undefined,
): Column<ClusterStatus> {
  const render = (cluster: ClusterStatus) => {
    const value = format(cluster);
    return value === undefined ? "–" : html`<a href=${otherClusterUrl(cluster.name, path)}>${value}</a>`;
  };
  return { label, isNumeric: true, render };
}

const COLUMNS: readonly Column<ClusterStatus>[] = [
  { label: "Status", className: "cluster-health", render: ({ health }) => renderStatusLabel(health) },
  { label: "Cluster", render: renderName },
  { label: "Summary", className: "cluster-problem", render: renderSummary },
  linkColumn("Quorum", "/servers", ({ quorum }) => quorum && describeQuorum(quorum).value),
  linkColumn("Applications", "/", (cluster) => formatOptional(cluster.application_count, formatCount)),
  linkColumn("Latency", "/servers", ({ metrics }) => formatOptional(metrics.latency_ms, formatDecimal, " ms")),
  linkColumn("Writes", "/usage?sort=writes&hours=1", ({ metrics }) =>
    formatOptional(metrics.writes_per_second, formatDecimal, "/s"),
  ),
  // A trailing "+" marks the count as a lower bound.
  linkColumn("Sessions", "/sessions", ({ metrics }) =>
    formatOptional(metrics.sessions, formatCount, metrics.sessions_incomplete ? "+" : ""),
  ),
  linkColumn("Znodes", "/usage?sort=children", ({ metrics }) => formatOptional(metrics.znodes, formatCount)),
];

/** The status of every cluster that the user is allowed to view. Clusters with problems come first. */
@customElement("zs-clusters-page")
export class ClustersPage extends AppComponent {
  private readonly task = new Task(this, {
    // `playback` is set while the user views the past. Cluster statuses exist only for the present.
    args: () => [this.view.playback === null] as const,
    task: ([isLive], { signal }) => (isLive ? this.load(signal) : initialState),
  });

  constructor() {
    super();
    new IntervalController(this, REFRESH_INTERVAL_MS, () => {
      if (this.task.status !== TaskStatus.PENDING) void this.task.run();
    });
  }

  /** Loads the clusters. After an error the list is empty, because an old list could show a failed one as healthy. */
  private async load(signal: AbortSignal): Promise<{ clusters: readonly ClusterStatus[]; error: ErrorInfo | null }> {
    const { ok, value, error } = await this.services.api.request("GET", "/api/clusters", { signal });
    const rank = ({ health }: ClusterStatus) => HEALTH_ORDER.indexOf(health);
    return { clusters: ok ? value.clusters.toSorted((a, b) => rank(a) - rank(b)) : [], error };
  }

  protected override render(): TemplateResult {
    return html`<div class="clusters-page">
      <h1 class="title">All clusters</h1>
      ${this.view.playback ? liveOnlyNotice(this.view) : this.renderResult()}
    </div>`;
  }

  private renderResult(): unknown {
    if (!this.task.value) return html`<p class="explanation">Loading…</p>`;
    const { clusters, error } = this.task.value;
    if (error) return errorNote(error);
    const table = renderTable({
      label: "Clusters",
      columns: COLUMNS,
      rows: clusters,
      getKey: ({ name }) => name,
      getHeaderIndex: () => 1,
    });
    return html`<p class="explanation">${formatSummary(clusters)}</p>
      ${table}`;
  }
}

function formatSummary(clusters: readonly ClusterStatus[]): string {
  const counts = HEALTH_ORDER.flatMap((health) => {
    const count = clusters.filter((cluster) => cluster.health === health).length;
    return count ? `${count} ${health === "warning" ? "with warnings" : health}` : [];
  });
  return `${pluralize(clusters.length, "cluster")}: ${counts.join(", ")}.`;
}

function renderName({ name, title, label }: ClusterStatus): TemplateResult {
  return html`<a href=${otherClusterUrl(name, "/")}>${title}</a> <small>${label}</small>`;
}

function renderSummary({ name, health, summary, problems, omitted_count: omittedCount = 0 }: ClusterStatus): unknown {
  const [first, ...others] = health === "warning" || health === "critical" ? problems : [];
  const otherCount = others.length + omittedCount;
  const url = otherClusterUrl(name, withQuery("/health", { [PROBLEM_PARAM]: first?.id }));
  const more = html`<a class="cluster-more" href=${otherClusterUrl(name, "/health")}
    >+${formatCount(otherCount)} more</a
  >`;
  return html`<a href=${url}>${renderMessage(summary)}</a> ${otherCount ? more : nothing}`;
}
