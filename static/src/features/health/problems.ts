// Shows the bridge's problems on any page, as markers, lists and a banner. The bridge ranks and words them.
import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { escapeInvisible, renderMessage } from "../../format/names";
import { formatCount, pluralize } from "../../format/numbers";
import { capitalize } from "../../format/text";
import type { Health, Problem } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { AppComponent } from "../../ui/app_component";
import { type LinkTarget, renderLink } from "../../ui/links";
import "./problems.css";
import "./health_banner.css";

/** The query parameters of the Health page, which hold the ID of the expanded problem or of the open incident. */
export const PROBLEM_PARAM = "problem";
export const INCIDENT_PARAM = "incident";

export function getProblemTarget({ id }: Problem): LinkTarget {
  return { page: "health", params: { [PROBLEM_PARAM]: id } };
}

/** Returns the `health` topic and, if the user may see it, the `security` topic. `App` subscribes to both. */
export function getReports({ store }: ViewState): Health[] {
  return [store.value("health"), store.value("security")].filter((report) => report !== null);
}

/** Counts the warnings and critical problems, including those that are silenced or that the list omits. */
export function countProblems({ counts = [] }: Health): number {
  return counts.reduce(
    (total, { severity, count = 0, silenced = 0 }) => total + (severity === "advice" ? 0 : count + silenced),
    0,
  );
}

/** A problem stays active for a while after its cause has cleared, in case that returns. */
export function getDisplayedSeverity({
  severity,
  resolved_at: resolvedAt,
}: Problem): Problem["severity"] | "recovering" {
  return resolvedAt ? "recovering" : severity;
}

/** Returns the most urgent problem whose cause has not cleared, or else the most urgent one. */
export function getLeadingProblem(problems: readonly Problem[] = []): Problem | undefined {
  const uncleared = problems.filter((problem) => !problem.resolved_at);
  return uncleared.find(({ severity }) => severity === "critical") ?? uncleared[0] ?? problems[0];
}

/** Unlike `health.status`, this does not wait for the end of a recovery. */
export function getDisplayedStatus({ problems, status }: Health) {
  const problem = getLeadingProblem(problems);
  return problem ? getDisplayedSeverity(problem) : status;
}

/** Renders a cluster's status or a problem's severity as a shape, a color and a word. */
export function renderStatusLabel(
  status: Health["status"] | Problem["severity"] | "recovering",
  label = capitalize(status),
): TemplateResult {
  return html`<span class="health-label" data-health=${status}>${label}</span>`;
}

/** Returns the badge for the link to the Health page, or null if the cluster has no problems. */
export function getHealthBadge({ store }: ViewState): { description: string; content: TemplateResult } | null {
  const health = store.value("health");
  const count = health ? countProblems(health) : 0;
  if (!health || count === 0) return null;
  const status = getDisplayedStatus(health);
  return {
    description: `${pluralize(count, "problem")}, ${status}`,
    content: html`<b class="health-badge" data-health=${status}>${count}</b>`,
  };
}

/** Lists the problems and the advice about one server, znode, session or application. */
@customElement("zs-subject-problems")
export class SubjectProblems extends AppComponent {
  @property() kind: Problem["subject_kind"] = "znode";
  @property() subject = "";

  protected override render(): unknown {
    // An application's own status line has the text of its first problem.
    const group = this.view.groups?.groups[this.subject];
    const isInStatusLine = (group?.problems?.length ?? 0) <= 1;
    const items = getSubjectProblems(this.view, this.kind, this.subject).map((problem) => {
      const { check, message, subject_name: name } = problem;
      // A problem of a Dubbo registry is about one of its applications or interfaces, whose name says enough.
      const part = check === "application" && group && name !== group.name ? name : "";
      const title = part || problem.title;
      const severity = getDisplayedSeverity(problem);
      const text = check === "application" && (isInStatusLine || part) ? nothing : renderMessage(message);
      return html`<li data-health=${severity}>
        <p>${renderStatusLabel(severity)} <b>${escapeInvisible(title)}</b> ${renderStateTags(problem)}</p>
        <p>${text} ${renderLink(this, getProblemTarget(problem), "What to do", "health-link")}</p>
      </li>`;
    });
    if (!items.length) return nothing;
    return html`<ul class="subject-problems" aria-label="Problems">
      ${items}
    </ul>`;
  }
}

export function renderStateTags({ silence, unconfirmed_since: unconfirmedSince }: Problem): unknown {
  const tags = [silence && "silenced", unconfirmedSince && "unconfirmed"].filter(Boolean);
  return tags.map((tag) => html` <small class="problem-tag">${tag}</small>`);
}

/** Names a subject's first problem, for a table row. */
export function renderProblemMarker(view: ViewState, kind: Problem["subject_kind"], subject: string): unknown {
  const problem = getLeadingProblem(getSubjectProblems(view, kind, subject));
  if (!problem) return nothing;
  const severity = getDisplayedSeverity(problem);
  return html`<small class="problem-marker">
    <span class="visually-hidden">${severity}:</span>
    ${renderStatusLabel(severity, escapeInvisible(problem.title))}
  </small>`;
}

/** All applications share one check, so their problems are named after the application instead. */
export function getProblemName({ check, subject_name: name, application, title }: Problem): string {
  return (check === "application" && (name || application)) || title;
}

/** Returns '/services/cart' for the problem of '/dubbo/cart', because that service is the application's page. */
function getServicePath({ registry, subject }: Problem): string {
  return registry ? `${registry.replace(/[^/]*$/, "services")}${subject.slice(registry.length)}` : "";
}

/** Returns the subject, or for a Dubbo application, the registry whose page shows it. */
export function getGroupPath({ registry, subject }: Problem): string {
  return registry || subject;
}

function getSubjectProblems(view: ViewState, kind: Problem["subject_kind"], subject: string): Problem[] {
  return getReports(view)
    .flatMap(({ problems = [], advice = [] }) => [...problems, ...advice])
    .filter(
      (problem) =>
        problem.subject_kind === kind &&
        [getGroupPath(problem), getServicePath(problem) || problem.subject].includes(subject),
    );
}

/** Shows the cluster's status and its summary. `note` goes below them, and `action` next to the link. */
export function renderHealthBanner(host: AppComponent, health: Health, note: unknown, action: unknown): TemplateResult {
  const count = countProblems(health);
  const first = getLeadingProblem(health.problems);
  const status = getDisplayedStatus(health);
  // The summary would repeat the label.
  const message = first?.resolved_at ? first.message : health.summary;
  const link =
    first && count === 1
      ? renderLink(host, getProblemTarget(first), "View problem", "btn-quiet")
      : renderLink(
          host,
          { page: "health" },
          first ? `View ${formatCount(count)} problems` : "View checks",
          "btn-quiet",
        );
  // Screen readers announce only the label, because the summary changes with every measurement.
  return html`<section class="status-banner" data-health=${status} aria-label="Status">
    <span role="status">${renderStatusLabel(status)}</span>
    <div class="status-banner-text">
      <p class="status-banner-message">${renderMessage(message)} ${first ? renderStateTags(first) : nothing}</p>
      ${note}
    </div>
    ${action} ${link}
  </section>`;
}
