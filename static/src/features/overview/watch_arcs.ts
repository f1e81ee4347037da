// Draws each watch as an arc between two nodes (client processes): from the watcher to the owner of the watched znode.
// The nodes are arranged in a grid, whose cells are called slots and are numbered row by row.
import { nothing, svg, type SVGTemplateResult } from "lit";
import { repeat } from "lit/directives/repeat.js";
import { escapeInvisible } from "../../format/names";
import type { Diagram, Node } from "../../live/protocol";
import { type ArcShape, layoutArc, layoutStub } from "./arc_shape";
import { getWatchedNodes } from "./node_state";
import { getSlotCenter, type SlotGrid } from "./slot_grid";

const FIRED_WATCH_FADE_MS = 10_000;
const MIN_FIRED_OPACITY = 0.15;
const MIN_COLUMNS_FOR_FULL_HEIGHT = 4;
const MAX_LABEL_LENGTH = 4;
/** The space above the highest arc, in SVG units. */
const SINGLE_ROW_TOP_MARGIN = 6;
const MULTI_ROW_TOP_MARGIN = 2;
const PAINT_ORDER = { pale: 0, plain: 1, strong: 2 };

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

/** Returns the horizontal distance that an arc must cover to reach the full height. */
function getMaxSpan(diagram: Diagram, { columns, slotWidth }: SlotGrid): number {
  // The longest arc gets the full height. The minimum prevents that if all arcs only connect neighbors.
  let spanInColumns = Math.min(MIN_COLUMNS_FOR_FULL_HEIGHT, columns - 1);
  for (const watcher of Object.values(diagram.nodes)) {
    for (const watchedId of [...(watcher.watches ?? []), watcher.fired?.on]) {
      const watched = watchedId ? diagram.nodes[watchedId] : undefined;
      if (!watched) continue;
      const watcherColumn = watcher.slot % columns;
      const watchedColumn = watched.slot % columns;
      spanInColumns = Math.max(spanInColumns, Math.abs(watcherColumn - watchedColumn));
    }
  }
  return spanInColumns * slotWidth;
}

/** Lays out an arc to a node in the same row, or a labeled stub for a node in another row. */
function layoutArrow(watcher: Node, watched: Node, slots: SlotGrid, maxSpan: number): ArcShape {
  const from = getSlotCenter(slots, watcher.slot);
  const to = getSlotCenter(slots, watched.slot);
  // An arc to another row would cross the text in between. A short arrow shows the target's short name instead.
  if (from.y !== to.y) return layoutStub(from, slots, escapeInvisible(watched.numeral).slice(0, MAX_LABEL_LENGTH));
  const maxHeight = slots.arcHeight - (slots.rows === 1 ? SINGLE_ROW_TOP_MARGIN : MULTI_ROW_TOP_MARGIN);
  const targetHasCrown = watched.leads;
  return layoutArc(from, to, slots.ringRadius, maxHeight, maxSpan, targetHasCrown);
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
