// A znode's children are loaded in pages of `CHILD_ROWS` (200). A page can start at any multiple of 100, its offset.
// The functions under test take the start and the exclusive end of a range of children.
// A znode's children are loaded in overlapping pages: 0 to 199, 100 to 299 and so on. The primary page is the one
// whose center is nearest to the visible rows, and initially the first.
import { expect, test } from "vitest";
import { ChildList, getPageOffset, getPageOffsets } from "../../../src/features/tree/child_list";
import type { Children, DeletedChild } from "../../../src/live/protocol";
import { CHILD_ROWS, CHILD_ROWS as PAGE_SIZE } from "../../../src/live/topics";

test("any 100 children fit in the page that is centered on them", () => {
  for (let from = 0; from < 1200; from += 1) {
    for (const count of [1, 25, 60, 100]) {
      const [offset, ...others] = getPageOffsets(from, from + count);
      expect(others).toEqual([]);
      expect(offset).toBeLessThanOrEqual(from);
      expect(offset! + CHILD_ROWS).toBeGreaterThanOrEqual(from + count);
    }
  }
});

test("a short range gets the page whose center is nearest", () => {
  expect(getPageOffset(0, 25)).toBe(0);
  // The page from 100 to 300 has its center at 200.
  expect(getPageOffset(190, 215)).toBe(100);
});

test("a long range gets consecutive pages that do not overlap", () => {
  expect(getPageOffsets(50, 650)).toEqual([0, 200, 400, 600]);
});

/** Returns "n000000", "n000001" and so on, with `extraNames` sorted in. */
const createNames = (count: number, extraNames: string[] = []): string[] =>
  [...Array.from({ length: count }, (_, at) => `n${String(at).padStart(6, "0")}`), ...extraNames].sort();

// The same parent before and after a child was created near the start. Every later child moves down by one, so a page
// of the old list contradicts an overlapping page of the new list.
const OLD_NAMES = createNames(1000);
const NEW_NAMES = createNames(1000, ["n000003-new"]);

function createList({ path = "/wide", order = "name" }: { path?: string; order?: "name" | "number" } = {}): ChildList {
  return new ChildList(path, order, /* filter */ "");
}

/**
 * Loads the page that starts at `offset`. `names` lists all children at the time when the page was sent. `tombstones`
 * lists the recently deleted children, which keep a row for a while.
 */
function addPage(list: ChildList, offset: number, names: string[], tombstones: DeletedChild[] = []): void {
  const pageNames = names.slice(offset, offset + PAGE_SIZE);
  const value: Children = {
    path: list.path,
    exists: true,
    total: names.length,
    offset,
    order: pageNames,
    rows: Object.fromEntries(pageNames.map((name) => [name, { name, kind: "persistent" }])),
    deleted: Object.fromEntries(tombstones.map((tombstone) => [tombstone.name, tombstone])),
  };
  list.pages.set(offset, { value, unsubscribe: () => {}, lastNeededAt: 0 });
}

/** Makes the loaded pages take effect. */
function applyPages(list: ChildList): void {
  // `refresh` uses an expected count only until a page has loaded.
  list.refresh(/* expectedCount */ undefined);
}

const getNames = (list: ChildList, from: number, to: number): (string | undefined)[] =>
  Array.from({ length: to - from }, (_, at) => list.at(from + at)?.name);

test("setVisibleRange returns whether the primary page has changed", () => {
  const list = createList();
  // The page at 0 is centered on row 100, and the page at 100 on row 200.
  expect(list.setVisibleRange(150, 175)).toBe(true); // Nearer to row 200.
  expect(list.setVisibleRange(160, 185)).toBe(false); // Still nearer to row 200.
  expect(list.setVisibleRange(90, 115)).toBe(true); // Nearer to row 100.
});

test("visible rows come from the primary page if the pages disagree", () => {
  const list = createList();
  // Only the first page has the new child, so combining the pages would show one child twice.
  addPage(list, 0, NEW_NAMES);
  addPage(list, 100, OLD_NAMES);

  list.setVisibleRange(150, 175); // The page at 100 becomes primary.
  applyPages(list);
  expect(getNames(list, 150, 250)).toEqual(OLD_NAMES.slice(150, 250));
  expect(list.total).toBe(OLD_NAMES.length);

  list.setVisibleRange(90, 115); // The page at 0 becomes primary.
  applyPages(list);
  expect(getNames(list, 90, 200)).toEqual(NEW_NAMES.slice(90, 200));
  expect(list.total).toBe(NEW_NAMES.length);
  // The new child has moved this one down from index 100.
  expect(list.indexOf("n000100")).toBe(101);
});

test("other pages fill in while the primary page is not loaded", () => {
  const list = createList();
  const names = createNames(1000);
  addPage(list, 0, names);
  addPage(list, 200, names);
  // The primary page for this range is the one at 100.
  list.setVisibleRange(150, 250);
  applyPages(list);
  expect(getNames(list, 150, 250)).toEqual(names.slice(150, 250));
  // The loaded pages end at 399.
  expect(list.at(500)).toBeUndefined();
});

test("only pages that are consistent with the primary page are used", () => {
  const list = createList();
  addPage(list, 0, NEW_NAMES);
  addPage(list, 100, OLD_NAMES);
  addPage(list, 200, NEW_NAMES);
  applyPages(list);
  // The page at 100 contradicts the primary page at 0, so it is ignored.
  expect(getNames(list, 0, 400)).toEqual(NEW_NAMES.slice(0, 400));
  addPage(list, 100, NEW_NAMES);
  addPage(list, 200, OLD_NAMES);
  applyPages(list);
  // Now the page at 200 contradicts the page at 100. No other page covers the children from 300 on.
  expect(getNames(list, 100, 300)).toEqual(NEW_NAMES.slice(100, 300));
  expect(list.at(310)).toBeUndefined();
});

test("a deleted child keeps its position within the loaded page", () => {
  const deleted = (name: string): DeletedChild => ({ name, at: 1, kind: "persistent" });
  const list = createList();
  const names = createNames(1000);
  const tombstones = [
    deleted("n000150-x"), // Between n000150 and n000151.
    deleted("n000150-a"), // Between n000150 and n000151.
    deleted("n000000"), // Before the loaded page.
    deleted("n000950-x"), // After the loaded page.
    deleted("n000120"), // Re-created since.
  ];
  addPage(list, 100, names, tombstones);
  list.setVisibleRange(150, 175);
  applyPages(list);
  // Only the first two get a row, sorted by name. `before` is the index of the next existing child, n000151.
  expect(list.tombstones.map(({ before, tombstone }) => [before, tombstone.name])).toEqual([
    [151, "n000150-a"],
    [151, "n000150-x"],
  ]);
});

test("deleted sequential children are placed by number", () => {
  const list = createList({ path: "/locks", order: "number" });
  const names = ["b-0000000001", "a-0000000003", "c-0000000007", "plain"];
  addPage(list, 0, names, [
    { name: "z-0000000002", at: 1, kind: "ephemeral" },
    { name: "a-0000000009", at: 1, kind: "ephemeral" },
  ]);
  applyPages(list);
  // Number 2 goes before number 3, at index 1. Number 9 goes before "plain", at index 3, which has no number.
  expect(list.tombstones.map(({ before }) => before)).toEqual([1, 3]);
});

test("a note reports children that cannot be listed", () => {
  const list = createList({ path: "/mid" });
  addPage(list, 0, ["open"]);
  // Two more children exist, but Zooscope has no permission to list them.
  list.pages.get(0)!.value!.unreadable = true;
  applyPages(list);
  expect(getNames(list, 0, 2)).toEqual(["open", undefined]);
  expect(list.note).toContain("cannot list the children");
});
