// Flattens the znode tree into numbered lines, so that the virtualized list can render only the visible ones.
import { joinPath, nameOf, parentOf, ROOT } from "../../format/paths";
import type { ChildRow } from "../../live/protocol";

/** A deleted child that remains visible in the tree for a while. */
export interface Tombstone {
  name: string;
  /** When the child was deleted. */
  at: number;
  kind: ChildRow["kind"] | null;
  /** The name of the client that owned the znode. */
  owner_name?: string;
  /**
   * True if the deletion is no longer recent, and the line remains only because the overview page mentions the znode.
   */
  isFaded?: boolean;
}

export interface PlacedTombstone {
  /** The index of the existing child that follows the tombstone. */
  before: number;
  tombstone: Tombstone;
}

/** What the layout needs to know about the children of an expanded parent. */
export interface ChildSource {
  /** The number of children that match the filter. */
  total: number;
  /** Whether a toolbar for sorting and filtering appears above the children. */
  hasToolbar: boolean;
  /** A message to show above the children, or "" if there is none. */
  note: string;
  /** Sorted by position. */
  tombstones: readonly PlacedTombstone[];
  /** Returns the child at an index, if it is loaded. */
  at(index: number): ChildRow | undefined;
  indexOf(name: string): number | undefined;
}

/** One line of the flattened tree. For a znode, `path` and `row` are null until it is loaded. */
export type TreeLine = { parent: string; depth: number } & (
  | { kind: "znode"; index: number; total: number; path: string | null; row: ChildRow | null }
  | { kind: "deleted"; path: string; tombstone: Tombstone }
  | { kind: "toolbar" }
  | { kind: "note"; text: string }
);

/** The children of `parent` from index `from` up to, but not including, `to`. */
export interface ChildRange {
  parent: string;
  from: number;
  to: number;
}

type SegmentContent =
  | { kind: "children"; firstIndex: number }
  | { kind: "deleted"; tombstone: Tombstone }
  | { kind: "toolbar" }
  | { kind: "note" };

/** Consecutive lines of the same kind under the same parent. */
type LineSegment = SegmentContent & {
  firstLine: number;
  count: number;
  parent: string;
  depth: number;
  source: ChildSource;
};

/** Lines that interrupt a list of children: either the subtree of an expanded child, or a tombstone. */
interface Interruption {
  /** The index of the child that follows the interruption. */
  before: number;
  expandedPath?: string;
  tombstone?: Tombstone;
}

/**
 * Maps line numbers to znodes and back.
 *
 * Children are stored as ranges, which are split only around expanded or deleted children. A parent with 100,000
 * children therefore costs a few segments, and each lookup is a binary search.
 */
export class TreeLayout {
  length = 0;
  private readonly segments: LineSegment[] = [];
  private readonly expandedChildren: Map<string, string[]>;

  /** `sources` has every expanded parent by path, including the root. A parent at an unknown index is skipped. */
  constructor(private readonly sources: ReadonlyMap<string, ChildSource>) {
    this.expandedChildren = new Map([...sources.keys()].map((path) => [path, []]));
    for (const path of sources.keys()) if (path !== ROOT) this.expandedChildren.get(parentOf(path))?.push(path);
    this.appendChildren(ROOT, 1);
  }

  at(lineNumber: number): TreeLine | undefined {
    const segment = this.segments[this.findSegment(lineNumber)];
    if (!segment || lineNumber < 0 || lineNumber >= this.length) return undefined;
    const { parent, depth, source } = segment;
    if (segment.kind === "toolbar") return { kind: "toolbar", parent, depth };
    if (segment.kind === "note") return { kind: "note", parent, depth, text: source.note };
    if (segment.kind === "deleted") {
      const { tombstone } = segment;
      return { kind: "deleted", parent, depth, path: joinPath(parent, tombstone.name), tombstone };
    }
    const index = segment.firstIndex + lineNumber - segment.firstLine;
    const row = source.at(index) ?? null;
    return { kind: "znode", parent, index, depth, total: source.total, path: row && joinPath(parent, row.name), row };
  }

  /** Returns the line number of a znode, if its index is known and all of its ancestors are expanded. */
  find(path: string): number | undefined {
    if (path === ROOT) return undefined;
    const parent = parentOf(path);
    const index = this.sources.get(parent)?.indexOf(nameOf(path));
    if (index === undefined) return undefined;
    for (const segment of this.segments) {
      if (segment.kind !== "children" || segment.parent !== parent) continue;
      const offset = index - segment.firstIndex;
      if (offset >= 0 && offset < segment.count) return segment.firstLine + offset;
    }
    return undefined;
  }

  /** Returns the children on the lines from `from` up to, but not including, `to`, in display order. */
  getRanges(from: number, to: number): ChildRange[] {
    const ranges: ChildRange[] = [];
    for (let index = this.findSegment(from); index < this.segments.length; index += 1) {
      const segment = this.segments[index]!;
      if (segment.firstLine >= to) break;
      if (segment.kind !== "children") continue;
      const start = segment.firstIndex + Math.max(from - segment.firstLine, 0);
      const end = segment.firstIndex + Math.min(to - segment.firstLine, segment.count);
      if (end > start) ranges.push({ parent: segment.parent, from: start, to: end });
    }
    return ranges;
  }

  /** Like `getRanges`, but merged into one range per parent. */
  getRangesByParent(from: number, to: number): ChildRange[] {
    const merged = new Map<string, ChildRange>();
    for (const range of this.getRanges(from, to)) {
      const earlierRange = merged.get(range.parent);
      if (earlierRange) earlierRange.to = range.to;
      else merged.set(range.parent, range);
    }
    return [...merged.values()];
  }

  /** Appends the segments for the children of `parent`, and recursively for its expanded descendants. */
  private appendChildren(parent: string, depth: number): void {
    const source = this.sources.get(parent);
    if (!source) return;
    const append = (content: SegmentContent, count = 1): void => {
      if (count === 0) return;
      this.segments.push({ ...content, firstLine: this.length, count, parent, depth, source });
      this.length += count;
    };
    if (source.hasToolbar) append({ kind: "toolbar" });
    if (source.note) append({ kind: "note" });

    let firstIndex = 0;
    for (const { before, expandedPath, tombstone } of this.getInterruptions(parent, source)) {
      append({ kind: "children", firstIndex }, before - firstIndex);
      firstIndex = before;
      if (tombstone) append({ kind: "deleted", tombstone });
      if (expandedPath) this.appendChildren(expandedPath, depth + 1);
    }
    append({ kind: "children", firstIndex }, source.total - firstIndex);
  }

  /** Returns the interruptions among the children of `parent`, in display order. */
  private getInterruptions(parent: string, source: ChildSource): Interruption[] {
    const interruptions: Interruption[] = [];
    for (const expandedPath of this.expandedChildren.get(parent) ?? []) {
      const index = source.indexOf(nameOf(expandedPath));
      if (index !== undefined && index < source.total) interruptions.push({ before: index + 1, expandedPath });
    }
    for (const { before, tombstone } of source.tombstones)
      interruptions.push({ before: Math.min(before, source.total), tombstone });
    // The sort is stable and subtrees were added first, so no tombstone separates an expanded child from its subtree.
    return interruptions.sort((a, b) => a.before - b.before);
  }

  /** Returns the index of the last segment that starts at or before a line. */
  private findSegment(lineNumber: number): number {
    let low = 0;
    let high = this.segments.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (this.segments[middle]!.firstLine <= lineNumber) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}
