// Tests `RowList`, which renders the visible lines of the znode tree and reuses their DOM elements.
import { beforeEach, expect, test } from "vitest";
import type { TreeLine } from "../../../src/features/tree/layout";
import type { RowContext } from "../../../src/features/tree/row_element";
import { RowList } from "../../../src/features/tree/row_list";
import { random } from "./random";

let container: HTMLElement;
let rows: RowList;
const context: RowContext = {
  now: 10_000,
  selectedPath: null,
  ownedPaths: new Set(),
  stepsByPath: new Map(),
  leaderQualifier: "",
  table: null,
  isExpanded: () => false,
  activeLine: -1,
  checkedPaths: null,
};

beforeEach(() => {
  container = document.createElement("div");
  rows = new RowList(container);
});

/** The properties of each znode. The objects are reused, because `RowList` detects changes by comparing references. */
const rowsByName = new Map<string, Extract<TreeLine, { kind: "znode" }>["row"]>();

function line(name: string, index: number): TreeLine {
  const row = rowsByName.get(name) ?? { name, kind: "persistent" as const };
  rowsByName.set(name, row);
  return { kind: "znode", parent: "/", index, depth: 2, total: 1000, path: `/${name}`, row };
}

/** Renders the named znodes as consecutive lines, starting at the line number `from`. */
function renderRows(names: string[], from = 0): void {
  rows.render(
    names.map((name, at) => [from + at, line(name, from + at)] as [number, TreeLine]),
    context,
    /* shiftPx */ 0,
  );
}

const texts = (): (string | undefined)[] =>
  [...container.children].map((row) => row.querySelector(".row-name")?.textContent?.trim());
/** Returns the names "n<from>" up to, but not including, "n<to>". */
const names = (from: number, to: number): string[] => Array.from({ length: to - from }, (_, at) => `n${from + at}`);

test("retained lines keep their element, and new lines recycle the others", () => {
  renderRows(names(0, 40));
  const before = [...container.children];
  const mutations: MutationRecord[] = [];
  const observer = new MutationObserver((records) => mutations.push(...records));
  observer.observe(container, { childList: true, subtree: true, characterData: true });
  // Scroll down by eight lines: 32 lines stay, and the elements of the other eight are recycled.
  renderRows(names(8, 48), 8);
  mutations.push(...observer.takeRecords());
  expect(texts()).toEqual(names(8, 48));
  const after = [...container.children];
  expect(after.slice(0, 32)).toEqual(before.slice(8));
  expect(new Set(after)).toEqual(new Set(before));
  const mutatedNodes = mutations.flatMap(({ target, addedNodes }) => [target, ...addedNodes]);
  const mutatedRows = after.filter((row) => mutatedNodes.some((node) => row.contains(node)));
  expect(mutatedRows).toHaveLength(8);
  // The first line is now number 8, and a row is 28 px tall.
  expect((after[0] as HTMLElement).style.transform).toBe(`translateY(${8 * 28}px)`);
});

test("only changed rows touch the DOM", async () => {
  renderRows(names(0, 40));
  let mutationCount = 0;
  const observer = new MutationObserver((newRecords) => (mutationCount += newRecords.length));
  observer.observe(container, { childList: true, subtree: true, characterData: true, attributes: true });
  renderRows(names(0, 40));
  mutationCount += observer.takeRecords().length;
  expect(mutationCount).toBe(0);
  rowsByName.set("n7", { name: "n7", kind: "persistent", size: 5, version: 3, changed_at: 9_500, change: "data" });
  renderRows(names(0, 40));
  const changed = observer.takeRecords();
  expect(changed.length).toBeGreaterThan(0);
  expect(changed.every(({ target }) => container.children[7]?.contains(target))).toBe(true);
  expect(container.children[7]?.className).toBe("row changed");
  // `--age` is the difference in whole seconds between the change (second 9) and now (second 10).
  expect((container.children[7] as HTMLElement).style.getPropertyValue("--age")).toBe("1");
  rowsByName.delete("n7");
});

const CHANGES = ["insert", "delete", "rotate", "scroll down", "shuffle"] as const;

test("rows stay in line order through random changes", () => {
  const rng = random(7);
  let order = names(0, 30);
  for (let round = 0; round < 300; round += 1) {
    const index = rng.below(order.length + 1);
    // New rows get names that no other round uses.
    const newNames = (count: number) => names(1000 + round * 10, 1000 + round * 10 + count);
    const change = CHANGES[rng.below(CHANGES.length)];
    if (change === "insert") order.splice(index, 0, ...newNames(rng.below(5)));
    else if (change === "delete") order.splice(index, rng.below(6));
    else if (change === "rotate") order = [...order.slice(index), ...order.slice(0, index)];
    else if (change === "scroll down") order = [...order.slice(rng.below(3)), ...newNames(rng.below(4))];
    else if (change === "shuffle") order.sort(() => rng.below(3) - 1);
    renderRows(order, rng.below(500));
    expect(texts()).toEqual(order);
  }
});

test("a znode that is listed twice is rendered twice", () => {
  // Children are loaded in pages, and a znode can briefly be in two of them.
  renderRows(["a", "b", "b", "c"]);
  expect(texts()).toEqual(["a", "b", "b", "c"]);
  renderRows(["a", "b", "c"]);
  expect(texts()).toEqual(["a", "b", "c"]);
});
