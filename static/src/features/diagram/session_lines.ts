// Draws a line from each node to the server that holds its session.
//
// `link_fault` names a fault on the node's network link: "slow", or a kind of partition. It is empty if the link is
// healthy.

import { nothing, svg, type SVGTemplateResult } from "lit";
import { repeat } from "lit/directives/repeat.js";
import type { Node } from "../../live/protocol";
import { getBezierPoint, type Point } from "../../ui/geometry";
import { isMissingHeartbeats } from "../../live/nodes";
import type { ServerBox } from "./layout";
import { PARTITION_PATH, SLOW_LINK_PATH } from "../../ui/geometry";
import "./session_lines.css";

export interface SessionLine {
  node: Node;
  path: string;
  end: Point;
  /** Points on the line at which a marker can be placed, ordered from the middle outward. */
  points: Point[];
  kind: "alive" | "unresponsive" | "selected";
}

/** The positions of `SessionLine.points`, where 0 is the node and 1 is the server. */
const SAMPLE_POSITIONS = [0.5, 0.38, 0.62, 0.26, 0.74];
/** A client sends a heartbeat after a third of its session timeout. The demo lab's timeout is 4 s. */
const HEARTBEAT_SECONDS = 1.333;
/** Offsets the animation of each slot, so that the heartbeats do not move in unison. */
const HEARTBEAT_STAGGER_SECONDS = 0.31;

// No line ends near the sides of a server's box. Each inset is a fraction of the box's width, up to a maximum.
const MAX_LEFT_INSET = 28;
const MAX_RIGHT_INSET = 44;
const INSET_RATIO = 0.2;
/** Added to the left inset of the leader's box, which has a flag there. */
const LEADER_FLAG_CLEARANCE = 12;

// The vertical distance from each end of a curve to its Bézier control point is a fraction of the curve's height.
const MIN_CONTROL_OFFSET = 14;
const CONTROL_OFFSET_RATIO = 0.52;

/**
 * Lays out a line for each connected node. `starts` maps the ID of a node to the point where its line starts.
 * `selectedId` is "" if no node is selected. Selected and unresponsive lines come last, so they are painted on top.
 *
 * The ends are spread along the top of each server in the left-to-right order of the nodes, so that few lines cross.
 */
export function layoutSessionLines(
  nodes: readonly Node[],
  starts: ReadonlyMap<string, Point>,
  serverBoxes: readonly ServerBox[],
  selectedId: string,
): SessionLine[] {
  const connectedNodes = nodes
    .filter((node) => node.state !== "dead" && node.state !== "starting" && starts.has(node.id))
    .toSorted((a, b) => starts.get(a.id)!.x - starts.get(b.id)!.x);
  const lines = serverBoxes.flatMap((box) => {
    const clients = connectedNodes.filter((node) => node.server === box.server.id);
    return clients.map((node, index) => {
      const end = getLineEnd(box, index, clients.length);
      return layoutLine(node, starts.get(node.id)!, end, selectedId);
    });
  });
  return lines.toSorted((a, b) => getPaintOrder(a) - getPaintOrder(b));
}

function getPaintOrder({ kind }: SessionLine): number {
  return kind === "alive" ? 0 : 1;
}

/** Spaces `lineCount` ends evenly along the top of a box, away from its corners and from the leader's flag. */
function getLineEnd(box: ServerBox, lineIndex: number, lineCount: number): Point {
  const inset = box.width * INSET_RATIO;
  const left = box.x + Math.min(inset, MAX_LEFT_INSET) + (box.isLeader ? LEADER_FLAG_CLEARANCE : 0);
  const right = box.x + box.width - Math.min(inset, MAX_RIGHT_INSET);
  const offset = ((right - left) * (lineIndex + 1)) / (lineCount + 1);
  return { x: Math.round(left + offset), y: box.y - 1 };
}

function layoutLine(node: Node, start: Point, end: Point, selectedId: string): SessionLine {
  const controlOffset = Math.max(MIN_CONTROL_OFFSET, (end.y - start.y) * CONTROL_OFFSET_RATIO);
  const control1 = { x: start.x, y: start.y + controlOffset };
  const control2 = { x: end.x, y: end.y - controlOffset };
  return {
    node,
    end,
    path: `M${start.x} ${start.y}C${control1.x} ${control1.y} ${control2.x} ${control2.y} ${end.x} ${end.y}`,
    points: SAMPLE_POSITIONS.map((t) => getBezierPoint([start, control1, control2, end], t)),
    kind: getLineKind(node, selectedId),
  };
}

function getLineKind(node: Node, selectedId: string): SessionLine["kind"] {
  if (isMissingHeartbeats(node) || node.lab?.connection === "suspended" || node.lab?.connection === "lost")
    return "unresponsive";
  return node.id === selectedId ? "selected" : "alive";
}

/** With `animateHeartbeats`, a dot travels along each healthy line. */
export function renderSessionLines(lines: readonly SessionLine[], animateHeartbeats: boolean): unknown {
  return repeat(
    lines,
    (line) => line.node.id,
    (line) => renderLine(line, animateHeartbeats),
  );
}

function renderLine({ node, path, end, points, kind }: SessionLine, animateHeartbeats: boolean): SVGTemplateResult {
  const pathId = `session-${node.slot}`;
  const midpoint = points[0]!;
  const faultClass = node.lab?.link_fault === "slow" ? "slow" : "broken";
  const isHealthy = kind !== "unresponsive" && !node.lab?.link_fault;
  return svg`<g class="session-line ${kind} ${node.lab?.link_fault ? faultClass : ""}">
    <path id=${pathId} d=${path}></path>
    <circle cx=${end.x} cy=${end.y} r="4.5"></circle>
    ${animateHeartbeats && isHealthy ? renderHeartbeat(pathId, node.slot) : nothing}
    ${node.lab?.link_fault ? renderLinkFault(node.lab?.link_fault, midpoint) : nothing}
  </g>`;
}

function renderHeartbeat(pathId: string, slot: number): SVGTemplateResult {
  const phaseSeconds = (slot * HEARTBEAT_STAGGER_SECONDS) % HEARTBEAT_SECONDS;
  return svg`<circle class="heartbeat" r="3.4">
    <animateMotion dur="${HEARTBEAT_SECONDS}s" begin="-${phaseSeconds.toFixed(2)}s" repeatCount="indefinite"
      calcMode="spline" keyTimes="0;1" keySplines=".3 0 .7 1">
      <mpath href="#${pathId}"></mpath>
    </animateMotion>
  </circle>`;
}

function renderLinkFault(fault: string, { x, y }: Point): SVGTemplateResult {
  return svg`<g class="link-break" role="img" aria-label=${fault} data-tooltip=${fault}
    transform="translate(${x.toFixed(1)} ${y.toFixed(1)})">
    <circle r="9"></circle>
    <path d=${fault === "slow" ? SLOW_LINK_PATH : PARTITION_PATH}></path>
  </g>`;
}
