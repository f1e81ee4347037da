import { describe, expect, it } from "vitest";
import { placeLabels, type LabelRequest } from "../../../src/features/timeline/labels";

// The horizontal range that is available for labels.
const MIN_X = 90;
const MAX_X = 900;

/** Requests a label for the symbol at `x` in the timeline row `y`. The label has a long and a short variant. */
const createRequest = (id: string, x: number, overrides: Partial<LabelRequest> = {}): LabelRequest => ({
  id,
  y: 0,
  x,
  symbolRadius: 6,
  priority: 1,
  preferredSide: "right",
  variants: [
    { text: `a long label ${id}`, width: 90 },
    { text: id, width: 20 },
  ],
  ...overrides,
});

type Extent = { left: number; width: number };
const overlaps = (a: Extent, b: Extent): boolean => a.left < b.left + b.width && b.left < a.left + a.width;

it("never covers a symbol or another label, for random requests", () => {
  // This is the Park-Miller generator. The fixed seed makes the test repeatable.
  let seed = 3;
  const random = () => (seed = (seed * 16_807) % 2_147_483_647) / 2_147_483_647;
  for (let run = 0; run < 60; run++) {
    const requests = Array.from({ length: 25 }, (_, i) =>
      createRequest(`${i}`, 100 + random() * 700, { y: i % 3, priority: random() * 9 }),
    );
    const placed = placeLabels(requests, MIN_X, MAX_X);
    for (const label of placed) {
      expect(label.left).toBeGreaterThanOrEqual(MIN_X);
      expect(label.left + label.width).toBeLessThanOrEqual(MAX_X);
      const otherLabels = placed.filter((other) => other !== label && other.y === label.y);
      const symbols = requests
        .filter(({ y }) => y === label.y)
        .map(({ x, symbolRadius }) => ({ left: x - symbolRadius, width: 2 * symbolRadius }));
      for (const obstacle of [...otherLabels, ...symbols]) expect(overlaps(label, obstacle)).toBe(false);
    }
  }
});

it("places the label with the highest priority first", () => {
  const requests = [createRequest("low", 200), createRequest("high", 240, { priority: 9 })];
  // The result is in order of placement. Both long variants fit: "high" on the right, and "low" on the left.
  const placed = placeLabels(requests, MIN_X, MAX_X);
  expect(placed.map((label) => label.text)).toEqual(["a long label high", "a long label low"]);
});

it("shortens a label rather than dropping it", () => {
  // "high" has 60 px on each side, which is too little for its long variant (90 px). Its short variant is its ID.
  const [minX, maxX] = [170 - 60, 170 + 60];
  const placed = placeLabels([createRequest("low", 130), createRequest("high", 170, { priority: 9 })], minX, maxX);
  expect(placed.find((label) => label.id === "high")!.text).toBe("high");
});

describe("a label that may cover minor symbols, with another symbol in its way", () => {
  function getPlacedIds({ isObstacleMinor }: { isObstacleMinor: boolean }): string[] {
    const variants = [{ text: "leads /election", width: 90, canCoverMinorSymbols: true }];
    // There is no room between MIN_X (90) and this symbol, so its label can only go to the right. A label starts 4 px
    // from its symbol's edge (100 + 6), so this one extends from 110 to 200.
    const important = createRequest("important", 100, { priority: 9, variants });
    // This symbol lies just within that range. Its own label would have room on the right.
    const obstacle = createRequest("obstacle", 198, { isMinor: isObstacleMinor });
    return placeLabels([important, obstacle], MIN_X, MAX_X).map(({ id }) => id);
  }

  it("covers a minor symbol, which then gets no label", () => {
    expect(getPlacedIds({ isObstacleMinor: true })).toEqual(["important"]);
  });

  it("is dropped if the symbol is not minor", () => {
    expect(getPlacedIds({ isObstacleMinor: false })).toEqual(["obstacle"]);
  });
});

it("shortens a label that must stay on its side instead of moving it", () => {
  const variants = [
    { text: "long", width: 80 },
    { text: "short", width: 20 },
  ];
  // Only the short text fits between the symbol and the right edge.
  const request = createRequest("a", MAX_X - 50, { variants, preferredSide: "right" });
  expect(placeLabels([request], MIN_X, MAX_X)[0]!.text).toBe("long");
  expect(placeLabels([{ ...request, staysOnPreferredSide: true }], MIN_X, MAX_X)[0]!.text).toBe("short");
});
