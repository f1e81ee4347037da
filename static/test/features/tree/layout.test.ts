// `TreeLayout` flattens the expanded part of the znode tree into numbered lines. Its input maps the path of each
// expanded parent to a "source", which describes the children. A "tombstone" is a deleted child that is still
// displayed.
import { expect, test, vi } from "vitest";
import type { ChildRow } from "../../../src/live/protocol";
import { type ChildSource, type PlacedTombstone, TreeLayout, type TreeLine } from "../../../src/features/tree/layout";
import { joinPath, ROOT } from "../../../src/format/paths";
import { random, type Random } from "./random";

interface FakeSource extends ChildSource {
  names: string[];
}

function createSource(names: string[], overrides: Partial<ChildSource> = {}): FakeSource {
  return {
    names,
    total: names.length,
    hasToolbar: false,
    note: "",
    tombstones: [],
    at: (index) =>
      names[index] === undefined ? undefined : ({ name: names[index], kind: "persistent" } satisfies ChildRow),
    indexOf: (name) => (names.includes(name) ? names.indexOf(name) : undefined),
    ...overrides,
  };
}

/** The reference implementation. It visits every child, and describes each line in the format of `describeLine`. */
function flattenNaively(sources: Map<string, FakeSource>): string[] {
  const lines: string[] = [];
  const visit = (parent: string): void => {
    const source = sources.get(parent);
    if (!source) return;
    // A toolbar and a note each take a line above the children.
    if (source.hasToolbar) lines.push(`toolbar ${parent}`);
    if (source.note) lines.push(`note ${parent}`);
    const addTombstonesBefore = (index: number): void => {
      for (const { before, tombstone } of source.tombstones)
        if (before === index) lines.push(`deleted ${joinPath(parent, tombstone.name)}`);
    };
    source.names.forEach((name, index) => {
      addTombstonesBefore(index);
      lines.push(joinPath(parent, name));
      visit(joinPath(parent, name));
    });
    // The remaining tombstones follow the last child.
    addTombstonesBefore(source.total);
  };
  visit(ROOT);
  return lines;
}

function describeLine(line: TreeLine | undefined): string {
  if (!line) return "nothing";
  if (line.kind === "znode") return line.path ?? "not loaded";
  return line.kind === "deleted" ? `deleted ${line.path}` : `${line.kind} ${line.parent}`;
}

/** Returns a tree of up to four levels. `rng.below(n)` is a random integer from 0 to n - 1. */
function createRandomTree(rng: Random): Map<string, FakeSource> {
  const sources = new Map<string, FakeSource>();
  const grow = (path: string, depth: number): void => {
    const names = Array.from({ length: rng.below(6) }, (_, index) => `n${index}`);
    const tombstones = Array.from({ length: rng.below(3) }, (_, index): PlacedTombstone => ({
      // The index of the child that follows the tombstone.
      before: rng.below(names.length + 1),
      tombstone: { name: `tombstone${index}`, at: 0, kind: "ephemeral" },
    })).sort((a, b) => a.before - b.before);
    const hasToolbar = rng.below(4) === 0;
    const note = names.length ? "" : "No children";
    sources.set(path, createSource(names, { tombstones, hasToolbar, note }));
    if (depth === 4) return;
    for (const name of names) {
      const isExpanded = rng.below(3) === 0;
      if (isExpanded) grow(joinPath(path, name), depth + 1);
    }
  };
  grow(ROOT, 1);
  // This parent is expanded, but is not among the root's children. The layout must skip it.
  sources.set("/deleted", createSource(["orphan"]));
  return sources;
}

test("the layout matches a naively flattened tree", () => {
  const rng = random(1);
  for (let round = 0; round < 300; round += 1) {
    const sources = createRandomTree(rng);
    const layout = new TreeLayout(sources);
    const expected = flattenNaively(sources);
    expect(Array.from({ length: layout.length }, (_, index) => describeLine(layout.at(index)))).toEqual(expected);
    expect(layout.at(-1)).toBeUndefined();
    expect(layout.at(layout.length)).toBeUndefined();
    expected.forEach((description, lineIndex) => {
      // Only the lines of existing znodes are described by a bare path.
      if (description.startsWith("/")) expect(layout.find(description)).toBe(lineIndex);
    });
    expect(layout.find("/deleted/orphan")).toBeUndefined();
  }
});

test("getRanges returns exactly the children that are on the given lines", () => {
  const rng = random(2);
  for (let round = 0; round < 200; round += 1) {
    const layout = new TreeLayout(createRandomTree(rng));
    // The range may start before the first line.
    const startLine = rng.below(12) - 3;
    const endLine = startLine + rng.below(10);
    const expected: string[] = [];
    for (let lineIndex = startLine; lineIndex < endLine; lineIndex += 1) {
      const line = layout.at(lineIndex);
      if (line?.kind === "znode") expected.push(`${line.parent} ${line.index}`);
    }
    const actual: string[] = [];
    for (const { parent, from, to } of layout.getRanges(startLine, endLine)) {
      for (let childIndex = from; childIndex < to; childIndex += 1) actual.push(`${parent} ${childIndex}`);
    }
    expect(actual).toEqual(expected);
  }
});

test("100,000 children are laid out without reading each one", () => {
  const names = Array.from({ length: 100_000 }, (_, index) => `n${index}`);
  const wide = createSource(names, { indexOf: (name) => Number(name.slice(1)) });
  const sources = new Map<string, ChildSource>([
    [ROOT, createSource(["wide", "last"])],
    ["/wide", wide],
    ["/wide/n500", createSource(["a", "b"])],
  ]);
  const readRow = vi.spyOn(wide, "at");
  const layout = new TreeLayout(sources);
  expect(readRow.mock.calls.length).toBeLessThan(10);
  expect(layout.length).toBe(["wide", "last"].length + names.length + ["a", "b"].length);
  // Line 0        /wide (the root has no line)
  // Line 501      /wide/n500
  // Lines 502-503 its children a and b
  // Line 100,002  /wide/n99999
  expect(describeLine(layout.at(502))).toBe("/wide/n500/a");
  expect(describeLine(layout.at(504))).toBe("/wide/n501");
  expect(describeLine(layout.at(100_003))).toBe("/last");
  expect(layout.find("/wide/n99999")).toBe(100_002);
});

test("a row that is not loaded still has a line", () => {
  const threeUnloadedChildren = createSource([], { total: 3 });
  const layout = new TreeLayout(new Map([[ROOT, threeUnloadedChildren]]));
  expect(layout.at(1)).toMatchObject({ kind: "znode", path: null, row: null, index: 1, total: 3 });
});
