import { html, nothing, type TemplateResult } from "lit";
import { formatCount, pluralize } from "../../format/numbers";
import type { AppComponent } from "../../ui/app_component";
import { getApplicationState } from "../applications";
import { getReports } from "../health";
import { type ClusterHealth, renderHealthLabel } from "./health_label";
import { type LinkTarget, renderLink } from "./links";
import { findProblems, type Problem } from "./problems";
import "./status_banner.css";

const HEALTH_PAGE: LinkTarget = { page: "health" };

/**
 * The page that a count such as "2 alerts" links to. Applications have no such page, so their count links to the
 * application with the most severe problem.
 */
const LIST_TARGETS: Partial<Record<Problem["kind"], LinkTarget>> = {
  server: { page: "servers" },
  finding: HEALTH_PAGE,
  alert: { page: "alerts" },
};

/** Names the most severe problem and counts the others, or states that there are none. */
export function renderStatusBanner(host: AppComponent): unknown {
  const { view } = host;
  const [worst, ...others] = findProblems(view);
  if (worst) {
    const action = renderLink(host, worst.target, `View ${worst.kind}`, "btn-quiet");
    return renderBanner(worst.severity, worst.render(), html`${renderOthers(host, others)} ${action}`);
  }
  // If the connection has a problem, the connection banner is shown instead of this banner.
  if (view.connection.state !== "LIVE" || view.connection.hasWarning) return nothing;
  return renderCheckSummary(host);
}

/** Renders the banner for a cluster without known problems. It says how much could be checked. */
function renderCheckSummary(host: AppComponent): TemplateResult {
  const { view } = host;
  const action = renderLink(host, HEALTH_PAGE, "View checks", "btn-quiet");
  const health = view.store.value("health");
  if (!health?.current || !view.groups || !view.ensemble) {
    return renderBanner("unknown", "The health checks have no current results.", action);
  }
  const reports = getReports(view);
  const passed = reports.flatMap((report) => report.passed ?? []);
  const skipped = reports.flatMap((report) => report.skipped ?? []);
  const findings = reports.flatMap((report) => Object.values(report.findings ?? {}));
  const silencedCount = findings.filter(({ silence }) => silence).length;
  // Count the applications whose status is unknown. A group of znodes without a `kind` is not a known application.
  const unknownCount = Object.values(view.groups.groups).filter(
    (group) => group.kind && getApplicationState(group) === "unknown",
  ).length;
  const verdict = unknownCount
    ? `The status of ${pluralize(unknownCount, "application")} is unknown.`
    : "No problems found.";
  const message = html`<b>${verdict}</b> ${pluralize(passed.length, "check")} passed.
    ${skipped.length ? `${formatCount(skipped.length)} could not run.` : nothing}
    ${silencedCount ? `${pluralize(silencedCount, "finding is", "findings are")} silenced.` : nothing}
    ${view.playback && !view.store.value("security") ? "Security checks are not recorded." : nothing}`;
  return renderBanner(unknownCount ? "unknown" : "healthy", message, action);
}

function renderBanner(health: ClusterHealth, message: unknown, actions: unknown): TemplateResult {
  // Screen readers announce only the label, because the message changes with every measurement.
  return html`<section class="status-banner" data-health=${health} aria-label="Status">
    <span role="status">${renderHealthLabel(health)}</span>
    <p class="status-banner-message">${message}</p>
    ${actions}
  </section>`;
}

function renderOthers(host: AppComponent, problems: readonly Problem[]): unknown {
  if (!problems.length) return nothing;
  const kinds = [...new Set(problems.map(({ kind }) => kind))];
  const links = kinds.map((kind, index) => {
    const matches = problems.filter((problem) => problem.kind === kind);
    // A single problem links to its own details, and several problems link to the page that lists them.
    const listTarget = matches.length > 1 ? LIST_TARGETS[kind] : undefined;
    const target = listTarget ?? matches[0]!.target;
    return html`${index ? ", " : ""}${renderLink(host, target, pluralize(matches.length, kind))}`;
  });
  return html`<p class="status-banner-others">Also: ${links}</p>`;
}
