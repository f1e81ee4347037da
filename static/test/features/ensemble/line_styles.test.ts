import { expect, it } from "vitest";
import { getLineStyles, HUE_COUNT } from "../../../src/features/ensemble/line_styles";

/** Returns the line styles by server ID. Each argument lists the servers that have a line in one chart. */
function getStyles(...charts: string[][]) {
  const metrics = charts.map((serverIds) => ({
    kind: "lag" as const,
    series: serverIds.map((serverId) => ({ serverId, min: [], mean: [], max: [] })),
  }));
  return getLineStyles({ times: [], stepMs: 1_000, metrics, hasData: [] });
}

it("gives each of a few servers its own color and dash pattern", () => {
  // A line with an empty ID belongs to the whole ensemble, and gets no style. The others are sorted numerically.
  const styles = getStyles([""], ["3", "10", "1"]);
  expect([...styles.keys()]).toEqual(["1", "3", "10"]);
  expect(new Set([...styles.values()].map(({ hue }) => hue)).size).toBe(3);
  expect(new Set([...styles.values()].map(({ dash }) => dash.join())).size).toBe(3);
});

it("assigns styles across all charts, even if a chart lacks a server", () => {
  expect([...getStyles(["2", "3"], ["1", "2", "3"]).keys()]).toEqual(["1", "2", "3"]);
});

it("gives 25 servers distinct styles", () => {
  // There are five hues and five dash patterns.
  const serverIds = Array.from({ length: HUE_COUNT * 5 }, (_, index) => String(index + 1));
  const styles = [...getStyles(serverIds).values()].map((style) => JSON.stringify(style));
  expect(new Set(styles).size).toBe(serverIds.length);
});
