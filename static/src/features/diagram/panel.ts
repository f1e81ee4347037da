// Assembles the diagram. The nodes stand in line at the top, and lines connect them to the servers below.
//
// The style sheets place and scale everything. This code only chooses the number of columns.
import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { repeat } from "lit/directives/repeat.js";
import { clusterUrl } from "../../api/urls";
import { escapeInvisible } from "../../format/names";
import { sortServers } from "../../format/servers";
import { getClockIntervalMs } from "../../live/nodes";
import { hasApplicationList, isUserPath, overviewHooks } from "../../live/overview";
import type { Node, Picture } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import { sized } from "../../ui/sized";
import { styles } from "../../ui/styles_directive";
import { TopicController } from "../../ui/topic_controller";
import { getSelectedEntry, locateSteps } from "../summary";
import { renderEnsembleBand } from "./ensemble_band";
import { renderDiagramHeading } from "./heading";
import { handleArrowKey } from "./keyboard";
import { type Link, renderLinks } from "./links";
import { renderNode } from "./node";
import { renderStorage } from "./storage";
import "./node_bar";
import "./node_pane";
import "./panel.css";

const MOVE_DURATION_MS = 1_200;

const LEGEND = html`<p class="diagram-legend">An arc is a watch. A dotted arc is a watch that has fired.</p>`;

/** The diagram of an application's nodes and the ZooKeeper ensemble. */
@customElement("zs-diagram")
export class DiagramPanel extends AppComponent {
  /** A scenario's recorded picture, to draw instead of the current state. */
  @property({ attribute: false }) picture: Picture | undefined;

  /** The slot that each node's element had after the previous render. */
  private readonly previousSlots = new WeakMap<Element, number>();

  /** Only an empty election shows the tracing proxy's address, and the topic changes with every traced request. */
  private readonly tracing = new TopicController(this, () =>
    !this.picture && awaitsUserPrograms(this.view) ? "tracing" : null,
  );

  constructor() {
    super();
    new ClockController(this, () => (this.picture ? 0 : getClockIntervalMs(this.view)));
  }

  protected override render(): TemplateResult {
    const { picture } = this;
    const view = picture ? getRecordedView(this.view, picture) : this.view;
    const address = this.tracing.value?.address ?? "";
    const stage = sized(
      { width: view.width, height: 0 },
      () => ({}),
      ({ width }) => renderStage(view, width, picture, address),
    );
    return html`<div class="diagram" ?data-recorded=${Boolean(picture)}>
      ${picture ? nothing : renderDiagramHeading(view)} ${picture?.diagram?.group ? LEGEND : nothing}
      <div class="diagram-stage" @keydown=${picture ? nothing : handleArrowKey}>${stage}</div>
    </div>`;
  }

  /** Moves each node whose place in line has changed from its old cell to its new one. */
  protected override updated(): void {
    for (const element of this.querySelectorAll<HTMLElement>(".node")) {
      const slot = Number(element.dataset["slot"]);
      const previousSlot = this.previousSlots.get(element) ?? slot;
      this.previousSlots.set(element, slot);
      if (previousSlot !== slot && allowsMotion()) animateMove(element, previousSlot, slot);
    }
  }
}

/** Returns a view in which time stands still at the picture, and nothing can be selected or changed. */
function getRecordedView(view: ViewState, { at, diagram, ensemble }: Picture): ViewState {
  const recorded = { now: at, frozen: true, diagram: diagram ?? null, ensemble: ensemble ?? null };
  return { ...view, ...recorded, summary: null, selection: null, permissions: new Set(), dispatch: () => {} };
}

const allowsMotion = (): boolean => matchMedia("(prefers-reduced-motion: no-preference)").matches;

/** A node that rejoins jumps over the others to the end of the line, while they slide forward. */
function animateMove(element: HTMLElement, from: number, to: number): void {
  const columns = Number(element.parentElement!.dataset["columns"]);
  const x = 100 * ((from % columns) - (to % columns));
  const y = 100 * (Math.floor(from / columns) - Math.floor(to / columns));
  const lift = to > from ? 25 : 0;
  const translate = [`${x}% ${y}%`, `${x / 2}% ${y / 2 - lift}%`, "0 0"];
  element.animate({ translate }, { duration: MOVE_DURATION_MS, easing: "ease-in-out" });
  // Arcs and lines lead to the new positions, so they appear when the nodes arrive.
  for (const line of element.closest(".diagram-stage")!.querySelectorAll(".watch, .links"))
    line.animate({ visibility: ["hidden", "hidden"] }, MOVE_DURATION_MS);
}

const MIN_COLUMN_WIDTH_PX = 68;
/** Outside the lab, most names are addresses. */
const MIN_ADDRESS_COLUMN_WIDTH_PX = 108;
/** The number of columns grows in these steps, so that adding a node rarely moves the others. */
const COLUMN_STEPS = [5, 7, 9, 12, 14, 16, 20];
const MAX_SINGLE_ROW_NODES = 12;

/** Returns the number of columns in which to show the nodes. */
export function countColumns(nodeCount: number, widthPx: number, minColumnWidthPx = MIN_COLUMN_WIDTH_PX): number {
  const maxColumns = Math.max(1, Math.floor(widthPx / minColumnWidthPx));
  const rows = Math.max(nodeCount > MAX_SINGLE_ROW_NODES ? 2 : 1, Math.ceil(nodeCount / maxColumns));
  return Math.min(maxColumns, COLUMN_STEPS.find((step) => step * rows >= nodeCount) ?? maxColumns);
}

function renderStage(
  view: ViewState,
  widthPx: number,
  picture: Picture | undefined,
  clientAddress: string,
): TemplateResult {
  const { diagram, ensemble } = view;
  if (!diagram && !ensemble) {
    const message = view.connection.state === "LIVE" ? "Loading the cluster." : "No data from the cluster yet.";
    return html`<p class="diagram-empty">${message}</p>`;
  }
  const serverIds = sortServers(ensemble?.servers ?? {}).map(({ id }) => id);
  // An open question takes the place of the summary, whose steps the markers refer to.
  const entry = overviewHooks.hidesExplanations(view) ? null : getSelectedEntry(view.summary, view.eventChainId);
  const steps = locateSteps(entry, diagram, view.timeline, serverIds);

  const nodes = Object.values(diagram?.nodes ?? {}).toSorted((a, b) => a.slot - b.slot);
  const showsAddresses = hasApplicationList(view) || view.groups?.groups[diagram?.group ?? ""]?.kind === "registry";
  const columns = countColumns(
    nodes.length,
    widthPx,
    showsAddresses ? MIN_ADDRESS_COLUMN_WIDTH_PX : MIN_COLUMN_WIDTH_PX,
  );
  const rows = Math.max(1, Math.ceil(nodes.length / columns));

  // In the scenario about fencing, the nodes write to an external storage, which takes the place of the servers.
  const allWrites = picture?.writes ?? [];
  const writes = nodes.flatMap((node) => allWrites.filter((write) => write.node === node.id));
  const targets = writes.length ? writes.map((write) => write.node) : serverIds;
  const getLink = (node: Node): Link[] => {
    const index = targets.indexOf(writes.length ? node.id : (node.server ?? ""));
    return index < 0 ? [] : [{ node, target: index, write: writes[index] }];
  };
  // With several rows, the lines would cross other nodes.
  const links = rows === 1 ? nodes.flatMap(getLink) : [];
  const animatesHeartbeats = allowsMotion() && view.connection.state === "LIVE" && !view.frozen;

  const namesServer = rows > 1 && Boolean(ensemble) && !writes.length;
  const line = repeat(
    nodes,
    (node) => node.id,
    (node) => renderNode(node, { view, diagram: diagram!, columns, namesServer, steps }),
  );
  return html`<div
      class="node-line ${rows > 1 ? "is-crowded" : ""}"
      role="group"
      aria-label="Nodes"
      data-columns=${columns}
      style=${styles({ "--columns": String(columns), "--rows": String(rows) })}
    >
      ${nodes.length ? line : html`<p class="diagram-empty">${getEmptyMessage(view, clientAddress)}</p>`}
    </div>
    ${renderLinks(links, { widthPx, columns, targetCount: targets.length }, view.selection, animatesHeartbeats)}
    ${writes.length ? renderStorage(writes) : picture && !ensemble ? nothing : renderEnsembleBand(view, steps, animatesHeartbeats && links.length > 0)}`;
}

/** Returns whether the diagram shows a group for the users' own programs that has no nodes. */
function awaitsUserPrograms({ diagram, status }: ViewState): boolean {
  return Boolean(status?.lab && diagram?.group && isUserPath(diagram.group) && !Object.keys(diagram.nodes).length);
}

function getEmptyMessage(view: ViewState, clientAddress: string): TemplateResult | string {
  const { diagram, status } = view;
  if (!diagram) return "The nodes have not been loaded yet.";
  if (clientAddress)
    return html`Connect your program to <code>${clientAddress}</code>, and let it join
      ${escapeInvisible(diagram.group!)}.
      <a class="text-link" href=${clusterUrl("/lab/self-study#run-an-existing-program")} target="_blank"
        >Instructions</a
      >`;
  if (status?.lab && !awaitsUserPrograms(view)) return "No nodes. Add one.";
  return diagram.group ? "This group has no members now." : "No election or membership found yet.";
}
