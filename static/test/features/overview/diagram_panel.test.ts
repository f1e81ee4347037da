import { html, render } from "lit";
import { afterEach, describe, expect, it } from "vitest";
import { renderDiagram } from "../../../src/features/overview/diagram_panel";
import { layoutDiagram } from "../../../src/features/overview/diagram_layout";
import { anchorSteps } from "../../../src/features/overview/step_anchors";
import { getSelectedEntry } from "../../../src/features/overview/summary_entries";
import { textWidth } from "../../../src/ui/text_width";
import type { Command, ViewState } from "../../../src/live/view";
import { chain, node, sample, SAMPLES, buildDiagram } from "../../../gallery/samples";

let root: HTMLElement | null = null;

function renderView(view: ViewState): HTMLElement {
  root ??= document.body.appendChild(document.createElement("div"));
  render(html`${renderDiagram(view, { width: view.width - (view.width < 700 ? 32 : 330), height: 0 })}`, root);
  return root;
}

afterEach(() => {
  root?.remove();
  root = null;
});

describe.each(Object.keys(SAMPLES))("sample %s", (name) => {
  it.each([390, 1280, 1600])("renders at %i px without invalid numbers or injected markup", (width) => {
    const rendered = renderView(sample(name, { width, height: 900 }));
    expect(rendered.innerHTML).not.toMatch(/NaN|undefined|Infinity|\[object/);
    expect(rendered.querySelector("img, script, b b, iframe")).toBeNull();
    expect(rendered.querySelectorAll("[style]")).toHaveLength(0);
  });
});

it("gives each node and server a button whose label describes its state", () => {
  const labels = [...renderView(sample("failover")).querySelectorAll(".diagram-button")].map((button) =>
    button.getAttribute("aria-label"),
  );
  expect(labels).toHaveLength(10);
  expect(labels[4]).toMatch(/^node-5, LEADER, for 6 s, znode .*session on server 3$/);
  expect(labels[8]).toMatch(/^server 2, quorum leader, /);
  expect(renderView(sample("failover")).querySelectorAll(".diagram-button[tabindex='0']")).toHaveLength(2);
});

it("shows the ring's legend only if it fits", () => {
  const isLegendShown = Array.from({ length: 12 }, (_, step) => {
    // A rendered diagram keeps its initial size, so start with a new one.
    root = null;
    const nodes = { ...buildDiagram(chain([0, 1, 2, 3, 4].map((i) => node(i)))), slots: 7 };
    const rendered = renderView({ ...sample("healthy", { width: 720 + 50 * step, height: 900 }), diagram: nodes });
    const width = Number(rendered.querySelector(".diagram-svg")!.getAttribute("viewBox")!.split(" ")[2]);
    const notes = [...rendered.querySelectorAll(".ring-note text")];
    for (const note of notes)
      expect(Number(note.getAttribute("x")) + textWidth(note.textContent!, 16)).toBeLessThanOrEqual(width);
    return notes.length > 0;
  });
  expect(new Set(isLegendShown)).toEqual(new Set([true, false]));
});

it("selects a node with Enter and dismisses an exited node", () => {
  const commands: Command[] = [];
  const rendered = renderView({ ...sample("failover"), dispatch: (command) => commands.push(command) });
  rendered
    .querySelectorAll(".diagram-button")[2]!
    .dispatchEvent(new KeyboardEvent("keydown", { key: "Enter", bubbles: true }));
  rendered.querySelector(".dismiss")!.dispatchEvent(new MouseEvent("click", { bubbles: true }));
  expect(commands).toEqual([
    { type: "select", selection: { kind: "node", id: "node-3" } },
    { type: "run-action", method: "node.dismiss", id: "node-2" },
  ]);
  expect(renderView({ ...sample("failover"), permissions: new Set() }).querySelector(".dismiss")).toBeNull();
});

it("anchors step markers at the disc, session, znode, watch and status", () => {
  const view = sample("failover");
  const anchored = anchorSteps(getSelectedEntry(view.summary, null), view.diagram, view.timeline, ["1", "2", "3"]).map(
    ({ step, anchor, targetId }) => [step.n, anchor, targetId],
  );
  expect(anchored).toEqual([
    [1, "disc", "node-2"],
    [2, "server", "2"],
    [3, "znode", "node-2"],
    [4, "watch", "node-5"],
    [5, "status", "node-5"],
  ]);
});

it("shrinks the diagram to the available height, down to a legible minimum", () => {
  const { diagram, ensemble } = sample("failover");
  const natural = layoutDiagram(diagram, ensemble, { width: 912, height: 0 });
  expect(layoutDiagram(diagram, ensemble, { width: 912, height: natural.height - 30 }).height).toBeCloseTo(
    natural.height - 30,
    0,
  );
  expect(layoutDiagram(diagram, ensemble, { width: 912, height: 100 }).height).toBeGreaterThan(360);
  expect(layoutDiagram(diagram, ensemble, { width: 1824, height: 1000 }).scale).toBeGreaterThan(1.4);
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
