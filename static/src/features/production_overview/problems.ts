// Ranks what is wrong with the cluster. `dashboard/api/overview.py` does the same for the REST API.
//
// A finding is a problem that a health check has found. An application, or group, is a set of clients that coordinate
// through ZooKeeper, such as the candidates of an election.
import { html } from "lit";
import { escapeInvisible } from "../../format/names";
import { renderTruncatedName } from "../../format/render_truncated";
import { getActiveAlerts } from "../../live/alerts";
import type { Finding, Group, Server } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { areStatesCurrent, getApplicationName, renderProblemsOrStatus } from "../applications";
import { FINDING_PARAM, getActiveFindings, isQuorumLoss, renderFindingText } from "../health";
import { sortServers } from "../overview";
import type { LinkTarget } from "./links";

export interface Problem {
  severity: "critical" | "warning";
  kind: "server" | "application" | "finding" | "alert";
  render: () => unknown;
  target: LinkTarget;
}

const SERVER_PROBLEMS: Partial<Record<Server["role"], string>> = {
  down: "is down",
  looking: "is looking for a leader",
  "read-only": "is read-only",
};

/** Alerts of these rule kinds are omitted, because the same problem is listed as a finding, application or server. */
const REDUNDANT_RULE_KINDS = ["health", "application", "server-down"];

/**
 * Returns the problems, the most severe first. Critical findings come first, because they can end in an outage.
 * Findings that are only warnings come last, because they tend to persist and must not hide a failure.
 *
 * A lost quorum or connection is not listed, because the connection banner reports it. During such an outage, most
 * problems are out of date and are omitted. Critical findings are the exception, because one of them may name the
 * cause. They are omitted only if the page receives no updates at all (`connection.stale`).
 */
export function findProblems(view: ViewState): Problem[] {
  const criticalFindings = findFindings(view, "critical");
  if (!areStatesCurrent(view)) return view.connection.stale ? [] : criticalFindings;
  return [
    ...criticalFindings,
    ...findApplications(view, "broken"),
    ...findAlerts(view, "critical"),
    ...findServers(view),
    ...findApplications(view, "attention"),
    ...findAlerts(view, "warning"),
    ...findFindings(view, "warning"),
  ];
}

function findFindings(view: ViewState, severity: Problem["severity"]): Problem[] {
  const toProblem = ({ id, title, message }: Finding): Problem => ({
    severity,
    kind: "finding",
    render: () => html`<b>${escapeInvisible(title)}:</b> ${renderFindingText(message)}`,
    target: { page: "health", params: { [FINDING_PARAM]: id } },
  });
  return getActiveFindings(view, severity)
    .filter((finding) => !isQuorumLoss(finding))
    .map(toProblem);
}

function findApplications({ groups }: ViewState, state: Group["state"]): Problem[] {
  return Object.values(groups?.groups ?? {})
    .filter((group) => group.state === state)
    .map((group) => ({
      severity: state === "broken" ? "critical" : "warning",
      kind: "application",
      render: () => html`<b>${renderTruncatedName(getApplicationName(group))}:</b> ${renderProblemsOrStatus(group)}`,
      target: { group: group.path },
    }));
}

function findServers({ ensemble }: ViewState): Problem[] {
  return sortServers(ensemble?.servers ?? {})
    .filter(({ role }) => role in SERVER_PROBLEMS)
    .map(({ id, role, address, reason }) => ({
      severity: "warning",
      kind: "server",
      render: () =>
        html`<b>Server ${escapeInvisible(id)} ${SERVER_PROBLEMS[role]}.</b>
          ${escapeInvisible([address, reason].filter(Boolean).join(": "))}`,
      target: { server: id },
    }));
}

function findAlerts(view: ViewState, severity: Problem["severity"]): Problem[] {
  const rules = view.store.value("alerts")?.rules ?? {};
  return getActiveAlerts(view)
    .filter((alert) => alert.severity === severity && !REDUNDANT_RULE_KINDS.includes(rules[alert.rule]?.kind ?? ""))
    .map(({ message }) => ({
      severity,
      kind: "alert",
      render: () => html`<b>${escapeInvisible(message)}</b>`,
      target: { page: "alerts" },
    }));
}
