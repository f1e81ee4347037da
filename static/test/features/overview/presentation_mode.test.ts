// Tests the diagram in presentation mode, which enlarges it for a projector.
//
// A node is a client process. `node(i)` builds "node-<i + 1>", whose znode has the sequence number i. Each node is
// drawn in a slot. The node bar holds the buttons for the selected node. The "failover" sample is a lab with
// seven nodes and three servers.
import { html, render } from "lit";
import { afterEach, expect, it } from "vitest";
import { node, sample, buildDiagram } from "../../../gallery/samples";
import { layoutDiagram } from "../../../src/features/overview/diagram_layout";
import { layoutNodeText } from "../../../src/features/overview/node_text";
import { renderDismissButton, getDismissibleNodeIds } from "../../../src/features/overview/dismiss_nodes";
import { renderNodeBar } from "../../../src/features/overview/node_bar";
import type { Command, ViewState } from "../../../src/live/view";

const root = document.body.appendChild(document.createElement("div"));
function renderContent(content: unknown): HTMLElement {
  render(html`${content}`, root);
  return root;
}
afterEach(() => render(html``, root));

/** The size of the diagram in a window that is 1600 px wide. */
const PROJECTOR_SIZE = { width: 1504, height: 500 };
const SHORT_PROJECTOR_SIZE = { width: 1504, height: 380 };
const createNodes = (count: number) => Array.from({ length: count }, (_, i) => node(i));
const layoutFor = (count: number, size = PROJECTOR_SIZE) =>
  layoutDiagram(
    buildDiagram(createNodes(count)),
    sample("failover").ensemble,
    size,
    /* hasWorkload */ false,
    /* presentationMode */ true,
  );

it("renders names and sequence numbers at 22 px or more for five nodes at 1600 px", () => {
  const { slots, scale } = layoutFor(5);
  expect(slots.nameFontSize * scale).toBeGreaterThanOrEqual(22);
  expect(slots.fontSize * scale).toBeGreaterThanOrEqual(22);
});

/** Lays out each node's label at both projector sizes. */
function layoutLabels(count: number) {
  const nodes = createNodes(count);
  return [PROJECTOR_SIZE, SHORT_PROJECTOR_SIZE].flatMap((size) => {
    const { slots } = layoutFor(count, size);
    return nodes.map((member) => {
      // The znode's name is either on a line of its own (`znode`) or next to the node's name (`inlineZnode`).
      const { znode, inlineZnode, halfWidth } = layoutNodeText(member, buildDiagram(nodes), slots, Date.now());
      return {
        sequenceNumber: member.number,
        displayedDigits: (znode ?? inlineZnode)?.digits,
        isZnodeInline: Boolean(inlineZnode),
        width: 2 * halfWidth,
        slotWidth: slots.slotWidth,
      };
    });
  });
}

const NODE_COUNTS = [1, 5, 7, 9, 12, 20, 30];

it.each(NODE_COUNTS)("lays out %i nodes in at least one row", (count) => {
  expect(layoutFor(count).slots.rows).toBeGreaterThan(0);
});

it.each(NODE_COUNTS)("shows the sequence number of each of %i nodes", (count) => {
  for (const label of layoutLabels(count)) expect(label.displayedDigits).toBe(String(label.sequenceNumber));
});

it.each(NODE_COUNTS)("fits the labels of %i nodes into their slots", (count) => {
  // An inline znode needs a gap to the next node's label. Any other label may fill its slot.
  const minGapPx = 10;
  const tolerancePx = 1;
  for (const { width, slotWidth, isZnodeInline } of layoutLabels(count))
    expect(width).toBeLessThanOrEqual(isZnodeInline ? slotWidth - minGapPx : slotWidth + tolerancePx);
});

it("makes the line height at least 5% larger than the font size", () => {
  for (const count of [1, 7, 9, 12]) {
    const { slots } = layoutFor(count);
    expect(slots.lineHeight).toBeGreaterThanOrEqual(slots.fontSize * 1.05);
  }
});

const renderBar = (overrides: Partial<ViewState>): HTMLElement =>
  renderContent(renderNodeBar({ ...sample("failover"), presentationMode: true, ...overrides }));

it("dispatches the commands of the node bar's buttons in presentation mode", () => {
  const commands: Command[] = [];
  const view = sample("failover");
  const member = Object.values(view.diagram!.nodes)[0]!;
  const diagram = { ...view.diagram!, nodes: { [member.id]: { ...member, actions: ["kill", "stop", "pause"] } } };
  const nodeBar = renderBar({
    diagram,
    selection: { kind: "node", id: member.id },
    permissions: new Set(["node.kill", "node.stop", "node.pause", "node.resume"]),
    dispatch: (command) => commands.push(command),
  });
  // The buttons have a fixed order. There is no Resume button, because the node does not offer that action.
  expect([...nodeBar.querySelectorAll(".btn-line")].map((button) => button.textContent?.trim())).toEqual([
    "Pause",
    "Stop…",
    "Kill…",
  ]);
  const killButton = nodeBar.querySelectorAll<HTMLElement>(".btn-line")[2]!;
  const closeButton = nodeBar.querySelector<HTMLElement>(".icon-btn")!;
  killButton.click();
  closeButton.click();
  expect(commands).toEqual([{ type: "run-action", method: "node.kill", id: member.id }, { type: "close-inspector" }]);
});

it("hides the node bar's actions without permissions, a selection or presentation mode", () => {
  const view = sample("failover");
  const selection = { kind: "node" as const, id: Object.keys(view.diagram!.nodes)[0]! };
  expect(renderBar({ selection, permissions: new Set() }).querySelectorAll(".btn-line")).toHaveLength(0);
  expect(renderBar({ selection: null }).querySelector(".node-bar")).toBeNull();
  expect(renderBar({ selection, presentationMode: false }).querySelector(".node-bar")).toBeNull();
});

it("dismisses all exited nodes at once, except those that can be resumed", () => {
  const commands: Command[] = [];
  // A "dead" node has lost its session. node-1 and node-2 have exited, node-3 is only paused, and node-4 is alive.
  const dead = (i: number, actions: string[]) => ({ ...node(i), state: "dead" as const, actions });
  const nodes = [dead(0, ["dismiss"]), dead(1, ["dismiss", "start"]), dead(2, ["dismiss", "resume"]), node(3)];
  expect(getDismissibleNodeIds(buildDiagram(nodes).nodes)).toEqual(["node-1", "node-2"]);
  const view: ViewState = {
    ...sample("failover"),
    diagram: buildDiagram(nodes),
    permissions: new Set(["node.dismiss"]),
    dispatch: (command) => commands.push(command),
  };
  const button = renderContent(renderDismissButton(view)).querySelector("button")!;
  expect(button.textContent.trim()).toBe("Dismiss 2 exited nodes");
  button.click();
  expect(commands).toEqual([{ type: "dismiss-nodes", ids: ["node-1", "node-2"] }]);

  // There is no button without the permission, or if only one node can be dismissed.
  expect(renderContent(renderDismissButton({ ...view, permissions: new Set() })).querySelector("button")).toBeNull();
  expect(
    renderContent(renderDismissButton({ ...view, diagram: buildDiagram(nodes.slice(1)) })).querySelector("button"),
  ).toBeNull();
});
