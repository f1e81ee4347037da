import { initialState, Task, TaskStatus } from "@lit/task";
import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { repeat } from "lit/directives/repeat.js";
import { withQuery } from "../../api/client";
import type { ClusterStatus } from "../../api/endpoints";
import { otherClusterUrl } from "../../api/urls";
import { renderMessage } from "../../format/names";
import { formatCount, formatDecimal, pluralize } from "../../format/numbers";
import type { ErrorInfo } from "../../live/protocol";
import { liveOnlyNotice } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { IntervalController } from "../../ui/clock";
import { problemNote } from "../../ui/form";
import { PROBLEM_PARAM, renderStatusLabel } from "../health";
import { describeQuorum } from "../overview";
import "../../ui/styles/status_page.css";
import "./page.css";

const REFRESH_INTERVAL_MS = 5_000;

/** The order in which clusters are listed. */
const HEALTH_ORDER: readonly ClusterStatus["health"][] = ["critical", "unknown", "warning", "healthy"];

interface ClusterColumn {
  label: string;
  /** The page of the cluster that the value links to. */
  path: string;
  /** Returns undefined if the value is unknown. */
  format: (cluster: ClusterStatus) => string | undefined;
}

const formatOptional = (value: number | undefined, format: (value: number) => string, unit = "") =>
  value === undefined ? undefined : `${format(value)}${unit}`;

const COLUMNS: readonly ClusterColumn[] = [
  { label: "Quorum", path: "/servers", format: ({ quorum }) => quorum && describeQuorum(quorum).value },
  { label: "Applications", path: "/", format: (cluster) => formatOptional(cluster.application_count, formatCount) },
  {
    label: "Latency",
    path: "/servers",
    format: ({ metrics }) => formatOptional(metrics.latency_ms, formatDecimal, " ms"),
  },
  {
    label: "Writes",
    path: "/usage?sort=writes&hours=1",
    format: ({ metrics }) => formatOptional(metrics.writes_per_second, formatDecimal, "/s"),
  },
  {
    label: "Sessions",
    path: "/sessions",
    // A trailing "+" marks the count as a lower bound.
    format: ({ metrics }) => formatOptional(metrics.sessions, formatCount, metrics.sessions_incomplete ? "+" : ""),
  },
  {
    label: "Znodes",
    path: "/usage?sort=children",
    format: ({ metrics }) => formatOptional(metrics.znodes, formatCount),
  },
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
  private async load(signal: AbortSignal): Promise<{ clusters: readonly ClusterStatus[]; problem: ErrorInfo | null }> {
    const { ok, value, problem } = await this.services.api.request("GET", "/api/clusters", { signal });
    const rank = ({ health }: ClusterStatus) => HEALTH_ORDER.indexOf(health);
    return { clusters: ok ? value.clusters.toSorted((a, b) => rank(a) - rank(b)) : [], problem };
  }

  protected override render(): TemplateResult {
    return html`<div class="clusters-page">
      <h1 class="title">All clusters</h1>
      ${this.view.playback ? liveOnlyNotice(this.view) : this.renderResult()}
    </div>`;
  }

  private renderResult(): unknown {
    if (!this.task.value) return html`<p class="explanation">Loading…</p>`;
    const { clusters, problem } = this.task.value;
    if (problem) return problemNote(problem);
    return html`<p class="explanation">${formatSummary(clusters)}</p>
      <table>
        <thead>
          <tr>
            <th scope="col">Status</th>
            <th scope="col">Cluster</th>
            <th scope="col">Summary</th>
            ${COLUMNS.map(({ label }) => html`<th scope="col" data-label=${label}>${label}</th>`)}
          </tr>
        </thead>
        <tbody>
          ${repeat(clusters, ({ name }) => name, renderRow)}
        </tbody>
      </table>`;
  }
}

function formatSummary(clusters: readonly ClusterStatus[]): string {
  const counts = HEALTH_ORDER.flatMap((health) => {
    const count = clusters.filter((cluster) => cluster.health === health).length;
    return count ? `${count} ${health === "warning" ? "with warnings" : health}` : [];
  });
  return `${pluralize(clusters.length, "cluster")}: ${counts.join(", ")}.`;
}

function renderRow(cluster: ClusterStatus): TemplateResult {
  const { name, title, label, health } = cluster;
  const cells = COLUMNS.map((column) => {
    const value = column.format(cluster);
    const content = value === undefined ? "–" : html`<a href=${otherClusterUrl(name, column.path)}>${value}</a>`;
    return html`<td data-label=${column.label}>${content}</td>`;
  });
  return html`<tr>
    <td class="cluster-health">${renderStatusLabel(health)}</td>
    <th scope="row"><a href=${otherClusterUrl(name, "/")}>${title}</a> <small>${label}</small></th>
    <td class="cluster-problem">${renderSummary(cluster)}</td>
    ${cells}
  </tr>`;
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
