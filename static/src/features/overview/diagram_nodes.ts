// Labels and renders the nodes of the diagram, which are the application's client processes.
import { repeat } from "lit/directives/repeat.js";
import type { Diagram, Ensemble, Node } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { getShortLabels } from "./short_labels";
import { renderNode } from "./node";
import { getNodeAriaLabel } from "./node_aria_label";
import type { DiagramScene } from "./scene";

/**
 * Returns the nodes in the order of their grid cells (`slot`). Each has a `numeral`, which is the short label inside
 * its circle. If the backend supplies none, it is derived from the node's name.
 */
export function getLabeledNodes(diagram: Diagram | null): Node[] {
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
export function getSelectedNodeId({ selection }: ViewState): string {
  return selection?.kind === "node" ? selection.id : "";
}

/** Renders the nodes. Only one is a tab stop: the selected node, or else the first. */
export function renderNodes(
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
