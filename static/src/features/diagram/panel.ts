// Assembles the diagram. The nodes are at the top. Arcs between them show their watches, and lines connect them to the
// servers that hold their sessions. Hints fill the empty space.
//
// Throughout this directory, lengths are in SVG units unless their name says otherwise, and the y axis points down.
import { html, nothing, svg, type SVGTemplateResult, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import { getClockIntervalMs } from "../../live/nodes";
import { overviewHooks } from "../../live/overview";
import type { Diagram, Ensemble, Node } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { AppComponent } from "../../ui/app_component";
import { BREAKPOINTS } from "../../ui/breakpoints";
import { ClockController } from "../../ui/clock";
import { type Size, sized } from "../../ui/sized";
import { firstFit, textWidth } from "../../ui/text_width";
import { type AnchoredStep, anchorSteps, getSelectedEntry, renderStepMarker } from "../summary";
import { renderEnsembleBand } from "./ensemble_band";
import { renderDiagramHeading } from "./heading";
import { handleArrowKey } from "./keyboard";
import { type DiagramLayout, layoutDiagram, REFERENCE_WIDTH } from "./layout";
import { type DiagramScene, getLabeledNodes, layoutScene, renderNodes } from "./scene";
import { renderSessionLines } from "./session_lines";
import { getSlotCenter } from "./slot_grid";
import { layoutStepMarkers } from "./step_markers";
import { renderStorage } from "./storage";
import { renderWatchArcs } from "./watch_arcs";
import { getActiveWorkload, getWorkloadBars } from "./workload";
import "./node_bar";
import "./node_pane";
import "./panel.css";

/** The diagram of an application's nodes and the ZooKeeper ensemble. */
@customElement("zs-diagram")
export class DiagramPanel extends AppComponent {
  constructor() {
    super();
    new ClockController(this, () => getClockIntervalMs(this.view));
  }

  protected override render(): TemplateResult {
    return renderDiagram(this.view);
  }
}

/** Renders the heading and the drawing. `initialSize` is used until the container has been measured. */
export function renderDiagram(
  view: ViewState,
  initialSize: Size = { width: REFERENCE_WIDTH, height: 0 },
): TemplateResult {
  // `sized` renders the drawing again whenever the container is resized. It needs no state here.
  const createEmptyState = () => ({});
  const drawing = sized(initialSize, createEmptyState, (size) => renderDiagramSvg(view, size));
  return html`<div class="diagram">
    ${renderDiagramHeading(view, initialSize)}
    <div class="diagram-container" @keydown=${handleArrowKey}>${drawing}</div>
  </div>`;
}

const reducedMotion = typeof matchMedia === "function" ? matchMedia("(prefers-reduced-motion: reduce)") : null;

/** How far the tinted band extends beyond each side of the drawing. */
const BAND_OVERHANG_X = 12;

/** Renders the nodes, their watches and sessions, and the ensemble, for a container of `size`. */
function renderDiagramSvg(view: ViewState, size: Size): TemplateResult {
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
    renderStepMarker(step.number, center.x, center.y, radius, step.label),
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

const RING_HINT = ["The ring shows the session.", "Heartbeats keep it full."] as const;

/** The distance from the last node's center to the hint, relative to the width of a slot. */
const RING_HINT_OFFSET_RATIO = 0.72;
const FONT_SIZE = 16;
const HEADLINE_FONT_SIZE = 20;
/** A line that is too wide is cut to this many characters. */
const TRUNCATED_LINE_LENGTH = 46;
/** The distance from the bottom of the outlined slots to the first baseline of the message. */
const MESSAGE_OFFSET = 44;
const LINE_HEIGHT = 26;

/** Explains the session ring next to the last node, if that node is healthy and the row has space. */
function renderRingHint(lastNode: Node, { slots, width }: DiagramLayout): SVGTemplateResult | typeof nothing {
  const isHealthy = lastNode.state === "alive" && lastNode.lab?.connection !== "suspended";
  if (slots.rows > 1 || !isHealthy) return nothing;
  const { x, y } = getSlotCenter(slots, lastNode.slot);
  const textX = x + slots.slotWidth * RING_HINT_OFFSET_RATIO;
  const isInLastColumn = lastNode.slot >= slots.columns - 1;
  if (isInLastColumn || textX + textWidth(RING_HINT[0], FONT_SIZE) > width) return nothing;
  return svg`<g class="ring-note">
    <path d=${getPointerPath(x, y, slots.ringRadius, textX)}></path>
    <text x=${textX} y=${y - 11}>${RING_HINT[0]}</text>
    <text x=${textX} y=${y + 10}>${RING_HINT[1]}</text>
  </g>`;
}

/** Returns a curve from the upper right of a ring to the first line of its hint. The offsets were chosen by eye. */
function getPointerPath(ringX: number, ringY: number, radius: number, textX: number): string {
  const start = `${ringX + radius * 1.05} ${ringY - radius * 0.3}`;
  const controlPoints = `${ringX + radius + 14} ${ringY - 20} ${textX - 22} ${ringY - 22}`;
  const end = `${textX - 6} ${ringY - 16}`;
  return `M${start}C${controlPoints} ${end}`;
}

/** Explains why there are no nodes. In the demo lab, where users can add nodes, it also outlines the free slots. */
function renderEmptyHint(view: ViewState, { slots, width }: DiagramLayout): SVGTemplateResult {
  const freeSlotCount = view.diagram && view.status?.lab ? slots.columns : 0;
  const outlines = Array.from({ length: freeSlotCount }, (_, slot) => {
    const { x, y } = getSlotCenter(slots, slot);
    return svg`<circle class="free-slot" cx=${x} cy=${y} r=${slots.ringRadius}></circle>`;
  });
  const baseline = getSlotCenter(slots, 0).y + (freeSlotCount > 0 ? slots.ringRadius + MESSAGE_OFFSET : 0);
  const lines = getEmptyMessage(view).map((line, index) => {
    const isHeadline = index === 0;
    // `firstFit` returns "" if the line is too wide.
    const text =
      firstFit([line], width, isHeadline ? HEADLINE_FONT_SIZE : FONT_SIZE) || line.slice(0, TRUNCATED_LINE_LENGTH);
    const y = baseline + index * LINE_HEIGHT;
    return svg`<text class=${isHeadline ? "empty" : "empty-more"} x=${width / 2} y=${y}>${text}</text>`;
  });
  return svg`${outlines}${lines}`;
}

/** Returns the lines of the message, starting with its headline. */
function getEmptyMessage({ diagram, status }: ViewState): string[] {
  if (!diagram) return ["The nodes have not been loaded yet."];
  if (status?.lab) return ["No nodes. Add one."];
  if (diagram.group) return ["This group has no members now."];
  return [
    "No election or membership found yet.",
    "Zooscope looks for sequential ephemeral znodes: leader elections,",
    "kazoo’s locks and parties, and Curator’s recipes.",
  ];
}
