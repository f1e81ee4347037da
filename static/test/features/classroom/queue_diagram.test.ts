// The diagram of the students' phones, which are candidates in a leader election.
import { expect, it } from "vitest";
import { NOW } from "../../../gallery/samples";
import { renderQueueDiagram } from "../../../src/features/classroom/queue_diagram";
import { renderToText } from "../../support/render_to_text";
import type { Phone } from "../../../src/live/protocol";

it("names at most two departed phones, and only counts the others", () => {
  const phones: Record<string, Phone> = {
    fern: { state: "gone", since: NOW, number: 0 },
    otter: { state: "gone", since: NOW, number: 1 },
    maple: { state: "gone", since: NOW, number: 2 },
  };
  const diagram = renderQueueDiagram({ admission: "closed", phones }, NOW, {
    isNarrow: false,
    ownName: "",
    steps: new Map(),
  });
  expect(renderToText(diagram)).toContain("and 1 more that just left");
});
