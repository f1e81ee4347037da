import { describe, expect, it } from "vitest";
import { rankCandidates } from "../../../gallery/builders/rank_candidates";
import { buildDiagram, node, sample } from "../../../gallery/samples";
import { textWidth } from "../../../src/ui/text_width";
import { mountDiagram } from "./mount_diagram";

describe("the hint that explains the ring around a node (client process) in the diagram", () => {
  const FONT_SIZE = 16;
  const WINDOW_WIDTHS = [720, 770, 820, 870, 920, 970, 1020, 1070, 1120, 1170, 1220, 1270];

  /** Renders five nodes in a grid of seven cells ("slots"). The hint goes in the free cells after the last node. */
  function renderFiveNodes(windowWidth: number) {
    const nodes = rankCandidates([0, 1, 2, 3, 4].map((slot) => node(slot)));
    const diagram = buildDiagram(nodes, { slots: 7 });
    const rendered = mountDiagram({ ...sample("failover", { width: windowWidth, height: 900 }), diagram });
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
