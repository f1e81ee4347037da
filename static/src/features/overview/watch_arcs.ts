// Draws each watch as an arc between two nodes (client processes): from the watcher to the owner of the watched znode.
// Longer arcs are higher, so that arcs do not cross.
//
// Each node is drawn as a ring in a grid cell called a slot. The span of an
// arc is the horizontal distance that it covers. The leader has a crown on top of its ring. Lengths are in SVG units.
import { nothing, svg, type SVGTemplateResult } from "lit";
import { repeat } from "lit/directives/repeat.js";
import { escapeInvisible } from "../../format/names";
import type { Diagram, Node } from "../../live/protocol";
import { getBezierPoint, getDistance, type Point, roundPx } from "./geometry";
import { getWatchedNodes } from "./node_state";
import { getSlotCenter, type SlotGrid } from "./slot_grid";

const FIRED_WATCH_FADE_MS = 10_000;
/** Where `ArcShape.points` lie: 24 evenly spaced positions from 0.06 to 0.98. An arc starts at 0 and ends at 1. */
const SAMPLE_POSITIONS = Array.from({ length: 24 }, (_, index) => 0.06 + 0.04 * index);
/** The minimum angle between the top of the leader's ring and the end of an arc, so that the arc misses the crown. */
const CROWN_CLEARANCE_RADIANS = 0.6;
const PAINT_ORDER = { pale: 0, plain: 1, strong: 2 };

interface ArcShape {
  path: string;
  /** The SVG path of the arrowhead. */
  head: string;
  tip: Point;
  /** Points along the arc, starting at the watcher. They are used to place numbered markers on or away from the arc. */
  points: Point[];
  /** Names the watched node if it is in another row. */
  label?: { text: string; x: number; y: number };
}

export interface WatchArc extends ArcShape {
  id: string;
  watcherId: string;
  /** A "watch" arc is an active watch. A "fired" arc is one that was triggered recently and is fading out. */
  kind: "watch" | "fired";
  /** How prominently the arc is drawn. */
  emphasis: keyof typeof PAINT_ORDER;
  /** Falls from 1 to 0 while a fired watch fades out. */
  fadeRemaining: number;
  description: string;
}

const MIN_COLUMNS_FOR_FULL_HEIGHT = 4;
const MAX_LABEL_LENGTH = 4;
const SINGLE_ROW_TOP_MARGIN = 6;
const MULTI_ROW_TOP_MARGIN = 2;
/** The distances from the rings to the start and to the tip of an arrow. */
const START_GAP = 4;
const TIP_GAP = 5;
const MAX_HEAD_LENGTH = 11;
const HEAD_TO_RING_RATIO = 0.4;
const HEAD_HALF_WIDTH_RATIO = 0.48;
const MIN_FIRED_OPACITY = 0.15;

// A stub is the short upward arrow that replaces an arc to another row.
const STUB_LENGTH = 14;
const STUB_SHAFT_LENGTH = 7;
/** In a wider slot, a stub's label is above the arrow instead of next to it. */
const WIDE_SLOT_WIDTH = 90;
const LABEL_ABOVE_RISE = 22;
const LABEL_BESIDE_GAP = 6;
const HALF_CHARACTER_WIDTH = 3.5;
const LABEL_BESIDE_RISE = 7;

/**
 * Returns the arcs in painting order. With several rows, arcs are pale unless they involve the selected node or point
 * to the leader. `selectedId` is "" if no node is selected.
 */
export function layoutWatchArcs(diagram: Diagram, slots: SlotGrid, selectedId: string, now: number): WatchArc[] {
  const maxSpan = getMaxSpan(diagram, slots);
  const getEmphasis = (watcher: Node, watched: Node): WatchArc["emphasis"] => {
    if (watcher.id === selectedId) return "strong";
    return slots.rows === 1 || watched.id === selectedId || watched.id === diagram.leader ? "plain" : "pale";
  };
  const arcs: WatchArc[] = [];
  for (const watcher of Object.values(diagram.nodes)) {
    const watcherName = escapeInvisible(watcher.name);
    for (const watched of getWatchedNodes(watcher, diagram)) {
      arcs.push({
        ...layoutArrow(watcher, watched, slots, maxSpan),
        id: `${watcher.id} ${watched.id}`,
        watcherId: watcher.id,
        kind: "watch",
        emphasis: getEmphasis(watcher, watched),
        fadeRemaining: 1,
        description: `${watcherName} watches ${escapeInvisible(watched.name)}`,
      });
    }
    // `fired` describes the watch that fired last. `fired.on` is the ID of the node that was being watched.
    const { fired } = watcher;
    const changedNode = fired && diagram.nodes[fired.on];
    if (!changedNode || changedNode === watcher || now - fired.at >= FIRED_WATCH_FADE_MS) continue;
    arcs.push({
      ...layoutArrow(watcher, changedNode, slots, maxSpan),
      id: `${watcher.id} ${changedNode.id} fired`,
      watcherId: watcher.id,
      kind: "fired",
      emphasis: "plain",
      fadeRemaining: 1 - Math.max(0, now - fired.at) / FIRED_WATCH_FADE_MS,
      description: `${watcherName}’s watch on ${escapeInvisible(changedNode.name)} fired`,
    });
  }
  return arcs.toSorted((a, b) => PAINT_ORDER[a.emphasis] - PAINT_ORDER[b.emphasis]);
}

/**
 * Returns the span at which an arc reaches the full height. This is the longest span in the diagram, but at least four
 * slots if the row is that wide. Without that minimum, an arc between neighbors could get the full height.
 */
function getMaxSpan(diagram: Diagram, { columns, slotWidth }: SlotGrid): number {
  let fullHeightColumns = Math.min(MIN_COLUMNS_FOR_FULL_HEIGHT, columns - 1);
  for (const watcher of Object.values(diagram.nodes)) {
    for (const id of [...(watcher.watches ?? []), watcher.fired?.on]) {
      const watched = id ? diagram.nodes[id] : undefined;
      if (watched)
        fullHeightColumns = Math.max(fullHeightColumns, Math.abs((watcher.slot % columns) - (watched.slot % columns)));
    }
  }
  return fullHeightColumns * slotWidth;
}

/** Lays out an arc to a node in the same row, or a labeled stub for a node in another row. */
function layoutArrow(watcher: Node, watched: Node, slots: SlotGrid, maxSpan: number): ArcShape {
  const from = getSlotCenter(slots, watcher.slot);
  const to = getSlotCenter(slots, watched.slot);
  // An arc to another row would cross the text in between. The stub shows the target's `numeral`, a short label.
  if (from.y !== to.y) return layoutStub(from, slots, escapeInvisible(watched.numeral).slice(0, MAX_LABEL_LENGTH));
  const maxHeight = slots.arcHeight - (slots.rows === 1 ? SINGLE_ROW_TOP_MARGIN : MULTI_ROW_TOP_MARGIN);
  return layoutArc(from, to, slots.ringRadius, maxHeight, maxSpan, watched.leads);
}

/** Lays out a short upward arrow that is labeled with its target. */
function layoutStub({ x, y }: Point, slots: SlotGrid, targetLabel: string): ArcShape {
  const ringTop = y - slots.ringRadius;
  const startY = ringTop - START_GAP;
  const tip = { x, y: startY - STUB_LENGTH };
  return {
    path: `M${formatPoint({ x, y: startY })}V${roundPx(startY - STUB_SHAFT_LENGTH)}`,
    // A triangle, 8 wide and 8 high, that points up.
    head: `M${formatPoint(tip)}l-4 8h8z`,
    tip,
    // One point on the shaft and one on the arrowhead.
    points: [
      { x, y: startY - 6 },
      { x, y: startY - 12 },
    ],
    // In a tight grid, there is space only next to the arrow.
    label:
      slots.slotWidth > WIDE_SLOT_WIDTH
        ? { text: `watches ${targetLabel}`, x, y: ringTop - LABEL_ABOVE_RISE }
        : {
            text: targetLabel,
            x: x - LABEL_BESIDE_GAP - HALF_CHARACTER_WIDTH * targetLabel.length,
            y: ringTop - LABEL_BESIDE_RISE,
          },
  };
}

/** Lays out the arc between two node centers. An arc that spans `maxSpan` rises `maxHeight` above the rings. */
export function layoutArc(
  from: Point,
  to: Point,
  ringRadius: number,
  maxHeight: number,
  maxSpan: number,
  avoidsCrown = false,
): ArcShape {
  const relativeSpan = Math.min(1, getDistance(from, to) / Math.max(1, maxSpan));
  const direction = to.x < from.x ? -1 : 1;
  // The angles say where the arc meets each ring, measured from the top of the ring: 52° for the shortest arcs and 18°
  // for the longest. Long arcs therefore pass over short ones instead of crossing them.
  const startAngle = ((52 - 34 * relativeSpan) * Math.PI) / 180;
  const endAngle = avoidsCrown ? Math.max(startAngle, CROWN_CLEARANCE_RADIANS) : startAngle;
  const start = {
    x: from.x + direction * Math.sin(startAngle) * (ringRadius + START_GAP),
    y: from.y - Math.cos(startAngle) * (ringRadius + START_GAP),
  };
  const tip = {
    x: to.x - direction * Math.sin(endAngle) * (ringRadius + TIP_GAP),
    y: to.y - Math.cos(endAngle) * (ringRadius + TIP_GAP),
  };

  // The height grows almost linearly with the span, from about a quarter of `maxHeight` to all of it.
  const height = (0.26 + 0.74 * relativeSpan ** 0.95) * maxHeight;
  const peakY = Math.min(from.y, to.y) - ringRadius - height;
  // The middle of a cubic Bézier curve is at 0.25 * endsY + 0.75 * controlY. Solve for the middle to be at `peakY`.
  const endsY = (start.y + tip.y) / 2;
  const controlY = (peakY - 0.25 * endsY) / 0.75;
  // Moving the control points toward each other by about a fifth of the width makes the sides of the arc lean inward.
  const controlInset = Math.abs(tip.x - start.x) * (0.16 + 0.06 * relativeSpan);
  const control1 = { x: start.x + direction * controlInset, y: controlY };
  const control2 = { x: tip.x - direction * controlInset, y: controlY };

  // The curve stops at the base of the arrowhead, which continues in the same direction to the tip.
  const headAngle = Math.atan2(tip.y - control2.y, tip.x - control2.x);
  const headLength = Math.min(MAX_HEAD_LENGTH, ringRadius * HEAD_TO_RING_RATIO);
  const end = { x: tip.x - Math.cos(headAngle) * headLength, y: tip.y - Math.sin(headAngle) * headLength };
  const headHalfWidth = headLength * HEAD_HALF_WIDTH_RATIO;
  const getHeadCorner = (offset: number): string =>
    formatPoint({ x: end.x - Math.sin(headAngle) * offset, y: end.y + Math.cos(headAngle) * offset });
  return {
    path: `M${formatPoint(start)}C${formatPoint(control1)} ${formatPoint(control2)} ${formatPoint(end)}`,
    head: `M${formatPoint(tip)}L${getHeadCorner(headHalfWidth)}L${getHeadCorner(-headHalfWidth)}Z`,
    tip,
    points: SAMPLE_POSITIONS.map((t) => getBezierPoint([start, control1, control2, end], t)),
  };
}

function formatPoint({ x, y }: Point): string {
  return `${roundPx(x)} ${roundPx(y)}`;
}

/** Renders the labels last, so that no arc crosses one. */
export function renderWatchArcs(arcs: readonly WatchArc[]): SVGTemplateResult {
  return svg`${repeat(arcs, getArcId, renderArc)}${repeat(arcs, getArcId, renderLabel)}`;
}

function getArcId(arc: WatchArc): string {
  return arc.id;
}

function renderArc({ kind, path, head, emphasis, fadeRemaining, description }: WatchArc): SVGTemplateResult {
  if (kind === "fired") {
    const opacity = (MIN_FIRED_OPACITY + (1 - MIN_FIRED_OPACITY) * fadeRemaining).toFixed(2);
    return svg`<path class="arc fired" role="img" aria-label=${description} data-tooltip=${description}
      d=${path} opacity=${opacity}></path>`;
  }
  return svg`<g class="watch ${emphasis}" role="img" aria-label=${description} data-tooltip=${description}>
    <path class="arc" d=${path}></path>
    <path class="arc-head" d=${head}></path>
  </g>`;
}

function renderLabel({ kind, emphasis, label }: WatchArc): SVGTemplateResult | typeof nothing {
  if (kind === "fired" || !label) return nothing;
  return svg`<g class="watch ${emphasis}"><text class="watch-label" x=${label.x} y=${label.y}>${label.text}</text></g>`;
}
