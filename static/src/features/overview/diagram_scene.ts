// Positions the details of the diagram, once its nodes (client processes) have their grid cells ("slots") and its
// servers have their boxes. The numbered step markers are placed last. Lengths are in SVG units.
import type { Node, Write } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import type { DiagramLayout } from "./diagram_layout";
import type { Point } from "./geometry";
import type { AnchoredStep } from "./step_anchors";
import { getLastLineIndex, layoutNodeText, type NodeText } from "./node_text";
import { layoutSessionLines } from "./session_lines";
import { getBaseline, getSlotCenter, type SlotGrid } from "./slot_grid";
import type { DiagramScene } from "./scene";
import { layoutWriteCards } from "./storage";
import { layoutWatchArcs } from "./watch_arcs";
import { getWorkloadBarTop } from "./workload_bar";
import { getSelectedNodeId } from "./diagram_nodes";

/** How far step markers may extend beyond the sides and the top of the drawing. */
const MARKER_OVERHANG_X = 10;
const MARKER_OVERHANG_Y = 8;
/** From the last baseline of a node's text to the start of its session line. */
const LINE_START_GAP = 10;

/** Positions the text, watch arcs, session lines and storage cards, which the step markers must then avoid. */
export function layoutScene(
  view: ViewState,
  layout: DiagramLayout,
  nodes: readonly Node[],
  steps: readonly AnchoredStep[],
  writes: readonly Write[],
): Required<Omit<DiagramScene, "workloadBars">> {
  const { diagram, now } = view;
  const { slots, serverBoxes, width, height } = layout;
  const selectedId = getSelectedNodeId(view);
  const texts = new Map<string, NodeText>();
  const lineStarts = new Map<string, Point>();
  for (const node of nodes) {
    const text = layoutNodeText(node, diagram!, slots, now, steps);
    texts.set(node.id, text);
    if (slots.hasSessionLines) lineStarts.set(node.id, getLineStart(node, text, slots));
  }
  return {
    diagram,
    slots,
    serverBoxes,
    texts,
    now,
    watchArcs: diagram ? layoutWatchArcs(diagram, slots, selectedId, now) : [],
    sessionLines: layoutSessionLines(nodes, lineStarts, serverBoxes, selectedId),
    writeCards: layoutWriteCards(writes, diagram?.nodes ?? {}, lineStarts, layout.bandTop, width),
    // Step markers may extend into the page's margin.
    bounds: { left: -MARKER_OVERHANG_X, right: width + MARKER_OVERHANG_X, top: -MARKER_OVERHANG_Y, bottom: height },
  };
}

/** Returns the point under a node's text where its line to a server or to the storage starts. */
function getLineStart(node: Node, text: NodeText, slots: SlotGrid): Point {
  const { x, y } = getSlotCenter(slots, node.slot);
  if (slots.workloadHeight) return { x, y: y + getWorkloadBarTop(slots) + slots.workloadHeight };
  return { x, y: y + getBaseline(slots, getLastLineIndex(text)) + LINE_START_GAP };
}
