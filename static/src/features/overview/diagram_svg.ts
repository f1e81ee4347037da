// Assembles the diagram's SVG drawing.
//
// The application's client processes ("nodes") are at the top. Arcs between nodes show their watches, and lines connect
// nodes to the servers that hold their sessions. The servers are on a tinted band at the bottom.

import { html, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import type { Diagram, Ensemble } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { BREAKPOINTS } from "../../ui/breakpoints";
import type { Size } from "../../ui/sized";
import { renderEmptyHint, renderRingHint } from "./diagram_hints";
import { type DiagramLayout, layoutDiagram } from "./diagram_layout";
import { renderEnsembleBand } from "./ensemble_band";
import { overviewHooks } from "./extensions";
import type { DiagramScene } from "./scene";
import { type AnchoredStep, anchorSteps } from "./step_anchors";
import { getLabeledNodes, renderNodes } from "./diagram_nodes";
import { renderSessionLines } from "./session_lines";
import { renderStepMarker } from "./step_marker";
import { layoutStepMarkers } from "./step_marker_layout";
import { renderStorage } from "./storage";
import { getSelectedEntry } from "./summary_entries";
import { renderWatchArcs } from "./watch_arcs_svg";
import { layoutScene } from "./diagram_scene";
import { getWorkloadBars } from "./workload_bar_values";
import { getActiveWorkload } from "./workload_status";

const reducedMotion = typeof matchMedia === "function" ? matchMedia("(prefers-reduced-motion: reduce)") : null;

/** How far the tinted band extends beyond each side of the drawing. */
const BAND_OVERHANG_X = 12;

/** Renders the nodes, their watches and sessions, and the ensemble, for a container of `size`. */
export function renderDiagramSvg(view: ViewState, size: Size): TemplateResult {
  const { diagram } = view;
  // In one scenario of the demo lab, the nodes write to an external storage. The band then shows a card for each write
  // instead of the servers.
  const storageWrites = overviewHooks.getStorageWrites(view);
  const ensemble = storageWrites.length ? null : view.ensemble;
  if (!diagram && !ensemble) {
    const message = view.connection.state === "LIVE" ? "Loading the cluster." : "No data from the cluster yet.";
    return html`<p class="diagram-empty">${message}</p>`;
  }

  // First place the nodes and the servers. While the demo lab runs a workload, its nodes need extra room for a bar.
  const workloadBars = getWorkloadBars(getActiveWorkload(view), diagram);
  const hasWorkload = workloadBars.size > 0;
  const layout = layoutDiagram(diagram, ensemble, size, hasWorkload, view.presentationMode);

  // Then place the text, lines, arcs and cards around them. The result is the scene.
  const nodes = getLabeledNodes(diagram);
  const steps = getSummarySteps(view, ensemble);
  const scene = { ...layoutScene(view, layout, nodes, steps, storageWrites), workloadBars };
  const markers = renderStepMarkers(steps, scene);

  const { width, height, scale, bandTop } = layout;
  const hasStorage = scene.writeCards.length > 0;
  const animateHeartbeats = reducedMotion?.matches === false && view.connection.state === "LIVE" && !view.frozen;
  const spacerHeight = getSpacerHeight(layout);
  const bandContent = hasStorage
    ? renderStorage(scene.writeCards, layout.titleBaseline, width)
    : renderEnsembleBand(view, layout, steps);
  // Each node has a ring that represents its session. The ring hint is a caption that says so, next to the last node.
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

/** The summary above the diagram describes events in numbered steps. Returns those steps, and where each happened. */
function getSummarySteps(view: ViewState, ensemble: Ensemble | null): AnchoredStep[] {
  const selectedEntry = getSelectedEntry(view.summary, view.eventChainId);
  const serverIds = Object.keys(ensemble?.servers ?? {});
  return anchorSteps(selectedEntry, view.diagram, view.timeline, serverIds);
}

/** Renders a numbered badge for each step of the summary. */
function renderStepMarkers(steps: readonly AnchoredStep[], scene: DiagramScene): TemplateResult[] {
  return layoutStepMarkers(steps, scene).map(({ step, center, radius }) =>
    renderStepMarker(step.n, center.x, center.y, radius, step.label),
  );
}

/**
 * Returns the height of the invisible spacer that sets the container's minimum height. The drawing itself cannot do
 * that, because it is positioned absolutely.
 */
function getSpacerHeight(layout: DiagramLayout): number {
  // On a phone the page scrolls anyway, so the drawing does not have to be compressed.
  return matchMedia(BREAKPOINTS["up-to-phone"]).matches ? layout.naturalHeight : layout.minHeight;
}

function getAriaLabel(diagram: Diagram | null, ensemble: Ensemble | null): string {
  const nodes = pluralize(Object.keys(diagram?.nodes ?? {}).length, "node");
  const servers = pluralize(Object.keys(ensemble?.servers ?? {}).length, "ZooKeeper server");
  const leader = diagram?.leader ? diagram.nodes[diagram.leader] : undefined;
  return `${nodes}${leader ? `, ${escapeInvisible(leader.name)} leads` : ""}; ${servers}`;
}
