import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { escapeInvisible } from "../../format/names";
import { capitalize } from "../../format/text";
import type { Ensemble, MissingMetrics, Server, ServerDetail } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import { TopicController } from "../../ui/topic_controller";
import "../health";
import {
  countVoters,
  describeServerAction,
  formatRole,
  overviewHooks,
  renderActionList,
  ROLE_LABELS,
  SERVER_ACTIONS,
  usesMajorityQuorum,
} from "../overview";
import { renderServerFacts } from "./server_facts";
import { isServing } from "./server_state";

/** The details pane for a ZooKeeper server: its role, its metrics and, in the demo lab, actions such as killing it. */
@customElement("zs-server-pane")
export class ServerPane extends AppComponent {
  @property() serverId = "";
  private readonly servers = new TopicController(this, () => "servers" as const);

  constructor() {
    super();
    // Advances `view.now` every second, which keeps the displayed durations current.
    new ClockController(this);
  }

  protected override render(): TemplateResult {
    return renderServerPane(this.view, this.serverId, this.servers.value?.details[this.serverId]);
  }
}

export function renderServerPane(view: ViewState, serverId: string, detail: ServerDetail = {}): TemplateResult {
  const { ensemble } = view;
  const server = ensemble?.servers[serverId];
  if (!ensemble || !server) {
    return html`<h2 class="title">server ${escapeInvisible(serverId)}</h2>
      <p class="explanation">${ensemble ? "It is not in the ensemble’s configuration." : "No data yet."}</p>`;
  }
  // Only a serving server needs a separate note. For the others, `describeRole` includes the reason.
  const reasonNote = isServing(server) && server.reason ? endSentence(capitalize(server.reason)) : "";
  // `quorum_critical` means that the quorum is lost if this server fails. With a single voter, that needs no note.
  const isCritical = server.quorum_critical && countVoters(ensemble) > 1;
  // Explanations are hidden while they could reveal the answer to a classroom quiz question.
  const hidesExplanations = overviewHooks.hidesExplanations(view);
  return html`
    <h2 class="title">server ${escapeInvisible(server.id)} <span>${formatRole(server, ROLE_LABELS)}</span></h2>
    ${
      hidesExplanations
        ? nothing
        : html`<p class="explanation">${describeRole(server, ensemble)}</p>
            <zs-subject-problems kind="server" .subject=${serverId}></zs-subject-problems>`
    }
    ${reasonNote ? html`<p class="pane-note">${escapeInvisible(reasonNote)}</p>` : nothing}
    ${renderServerFacts(server, detail, ensemble, view.now)}
    ${isCritical ? html`<p class="pane-note">If it fails, the quorum is lost.</p>` : nothing}
    ${detail.missing?.map(renderMissingMetricsNote)} ${renderLabActions(view, server, ensemble)}
  `;
}

function describeRole(server: Server, ensemble: Ensemble): string {
  switch (server.role) {
    case "leading":
      return describeLeader(ensemble);
    case "following":
      return ensemble.leader
        ? `It follows server ${ensemble.leader}. It serves reads and forwards writes to the leader.`
        : "It follows the leader and serves reads.";
    case "observing":
      return "It is an observer. It serves clients but does not vote.";
    case "standalone":
      return "It is the only server. If it stops, ZooKeeper is down.";
    case "looking":
      return withReason("It is not serving clients", server.reason || "it has no leader");
    case "read-only":
      return escapeInvisible(
        server.reason || "It has no connection to the quorum. It rejects writes, and reads may be stale.",
      );
    case "down":
      return withReason(`It is ${formatRole(server)}`, server.reason);
    case "unknown":
      return withReason("Its state is unknown", server.reason);
  }
}

function describeLeader(ensemble: Ensemble): string {
  const { required, size } = ensemble.quorum;
  // A server whose role Zooscope cannot determine is presumed to receive the leader's writes too.
  const learners = Object.values(ensemble.servers).filter(({ role }) =>
    ["following", "observing", "unknown"].includes(role),
  );
  const recipients = learners.length === 1 ? "the other server" : `the ${learners.length} other servers`;
  const commitCondition = usesMajorityQuorum(ensemble) ? `${required} of ${size} servers have it` : "a quorum has it";
  return `It orders all writes and sends them to ${recipients}. A write is committed when ${commitCondition} on disk.`;
}

function withReason(statement: string, reason: string | undefined): string {
  return endSentence(reason ? `${statement}: ${escapeInvisible(reason)}` : statement);
}

function endSentence(text: string): string {
  return text.endsWith(".") ? text : `${text}.`;
}

function renderMissingMetricsNote({ reason, setting }: MissingMetrics): TemplateResult {
  const hint = setting ? `Requires ${escapeInvisible(setting)}.` : "";
  return html`<p class="pane-note">Missing metrics: ${escapeInvisible(reason)}. ${hint}</p>`;
}

function renderLabActions(view: ViewState, server: Server, ensemble: Ensemble): unknown {
  if (!view.permissions.size || !view.status?.lab) return nothing;
  const processActions = renderActionList(view, server.id, SERVER_ACTIONS, server.actions ?? [], (action) =>
    describeServerAction(action, server, ensemble),
  );
  return html`${processActions}${overviewHooks.renderServerActions(view, server.id)}`;
}
