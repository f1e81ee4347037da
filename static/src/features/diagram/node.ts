// Draws one node. From top to bottom, it consists of the arcs of its watches, a round symbol, its name, its znode and
// its status. The symbol is a disc with the sequence number of the node's znode, inside a ring for its session.
import { html, nothing, svg, type TemplateResult } from "lit";
import { escapeInvisible, renderZnodeName } from "../../format/names";
import { nameOf } from "../../format/paths";
import { renderDistinctName } from "../../format/truncated_names";
import {
  getMemberNote,
  getSessionFraction,
  getWatchedNodes,
  hasJustJoined,
  isMissingHeartbeats,
  isPausedWithoutSession,
  isRunningWithoutSession,
} from "../../live/nodes";
import type { Diagram, Node } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import { styles } from "../../ui/styles_directive";
import { type LocatedStep, renderSteps } from "../summary";
import { getNodeAriaDescription, getNodeStatusLines, getRivalLeaders } from "./node_status";
import { renderWorkloadBar } from "./workload";
import "./node.css";

interface NodeContext {
  view: ViewState;
  diagram: Diagram;
  columns: number;
  /** Whether to name the server of the session, because no line leads to it. */
  namesServer: boolean;
  steps: readonly LocatedStep[];
}

/** Renders a node in its cell, as a button that selects it. */
export function renderNode(node: Node, { view, diagram, columns, namesServer, steps }: NodeContext): TemplateResult {
  const { id } = node;
  const selectedId = view.selection?.kind === "node" ? view.selection.id : "";
  // Only one node is a tab stop. The arrow keys lead to the others.
  const isTabStop = diagram.nodes[selectedId] ? id === selectedId : node.slot === 0;
  // An orphaned node is a znode without a session, and its ID is its path.
  const selection =
    node.state === "orphaned" ? ({ kind: "znode", path: id } as const) : ({ kind: "node", id } as const);
  const state = getDisplayState(node, diagram);
  const isRival = getRivalLeaders(diagram).includes(node);
  const znodeName = node.state === "starting" ? "" : nameOf(node.znode ?? "");
  const server = namesServer && node.state !== "dead" ? node.server : "";
  const names = Object.values(diagram.nodes).map(({ name }) => name);
  const note = getMemberNote(view, node);
  const lines = getNodeStatusLines(node, diagram, view.now, note);
  return html`<div class="node is-${state} ${isRival ? "rival" : ""}" data-slot=${node.slot}>
    ${renderWatches(node, diagram, columns, view.now)}
    <button
      class="diagram-button"
      tabindex=${isTabStop ? 0 : -1}
      aria-description=${getNodeAriaDescription(node, diagram, view.ensemble, view.now, note)}
      aria-pressed=${id === selectedId}
      @click=${() => view.dispatch({ type: "select", selection })}
    >
      ${renderSymbol(node, diagram, view.now, state === "leader" || isRival)}
      <bdi class="node-name" data-tooltip=${node.lab?.is_managed ? nothing : escapeInvisible(node.name)}
        >${renderDistinctName(node.name, names)}</bdi
      >
      ${znodeName && znodeName !== node.name ? html`<span class="znode">${renderZnodeName(znodeName)}</span>` : nothing}
      ${lines.map(({ text, tone }) => html`<span class="line ${tone}">${text}</span>`)} ${renderWorkloadBar(view, node)}
      ${server ? html`<span class="node-server">server ${escapeInvisible(server)}</span>` : nothing}
    </button>
    ${isRival ? html`<span class="claim" aria-hidden="true">I lead!</span>` : nothing} ${renderSteps(steps, "node", id)}
    ${state === "dead" ? renderDismissButton(view, node) : nothing}
  </div>`;
}

/** Returns the suffix of the node's `is-*` CSS class. */
function getDisplayState(node: Node, diagram: Diagram): string {
  // Without a quorum, ZooKeeper cannot confirm who leads.
  if (node.state !== "dead") return node.is_leader && !diagram.leaderless ? "leader" : node.state;
  // A process can outlive its session. It is drawn as dead only once it has exited too.
  return isPausedWithoutSession(node) || isRunningWithoutSession(node) ? "sessionless" : "dead";
}

function renderDismissButton(view: ViewState, { id, name, lab }: Node): TemplateResult | typeof nothing {
  if (!view.permissions.has("node.dismiss") || !lab?.actions?.includes("dismiss")) return nothing;
  return html`<button
    class="dismiss"
    aria-label="Dismiss ${escapeInvisible(name)}"
    data-tooltip="Remove this node from the diagram"
    @click=${() => view.dispatch({ type: "run-action", method: "node.dismiss", id })}
  >
    ${icon("i-x")}
  </button>`;
}

/** The origin is the middle of the crown's base. */
const CROWN_PATH = "M-15 0L-18 -15L-8 -8.7L0 -21L8 -8.7L18 -15L15 0Z";
const TOMBSTONE = svg`<path class="tombstone" d="M-32 40V-10a32 32 0 0 1 64 0V40ZM-44 40H44"></path>`;
const MAX_FONT_SIZE = 48;
/** The font size of a longer number is this, divided by the number of its digits. */
const FONT_SIZE_PER_DIGIT = 104;

function renderSymbol(node: Node, diagram: Diagram, now: number, hasCrown: boolean): TemplateResult {
  const number = node.state === "starting" ? "" : String(node.sequence_number ?? "");
  const disc = svg`<circle class="track" r="47"></circle>${renderSessionRing(node, diagram, now)}
    <circle class="disc ${isMissingHeartbeats(node) ? "silent" : ""}" r="38"></circle>`;
  return html`<svg class="symbol ${hasJustJoined(node, now) ? "new" : ""}" viewBox="-50 -50 100 100">
    ${getDisplayState(node, diagram) === "dead" ? TOMBSTONE : disc}
    ${hasCrown ? svg`<path class="crown" d=${CROWN_PATH} transform="translate(0 -54) scale(1.3)"></path>` : nothing}
    <text class="sequence-number" font-size=${Math.min(MAX_FONT_SIZE, FONT_SIZE_PER_DIGIT / number.length)}>
      ${number}
    </text>
  </svg>`;
}

/** Draws how much of the session timeout remains. The ring is full while heartbeats arrive, and drains when they stop. */
function renderSessionRing(node: Node, diagram: Diagram, now: number): unknown {
  // A "lost" connection means that the session has ended, whereas a "suspended" one can still recover.
  if (["dead", "starting", "orphaned"].includes(node.state) || node.lab?.connection === "lost") return nothing;
  const isAtRisk = isMissingHeartbeats(node) || node.lab?.connection === "suspended";
  // No session expires without a quorum, so there is no countdown.
  const fraction = diagram.leaderless ? null : getSessionFraction(node, now);
  const fullRingDashes = isAtRisk ? "0.015 0.025" : nothing;
  return svg`<circle class="session ${isAtRisk ? "at-risk" : ""}" r="47" pathLength="1" transform="rotate(-90)"
    stroke-dasharray=${fraction === null ? fullRingDashes : `${fraction.toFixed(3)} 1`}></circle>`;
}

const FIRED_WATCH_VISIBLE_MS = 10_000;

/** Renders an arc to each node whose znode this node watches, and a dotted one for a watch that has just fired. */
function renderWatches(watcher: Node, diagram: Diagram, columns: number, now: number): unknown[] {
  const name = escapeInvisible(watcher.name);
  const renderArc = (watched: Node, kind: "active" | "fired", description: string): unknown => {
    const isInSameRow = Math.floor(watcher.slot / columns) === Math.floor(watched.slot / columns);
    // An arc to another row would cross the text between the rows, so a label takes its place.
    if (!isInSameRow && kind === "fired") return nothing;
    const span = watcher.slot - watched.slot;
    return html`<span
      class="watch ${kind} ${isInSameRow ? "arc" : "watch-label"} ${span < 0 ? "rightward" : ""}"
      role="img"
      aria-label=${description}
      style=${styles({ "--span": String(Math.abs(span)) })}
      >${isInSameRow ? nothing : `↑ ${watched.sequence_number ?? escapeInvisible(watched.name)}`}</span
    >`;
  };
  const arcs = getWatchedNodes(watcher, diagram).map((watched) =>
    renderArc(watched, "active", `${name} watches ${escapeInvisible(watched.name)}`),
  );
  const fired = watcher.lab?.fired_watch;
  const owner = fired && diagram.nodes[fired.owner];
  // If the owner has rejoined, it no longer stands for the znode that was watched.
  if (owner && owner !== watcher && owner.znode === fired.path && now - fired.at < FIRED_WATCH_VISIBLE_MS)
    arcs.push(renderArc(owner, "fired", `${name}’s watch on ${escapeInvisible(owner.name)} fired`));
  return arcs;
}
