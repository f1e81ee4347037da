import { render } from "lit";
import { expect, it } from "vitest";
import type { Watches } from "../../../src/api/endpoints";
import { formatWatchSummary, renderNoWatches } from "../../../src/features/znodes/watches";

const EMPTY = { at: 0, duration_ms: 1, paths: {}, sessions: {}, znodes: 0, watchers: 0, watches: 0 };
const ANSWERED = { server: "1", source: "wchp" };
const FAILED = { server: "2", problem: "connection refused" };

it.each<[Pick<Watches, "servers" | "is_incomplete">, RegExp, RegExp]>([
  [{ servers: [ANSWERED] }, /report no/, /^0 watches/],
  [{ servers: [ANSWERED, FAILED] }, /incomplete/, /^Incomplete/],
  [{ servers: [ANSWERED], is_incomplete: true }, /incomplete/, /^Incomplete/],
  [{ servers: [FAILED] }, /unknown/, /^(?!.*watches)/],
  [{ servers: [] }, /unknown/, /^(?!.*watches)/],
])("reports that there are no watchers only after a complete answer: %j", (answer, message, summary) => {
  const watches = { ...EMPTY, ...answer };
  const container = document.createElement("div");
  render(renderNoWatches(watches, "watchers"), container);
  expect(container.textContent).toMatch(message);
  expect(formatWatchSummary(watches, 0)).toMatch(summary);
});
