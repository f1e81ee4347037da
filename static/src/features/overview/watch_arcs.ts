// Lays out each watch as an arc between two nodes (client processes): from the watcher to the watched znode's owner.
// The nodes are arranged in a grid, whose cells are called slots and are numbered row by row.
import { escapeInvisible } from "../../format/names";
import type { Diagram, Node } from "../../live/protocol";
import { type ArcShape, layoutArc } from "./arc_shape";
import { layoutStub } from "./arc_stub";
import { getWatchedNodes } from "./node_state";
import { getSlotCenter, type SlotGrid } from "./slot_grid";

const FIRED_WATCH_FADE_MS = 10_000;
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
  const fullHeightSpan = getFullHeightSpan(diagram, slots);
  const getEmphasis = (watcher: Node, watched: Node): WatchArc["emphasis"] => {
    if (watcher.id === selectedId) return "strong";
    return slots.rows === 1 || watched.id === selectedId || watched.id === diagram.leader ? "plain" : "pale";
  };
  const arcs: WatchArc[] = [];
  for (const watcher of Object.values(diagram.nodes)) {
    const watcherName = escapeInvisible(watcher.name);
    for (const watched of getWatchedNodes(watcher, diagram)) {
      arcs.push({
        ...layoutArrow(watcher, watched, slots, fullHeightSpan),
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
      ...layoutArrow(watcher, changedNode, slots, fullHeightSpan),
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
 * Arcs get higher with their width. Returns the width at which an arc has the full height, which is normally that of
 * the longest arc. If all arcs are short, a minimum width applies instead, so that they stay low.
 */
function getFullHeightSpan(diagram: Diagram, slots: SlotGrid): number {
  const wholeRowSpan = slots.columns - 1;
  const minSpan = Math.min(MIN_COLUMNS_FOR_FULL_HEIGHT, wholeRowSpan);
  return Math.max(minSpan, getLongestSpanInColumns(diagram, slots)) * slots.slotWidth;
}

/** Returns how many columns the longest watch crosses, whether it is active or has fired. */
function getLongestSpanInColumns(diagram: Diagram, { columns }: SlotGrid): number {
  let longestSpan = 0;
  for (const watcher of Object.values(diagram.nodes)) {
    for (const watchedId of [...(watcher.watches ?? []), watcher.fired?.on]) {
      const watched = watchedId ? diagram.nodes[watchedId] : undefined;
      if (!watched) continue;
      const watcherColumn = watcher.slot % columns;
      const watchedColumn = watched.slot % columns;
      longestSpan = Math.max(longestSpan, Math.abs(watcherColumn - watchedColumn));
    }
  }
  return longestSpan;
}

/** Lays out an arc to a node in the same row, or a stub (a short, labeled arrow) for a node in another row. */
function layoutArrow(watcher: Node, watched: Node, slots: SlotGrid, fullHeightSpan: number): ArcShape {
  const from = getSlotCenter(slots, watcher.slot);
  const to = getSlotCenter(slots, watched.slot);
  const isInOtherRow = from.y !== to.y;
  if (isInOtherRow) {
    // An arc would cross the text between the rows. The stub shows `numeral`, the target's short name, instead.
    return layoutStub(from, slots, escapeInvisible(watched.numeral).slice(0, MAX_LABEL_LENGTH));
  }
  const maxHeight = slots.arcHeight - (slots.rows === 1 ? SINGLE_ROW_TOP_MARGIN : MULTI_ROW_TOP_MARGIN);
  // The leader is drawn with a crown, which the end of the arc must avoid.
  const targetHasCrown = watched.leads;
  return layoutArc(from, to, slots.ringRadius, maxHeight, fullHeightSpan, targetHasCrown);
}
