// Assembles the diagram's SVG drawing.
//
// The application's client processes ("nodes") are at the top, each in a grid cell called a slot. Arcs between nodes
// show their watches, and lines connect nodes to the servers that hold their sessions. The servers are on a tinted band
// at the bottom. Above the diagram, a summary describes a chain of events in numbered steps, and markers with the same
// numbers show where each step happened. Lengths are in SVG units.

import { html, type TemplateResult } from "lit";
import { repeat } from "lit/directives/repeat.js";
import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import type { Diagram, Ensemble, Node, Write } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { BREAKPOINTS } from "../../ui/breakpoints";
import type { Size } from "../../ui/sized";
import { renderEmptyHint, renderRingHint } from "./diagram_hints";
import { type DiagramLayout, layoutDiagram } from "./diagram_layout";
import { renderEnsembleBand } from "./ensemble_band";
import { overviewHooks } from "./extensions";
import type { Point } from "./geometry";
import { getShortLabels } from "./labels";
import { type AnchoredStep, anchorSteps } from "./step_anchors";
import { renderNode } from "./node";
import { getNodeAriaLabel } from "./node_status";
import { getLastLineIndex, layoutNodeText, type NodeText } from "./node_text";
import { layoutSessionLines, renderSessionLines } from "./session_lines";
import { getBaseline, getSlotCenter, type SlotGrid } from "./slot_grid";
import { renderStepMarker } from "./step_marker";
import { type DiagramScene, layoutStepMarkers } from "./step_marker_layout";
import { layoutWriteCards, renderStorage } from "./storage";
import { getSelectedEntry } from "./summary_entries";
import { layoutWatchArcs, renderWatchArcs } from "./watch_arcs";
import { getActiveWorkload, getWorkloadBars, getWorkloadBarTop } from "./workload_bar";

const reducedMotion = typeof matchMedia === "function" ? matchMedia("(prefers-reduced-motion: reduce)") : null;

/** How far step markers may extend beyond the sides and the top of the drawing. */
const MARKER_OVERHANG_X = 10;
const MARKER_OVERHANG_Y = 8;
/** From the last baseline of a node's text to the start of its session line. */
const LINE_START_GAP = 10;
/** How far the tinted band extends beyond each side of the drawing. */
const BAND_OVERHANG_X = 12;

/** Renders the nodes, their watches and sessions, and the ensemble, for a container of `size`. */
export function renderDiagramSvg(view: ViewState, size: Size): TemplateResult {
  const { diagram } = view;
  const writes = overviewHooks.getStorageWrites(view);
  // In the demo lab's fencing scenario, the nodes write to an external storage. These writes are then drawn as cards,
  // in place of the ensemble.
  const ensemble = writes.length ? null : view.ensemble;
  if (!diagram && !ensemble) {
    const message = view.connection.state === "LIVE" ? "Loading the cluster." : "No data from the cluster yet.";
    return html`<p class="diagram-empty">${message}</p>`;
  }

  // While the demo lab runs a workload, each worker has a bar below its text.
  const workloadBars = getWorkloadBars(getActiveWorkload(view), diagram);
  const hasWorkload = workloadBars.size > 0;
  const layout = layoutDiagram(diagram, ensemble, size, hasWorkload, view.presentationMode);
  const nodes = getLabeledNodes(diagram);
  const summaryEntry = getSelectedEntry(view.summary, view.eventChainId);
  const steps = anchorSteps(summaryEntry, diagram, view.timeline, Object.keys(ensemble?.servers ?? {}));
  const scene = { ...layoutScene(view, layout, nodes, steps, writes), workloadBars };
  const markers = layoutStepMarkers(steps, scene).map(({ step, center, radius }) =>
    renderStepMarker(step.n, center.x, center.y, radius, step.label),
  );

  const { width, height, scale, bandTop } = layout;
  const hasStorage = scene.writeCards.length > 0;
  const animateHeartbeats = reducedMotion?.matches === false && view.connection.state === "LIVE" && !view.frozen;
  // The drawing is positioned absolutely, so it does not affect the height of its container. An invisible spacer sets
  // the container's minimum height instead. On a phone the page scrolls anyway, so the spacer requests the full,
  // uncompressed height.
  const spacerHeight = matchMedia(BREAKPOINTS["up-to-phone"]).matches ? layout.naturalHeight : layout.minHeight;
  const bandContent = hasStorage
    ? renderStorage(scene.writeCards, layout.titleBaseline, width)
    : renderEnsembleBand(view, layout, steps);
  return html`<svg class="diagram-spacer" width="1" height=${Math.ceil(spacerHeight)} aria-hidden="true"></svg
    ><svg
      class="diagram-svg"
      width=${Math.round(width * scale)}
      height=${Math.round(height * scale)}
      viewBox="0 0 ${width} ${height}"
      role="group"
      aria-label=${getAriaLabel(diagram, ensemble)}
    >
      <defs>
        <pattern id="diagram-hatch" width="6" height="6" patternUnits="userSpaceOnUse" patternTransform="rotate(45)">
          <rect class="hatch-background" width="6" height="6"></rect>
          <path class="hatch-line" d="M0 0V6"></path>
        </pattern>
      </defs>
      <rect
        class="section-background ${hasStorage ? "of-storage" : ""}"
        x=${-BAND_OVERHANG_X}
        y=${bandTop}
        width=${width + 2 * BAND_OVERHANG_X}
        height=${height - bandTop}
        rx="12"
      ></rect>
      ${renderSessionLines(scene.sessionLines, animateHeartbeats)} ${renderWatchArcs(scene.watchArcs)}
      ${nodes.length ? renderRingHint(nodes.at(-1)!, layout) : renderEmptyHint(view, layout)}
      ${diagram && renderNodes(view, diagram, ensemble, nodes, scene)} ${bandContent} ${markers}
    </svg>`;
}

/**
 * Returns the nodes in slot order, each with a short label for its disc in the `numeral` field. If a node has no
 * label yet, one is derived from its name.
 */
function getLabeledNodes(diagram: Diagram | null): Node[] {
  const nodes = Object.values(diagram?.nodes ?? {}).toSorted((a, b) => a.slot - b.slot);
  // An "orphaned" node is a persistent znode without a process, so it gets no label.
  const clients = nodes.filter((node) => node.state !== "orphaned");
  const labels = getShortLabels(clients.map(({ name }) => name));
  return nodes.map((node) => {
    if (node.numeral) return node;
    const numeral = node.state === "orphaned" ? "" : (labels[clients.indexOf(node)] ?? "");
    return { ...node, numeral };
  });
}

/** Returns "" if no node is selected. */
function getSelectedNodeId({ selection }: ViewState): string {
  return selection?.kind === "node" ? selection.id : "";
}

/** Positions the text, watch arcs, session lines and storage cards, which the step markers must then avoid. */
function layoutScene(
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

function renderNodes(
  view: ViewState,
  diagram: Diagram,
  ensemble: Ensemble | null,
  nodes: readonly Node[],
  scene: DiagramScene,
): unknown {
  const { now } = view;
  const selectedId = getSelectedNodeId(view);
  const tabStopId = diagram.nodes[selectedId] ? selectedId : nodes[0]?.id;
  return repeat(
    nodes,
    (node) => node.id,
    (node) => {
      const { id } = node;
      // An orphaned node is a znode without a session, and its id is its path.
      const selection =
        node.state === "orphaned" ? ({ kind: "znode", path: id } as const) : ({ kind: "node", id } as const);
      return renderNode(node, {
        diagram,
        slots: scene.slots,
        text: scene.texts.get(id)!,
        workloadBar: scene.workloadBars?.get(id),
        now,
        ariaLabel: getNodeAriaLabel(node, diagram, ensemble, now),
        isSelected: id === selectedId,
        isTabStop: id === tabStopId,
        canDismiss: view.permissions.has("node.dismiss") && (node.actions ?? []).includes("dismiss"),
        onSelect: () => view.dispatch({ type: "select", selection }),
        onDismiss: () => view.dispatch({ type: "run-action", method: "node.dismiss", id }),
      });
    },
  );
}

function getAriaLabel(diagram: Diagram | null, ensemble: Ensemble | null): string {
  const nodes = pluralize(Object.keys(diagram?.nodes ?? {}).length, "node");
  const servers = pluralize(Object.keys(ensemble?.servers ?? {}).length, "ZooKeeper server");
  const leader = diagram?.leader ? diagram.nodes[diagram.leader] : undefined;
  return `${nodes}${leader ? `, ${escapeInvisible(leader.name)} leads` : ""}; ${servers}`;
}
