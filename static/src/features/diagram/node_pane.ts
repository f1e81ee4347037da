import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { escapeInvisible, renderZnodePath } from "../../format/names";
import { formatCount } from "../../format/numbers";
import { parseSequentialName } from "../../format/sequential_names";
import { applyTypography } from "../../format/text";
import { formatDuration, formatTimeAgo, formatTimeOfDay } from "../../format/times";
import { truncateName } from "../../format/truncated_names";
import {
  getClockIntervalMs,
  getMemberNote,
  getWatchedNodes,
  hasUnknownWatches,
  listOpenMembers,
} from "../../live/nodes";
import { overviewHooks } from "../../live/overview";
import type { Diagram, Member, Node } from "../../live/protocol";
import { isConnected } from "../../live/staleness";
import type { ViewState } from "../../live/view";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import { glyphId, icon } from "../../ui/icons";
import { type Action, describeNodeAction, NODE_ACTIONS, renderActionList } from "../actions";
import { getMemberName } from "../applications";
import "../health";
import { renderExpireAction } from "../sessions";
import { describeNode, formatNodeRole, getSelfReport, type SentencePart } from "./node_description";

const MAX_LISTED_EPHEMERALS = 8;
const UNMANAGED_NOTE = html`<p class="pane-note">Zooscope did not start this process, so it cannot signal it.</p>`;

/**
 * Shows the details of a node: its state according to the tree of znodes, what the node reports about itself, and the
 * actions that can be run on it.
 */
@customElement("zs-node-pane")
export class NodePane extends AppComponent {
  @property() nodeId = "";

  constructor() {
    super();
    new ClockController(this, () => getClockIntervalMs(this.view));
  }

  /** Follows a member that has rejoined with a new session. */
  protected override updated(): void {
    const nodes = this.view.diagram?.nodes ?? {};
    if (nodes[this.nodeId]) return;
    const id = Object.values(nodes).find((node) => node.previous_id === this.nodeId)?.id;
    if (id) this.view.dispatch({ type: "select", selection: { kind: "node", id } });
  }

  protected override render(): TemplateResult {
    return renderNodePane(this.view, this.nodeId, () => this.services.navigation.showSession(this.nodeId));
  }
}

export function renderNodePane(view: ViewState, nodeId: string, showSession?: () => void): TemplateResult {
  const { diagram } = view;
  const node = diagram?.nodes[nodeId];
  if (!diagram || !node) return renderMissingNode(view, nodeId, showSession);
  return html`
    <h2 class="title" data-tooltip=${escapeInvisible(node.name)}>
      ${truncateName(node.name)} <span>${formatNodeRole(node, diagram)}</span>
    </h2>
    ${renderActions(view, node, diagram)}
    <p class="explanation">${describeNode(node, diagram, view.now).map((part) => renderSentencePart(view, part))}</p>
    <zs-subject-problems kind="session" .subject=${node.session ?? ""}></zs-subject-problems>
    ${renderFacts(view, node, diagram)} ${renderPaths(view, "Ephemeral znodes", renderEphemerals(view, node))}
    ${renderPaths(view, "Watches", renderWatches(view, node, diagram))}
    ${view.status?.lab && view.permissions.size && !node.lab?.is_managed ? UNMANAGED_NOTE : nothing}
  `;
}

/** Time travel has only the list of an application that has no diagram. */
function renderListedMember(member: Member): TemplateResult {
  const name = getMemberName(member);
  return html`
    <h2 class="title" data-tooltip=${escapeInvisible(name)}>${truncateName(name)} <span>member</span></h2>
    <dl class="facts">
      ${
        member.note
          ? html`<dt>Details</dt>
              <dd>${escapeInvisible(member.note)}</dd>`
          : nothing
      }
      <dt>Session</dt>
      <dd><span class="mono">${member.session}</span></dd>
    </dl>
    <p class="pane-note">Its connection and its znodes are shown only in the live view.</p>
  `;
}

function renderMissingNode(view: ViewState, nodeId: string, showSession?: () => void): TemplateResult {
  const member = listOpenMembers(view, view.group).find(({ session }) => session === nodeId);
  if (member && view.playback) return renderListedMember(member);
  const absence = view.status?.lab ? "It is no longer in the diagram." : "It is not among the listed members.";
  const close = (): void => view.dispatch({ type: "close-inspector" });
  return html`
    <h2 class="title">${truncateName(nodeId)}</h2>
    <p class="explanation">${view.diagram ? absence : "No data yet."}</p>
    ${view.diagram && !view.status?.lab && showSession ? html`<button class="btn-line" @click=${showSession}>Open session</button>` : nothing}
    ${view.diagram ? html`<button class="btn-line" @click=${close}>Close</button>` : nothing}
  `;
}

function renderSentencePart(view: ViewState, part: SentencePart): TemplateResult | string {
  if (typeof part === "string") return applyTypography(part);
  const select = (): void => view.dispatch({ type: "select", selection: { kind: "node", id: part.id } });
  return html`<button class="name" @click=${select}>${truncateName(part.name)}</button>`;
}

function renderFacts(view: ViewState, node: Node, diagram: Diagram): TemplateResult {
  // The state "dead" means that the session has ended.
  const hasSession = node.state !== "dead";
  const networkFault = node.lab?.link_fault;
  const recipeError = node.problem;
  const joinedNote = hasSession && node.joined_at ? `, joined ${formatTimeOfDay(node.joined_at)}` : "";
  // A fact with a falsy value is omitted.
  const facts: [string, unknown][] = [
    ["Details", escapeInvisible(getMemberNote(view, node))],
    ["Session", node.session && html`<span class="mono">${escapeInvisible(node.session)}</span>`],
    ["Timeout", hasSession && renderTimeout(node, view.ensemble?.tick_time_ms ?? 0)],
    [node.state === "alive" && isConnected(view) ? "Connected" : "Last server", hasSession && renderServer(view, node)],
    ["Network", networkFault && html`<b class="broken-link">${networkFault}</b>`],
    ["Recipe error", recipeError && html`<b class="broken-link">${escapeInvisible(recipeError)}</b>`],
    ["Self-reported", renderSelfReport(node, diagram)],
    ["Process", node.lab?.pid && `${node.lab.pid}${joinedNote}`],
  ];
  return html`<dl class="facts">
    ${facts.map(([label, value]) =>
      value
        ? html`<dt>${label}</dt>
            <dd>${value}</dd>`
        : nothing,
    )}
  </dl>`;
}

/** Paths need the full width of the pane. They start folded, except in the lab, which teaches with them. */
function renderPaths(view: ViewState, label: string, content: unknown): TemplateResult | typeof nothing {
  if (!content) return nothing;
  return html`<details class="pane-paths" ?open=${view.status?.lab}>
    <summary>${label}</summary>
    ${content}
  </details>`;
}

function renderTimeout(node: Node, tickTimeMs: number): TemplateResult | null {
  if (!node.timeout_ms) return null;
  const requested = node.lab?.requested_timeout_ms
    ? ` negotiated (requested ${formatDuration(node.lab.requested_timeout_ms)})`
    : "";
  const reason = explainTimeout(node, tickTimeMs);
  const note = reason ? html`<br /><small>${reason}</small>` : nothing;
  return html`<b>${formatDuration(node.timeout_ms)}</b>${requested}${note}`;
}

function renderServer(view: ViewState, { server: id, last_seen_at: lastSeenAt }: Node): TemplateResult | null {
  if (!id) return null;
  const select = (): void => view.dispatch({ type: "select", selection: { kind: "server", id } });
  const lastSeen = lastSeenAt === undefined ? "" : `, last seen ${formatTimeAgo(view.now - lastSeenAt)}`;
  return html`<button class="name plain" @click=${select}>server ${escapeInvisible(id)}</button>${lastSeen}`;
}

function renderEphemerals(view: ViewState, node: Node): TemplateResult | null {
  const { ephemerals = [] } = node;
  if (!ephemerals.length) return null;
  const links = ephemerals
    .slice(0, MAX_LISTED_EPHEMERALS)
    .map((path) => renderZnodeLink(view, path, glyphId("ephemeral", parseSequentialName(path) !== null)));
  const omittedCount = ephemerals.length - links.length + (node.unlisted_ephemeral_count ?? 0);
  return html`${links}${omittedCount > 0 ? html`<small>and ${formatCount(omittedCount)} more</small>` : nothing}`;
}

function renderWatches(view: ViewState, node: Node, diagram: Diagram): unknown {
  const paths = getWatchedNodes(node, diagram).flatMap((watched) => watched.znode ?? []);
  if (paths.length) return paths.map((path) => renderZnodeLink(view, path, "i-bolt"));
  if (!hasUnknownWatches(node)) return null;
  if (!view.permissions.has("watches.read")) return "unknown";
  const openSessions = (): void => view.dispatch({ type: "navigate", page: "sessions" });
  return html`unknown; <button class="name" @click=${openSessions}>query the servers</button>`;
}

function renderSelfReport(node: Node, diagram: Diagram): TemplateResult | null {
  const selfReport = getSelfReport(node, diagram);
  if (!selfReport) return null;
  const { report, conflict } = selfReport;
  const warning = conflict ? html`<span class="conflict">${icon("i-warn")}<span>${conflict}</span></span>` : nothing;
  return html`${report}${warning}`;
}

/** Renders a link to a znode. `symbolId` is either an icon, whose ID starts with "i-", or the glyph of a znode type. */
function renderZnodeLink(view: ViewState, path: string, symbolId: string): TemplateResult {
  return html`<button
    class="znode-link"
    @click=${() => view.dispatch({ type: "select", selection: { kind: "znode", path } })}
  >
    <svg class=${symbolId.startsWith("i-") ? "icon" : "glyph"} aria-hidden="true"><use href="#${symbolId}"></use></svg
    >${renderZnodePath(path)}
  </button>`;
}

function renderActions(view: ViewState, node: Node, diagram: Diagram): TemplateResult {
  const describe = (action: Action): string => describeNodeAction(action, node, diagram);
  const wasStartedByLab = node.lab?.is_managed;
  const isRunning = node.lab?.pid !== undefined;
  const processActions = wasStartedByLab
    ? [
        renderActionList(view, node.id, NODE_ACTIONS, node.lab?.actions, describe),
        isRunning ? overviewHooks.renderNodeActions(view, node) : nothing,
      ]
    : nothing;
  return html`<div class="pane-actions">${processActions}${renderExpireAction(view, node)}</div>`;
}

/** Explains why the negotiated session timeout differs from the requested one. Returns "" if no reason is known. */
export function explainTimeout(node: Node, tickTimeMs: number): string {
  const { timeout_ms: timeout } = node;
  const requested = node.lab?.requested_timeout_ms;
  if (!timeout || !requested) return "";
  if (timeout === 2 * tickTimeMs && requested < timeout) return "the server’s minimum is 2 × tickTime";
  if (timeout === 20 * tickTimeMs && requested > timeout) return "the server’s maximum is 20 × tickTime";
  return "";
}
