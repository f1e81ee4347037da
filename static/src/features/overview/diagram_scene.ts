// The diagram shows nodes (client processes) in grid cells ("slots") above the ZooKeeper servers. Given that layout,
// this module positions the text, lines and cards around them. Lengths are in SVG units.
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

/** How far step markers (numbered badges) may extend into the page's margin at the sides and the top. */
const MARKER_OVERHANG_X = 10;
const MARKER_OVERHANG_Y = 8;
/** From the last baseline of a node's text to the start of its session line. */
const LINE_START_GAP = 10;

/**
 * Positions each node's text, the arcs to the nodes that it watches, and the line to the server that holds its session.
 *
 * @param steps The numbered steps of the selected event. The text leaves room for their markers.
 * @param writes The nodes' writes to an external storage in the fencing scenario, which are drawn as cards.
 */
export function layoutScene(
  view: ViewState,
  layout: DiagramLayout,
  nodes: readonly Node[],
  steps: readonly AnchoredStep[],
  writes: readonly Write[],
): Required<Omit<DiagramScene, "workloadBars">> {
  const { diagram, now } = view;
  const { slots, serverBoxes, width, height, bandTop: ensembleTop } = layout;
  const selectedId = getSelectedNodeId(view);
  const texts = new Map<string, NodeText>();
  const lineStarts = new Map<string, Point>();
  for (const node of nodes) {
    // The nodes come from the diagram, so it is not null here.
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
    writeCards: layoutWriteCards(writes, diagram?.nodes ?? {}, lineStarts, ensembleTop, width),
    // The area in which the caller may place the step markers.
    bounds: { left: -MARKER_OVERHANG_X, right: width + MARKER_OVERHANG_X, top: -MARKER_OVERHANG_Y, bottom: height },
  };
}

/** Returns the point under a node's text where its line to a server or to the storage starts. */
function getLineStart(node: Node, text: NodeText, slots: SlotGrid): Point {
  const { x, y } = getSlotCenter(slots, node.slot);
  // While the demo lab runs a workload, each node has a bar under its text, and the line starts below that bar.
  if (slots.workloadHeight) return { x, y: y + getWorkloadBarTop(slots) + slots.workloadHeight };
  return { x, y: y + getBaseline(slots, getLastLineIndex(text)) + LINE_START_GAP };
}
