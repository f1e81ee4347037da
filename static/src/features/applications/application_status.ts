// Renders the health of an application that uses ZooKeeper, such as Kafka. The protocol calls an application a group.
import { html, nothing, type TemplateResult } from "lit";
import { renderTruncatedSentence } from "../../format/render_truncated";
import type { Group } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { type ApplicationState, areStatesCurrent, getApplicationState } from "./application";
import "./application_status.css";

const STATE_ICONS: Record<ApplicationState, { symbolId: string; label: string }> = {
  healthy: { symbolId: "s-ok", label: "Healthy" },
  warning: { symbolId: "s-warn", label: "Warning" },
  critical: { symbolId: "s-bad", label: "Critical" },
  unknown: { symbolId: "s-unknown", label: "Unknown" },
};

/** Renders the state as an icon. The state is shown as unknown while there is no connection or no quorum. */
export function renderStateIcon(view: ViewState, group: Pick<Group, "state">): TemplateResult {
  const state = areStatesCurrent(view) ? getApplicationState(group) : "unknown";
  const { symbolId, label } = STATE_ICONS[state];
  return html`<svg class="state-icon" data-state=${state} role="img" aria-label=${label} data-tooltip=${label}>
    <use href="#${symbolId}"></use>
  </svg>`;
}

/** Renders the state as an icon and a word. */
export function renderState(view: ViewState, group: Group): TemplateResult {
  const state = areStatesCurrent(view) ? getApplicationState(group) : "unknown";
  return html`<span class="application-state" data-state=${state}>
    <span aria-hidden="true">${renderStateIcon(view, group)}</span>${STATE_ICONS[state].label}
  </span>`;
}

/** Renders only the problems if the application is degraded, and the whole status message otherwise. */
export function renderProblemsOrStatus(group: Group): TemplateResult {
  if (group.state !== "warning" || !group.problems?.length) return renderStatusMessage(group);
  return html`<b>${renderTruncatedSentence(group.problems.join(" "))}</b>`;
}

/** Renders the backend's description of the application, with the leader and the problems in bold. */
export function renderStatusMessage(group: Group): TemplateResult {
  const problems = group.problems?.join(" ") ?? "";
  const description = renderTruncatedSentence(group.description ?? "");
  // `subject` is the leader's name, which begins the sentence: "pg3" is followed by "is the primary."
  const summaryHtml = group.subject
    ? html`<b>${renderTruncatedSentence(group.subject)}</b> ${description}`
    : description;
  const problemsHtml = problems ? renderTruncatedSentence(problems) : nothing;
  if (group.state === "critical") return html`<b class="is-critical">${summaryHtml} ${problemsHtml}</b>`;
  return html`${summaryHtml} ${problems ? html`<b>${problemsHtml}</b>` : nothing}`;
}
