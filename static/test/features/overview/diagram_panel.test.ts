// Tests the overview's diagram of nodes (client processes) and servers.
//
// The "failover" sample has node-1 to node-7 and three servers, of which server 2 is the leader. node-2 led the
// election until it was killed. node-5, which is connected to server 3, took over just under 7 s ago.
import { html, render } from "lit";
import { afterEach, describe, expect, it } from "vitest";
import { renderDiagram } from "../../../src/features/overview/diagram_panel";
import { textWidth } from "../../../src/ui/text_width";
import type { Command } from "../../../src/live/command";
import type { ViewState } from "../../../src/live/view";
import { rankCandidates } from "../../../gallery/builders/rank_candidates";
import { node, sample, SAMPLES, buildDiagram } from "../../../gallery/samples";

const UNLIMITED_HEIGHT = 0;

let root: HTMLElement | null = null;

function renderView(view: ViewState): HTMLElement {
  root ??= document.body.appendChild(document.createElement("div"));
  // The rest of the page takes some of the window's width.
  const isPhone = view.width < 700;
  const reservedWidth = isPhone ? 32 : 330;
  render(html`${renderDiagram(view, { width: view.width - reservedWidth, height: UNLIMITED_HEIGHT })}`, root);
  return root;
}

function removeRoot(): void {
  root?.remove();
  root = null;
}

afterEach(removeRoot);

describe.each(Object.keys(SAMPLES))("sample %s", (name) => {
  it.each([390, 1280, 1600])("renders at %i px without invalid numbers or injected markup", (width) => {
    const rendered = renderView(sample(name, { width, height: 900 }));
    expect(rendered.innerHTML).not.toMatch(/NaN|undefined|Infinity|\[object/);
    // One sample has HTML in its names. These elements would appear only if that HTML were not escaped.
    expect(rendered.querySelector("img, script, b b, iframe")).toBeNull();
    expect(rendered.querySelectorAll("[style]")).toHaveLength(0);
  });
});

it("gives each node and server a button whose label describes its state", () => {
  const labels = [...renderView(sample("failover")).querySelectorAll(".diagram-button")].map((button) =>
    button.getAttribute("aria-label"),
  );
  // The seven nodes come first, followed by the three servers.
  expect(labels).toHaveLength(10);
  const [nodeLabels, serverLabels] = [labels.slice(0, 7), labels.slice(7)];
  // node-5 took over just under 7 s ago, and the age is rounded down.
  expect(nodeLabels[4]).toMatch(/^node-5, LEADER, for 6 s, znode .*session on server 3$/);
  expect(serverLabels[1]).toMatch(/^server 2, quorum leader, /);
});

it("has one tab stop for the nodes and one for the servers", () => {
  expect(renderView(sample("failover")).querySelectorAll(".diagram-button[tabindex='0']")).toHaveLength(2);
});

describe("the hint that explains the ring around a node", () => {
  const FONT_SIZE = 16;
  const WINDOW_WIDTHS = [720, 770, 820, 870, 920, 970, 1020, 1070, 1120, 1170, 1220, 1270];

  /** Renders five nodes in a grid of seven cells ("slots"). The hint goes in the free cells after the last node. */
  function renderFiveNodes(windowWidth: number) {
    const nodes = rankCandidates([0, 1, 2, 3, 4].map((slot) => node(slot)));
    const diagram = buildDiagram(nodes, { slots: 7 });
    // A rendered diagram keeps its initial size, so start with a new one.
    removeRoot();
    const rendered = renderView({ ...sample("failover", { width: windowWidth, height: 900 }), diagram });
    const [, , viewBoxWidth] = rendered.querySelector(".diagram-svg")!.getAttribute("viewBox")!.split(" ");
    return { diagramWidth: Number(viewBoxWidth), hintLines: [...rendered.querySelectorAll(".ring-note text")] };
  }

  it("never extends past the right edge of the diagram", () => {
    for (const windowWidth of WINDOW_WIDTHS) {
      const { diagramWidth, hintLines } = renderFiveNodes(windowWidth);
      for (const line of hintLines) {
        const rightEdge = Number(line.getAttribute("x")) + textWidth(line.textContent!, FONT_SIZE);
        expect(rightEdge).toBeLessThanOrEqual(diagramWidth);
      }
    }
  });

  it("is shown at some window widths and omitted at others", () => {
    const widthsWithHint = WINDOW_WIDTHS.filter((width) => renderFiveNodes(width).hintLines.length > 0);
    expect(widthsWithHint.length).toBeGreaterThan(0);
    expect(widthsWithHint.length).toBeLessThan(WINDOW_WIDTHS.length);
  });
});

it("selects a node with Enter and dismisses an exited node", () => {
  const commands: Command[] = [];
  const rendered = renderView({ ...sample("failover"), dispatch: (command) => commands.push(command) });
  const node3Button = rendered.querySelectorAll(".diagram-button")[2]!;
  node3Button.dispatchEvent(new KeyboardEvent("keydown", { key: "Enter", bubbles: true }));
  // Only node-2, which was killed, has a button that removes it from the diagram.
  rendered.querySelector(".dismiss")!.dispatchEvent(new MouseEvent("click", { bubbles: true }));
  expect(commands).toEqual([
    { type: "select", selection: { kind: "node", id: "node-3" } },
    { type: "run-action", method: "node.dismiss", id: "node-2" },
  ]);
});

it("has no button to dismiss a node without the permission", () => {
  expect(renderView({ ...sample("failover"), permissions: new Set() }).querySelector(".dismiss")).toBeNull();
});

it("shows no state for servers that have never responded", () => {
  const view = sample("failover");
  const ensemble = {
    ...view.ensemble!,
    answered: false,
    leader: "",
    quorum: { ...view.ensemble!.quorum, has_quorum: false },
  };
  const rendered = renderView({ ...view, ensemble });
  expect(rendered.textContent).toContain("No ZooKeeper server has responded yet.");
  expect(rendered.querySelector(".quorum")).toBeNull();
});
