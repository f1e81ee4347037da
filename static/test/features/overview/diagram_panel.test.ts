// Tests the overview's diagram of nodes (client processes) and servers.
//
// The "failover" sample has node-1 to node-7 and three servers, of which server 2 is the leader. node-2 led the
// election until it was killed. node-5, which is connected to server 3, took over just under 7 s ago.
import { html, render } from "lit";
import { afterEach, describe, expect, it } from "vitest";
import { renderDiagram } from "../../../src/features/overview/diagram_panel";
import { textWidth } from "../../../src/ui/text_width";
import type { Command, ViewState } from "../../../src/live/view";
import { chain, node, sample, SAMPLES, buildDiagram } from "../../../gallery/samples";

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

it("shows the legend that explains a node's session ring only if the legend fits", () => {
  const legendFontSize = 16;
  // From 720 to 1270 px.
  const windowWidths = Array.from({ length: 12 }, (_, step) => 720 + 50 * step);
  // Five nodes in a row of seven grid cells ("slots") leave space for the legend on the right.
  const electionCandidates = chain([0, 1, 2, 3, 4].map((slot) => node(slot)));
  const diagram = { ...buildDiagram(electionCandidates), slots: 7 };
  const legendShownAt: number[] = [];
  for (const width of windowWidths) {
    // A rendered diagram keeps its initial size, so start with a new one.
    removeRoot();
    const rendered = renderView({ ...sample("failover", { width, height: 900 }), diagram });
    const [, , viewBoxWidth] = rendered.querySelector(".diagram-svg")!.getAttribute("viewBox")!.split(" ");
    const legendLines = [...rendered.querySelectorAll(".ring-note text")];
    for (const line of legendLines) {
      const rightEdge = Number(line.getAttribute("x")) + textWidth(line.textContent!, legendFontSize);
      expect(rightEdge).toBeLessThanOrEqual(Number(viewBoxWidth));
    }
    if (legendLines.length) legendShownAt.push(width);
  }
  expect(legendShownAt.length, "the legend must fit at some widths").toBeGreaterThan(0);
  expect(legendShownAt.length, "the legend must not fit at all widths").toBeLessThan(windowWidths.length);
});

it("selects a node with Enter and dismisses an exited node", () => {
  const commands: Command[] = [];
  const rendered = renderView({ ...sample("failover"), dispatch: (command) => commands.push(command) });
  const node3Button = rendered.querySelectorAll(".diagram-button")[2]!;
  node3Button.dispatchEvent(new KeyboardEvent("keydown", { key: "Enter", bubbles: true }));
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
