// Reads the data of a recording file, which is a standalone HTML page that replays a period of a cluster's history.
import type { RecordingOverview, RecordingSegment } from "../api/endpoints";
import { decodeUrlPath, nameContains } from "../format/names";
import { isUnder, joinPath, ROOT } from "../format/paths";
import { sequenceNumber } from "../format/sequential_names";
import type { Children, ChildRow, Scenario, SearchHit, Step } from "../live/protocol";
import { CHILD_ROWS, type ChildOrder, encode, znodeTopic } from "../live/topics";
import type { PastChange } from "./recording";
import { Segment } from "./segment";

interface Header {
  version: string;
  cluster: string;
  label: string;
  /** The part of the tree that the file has, or null if it was saved without znodes. */
  subtree: string | null;
  /** The recorded range, in ms since the epoch. */
  from: number;
  to: number;
  /** The point in the recording at which playback starts, or null to start at the first event. */
  at: number | null;
  /** The events (`markers`) and the gaps in the recorded range, for the time bar. */
  overview: RecordingOverview;
  /** The changes in the recorded range, and the last change to each znode before that range. */
  changes: readonly PastChange[];
}

/** Decodes one part of the embedded data, which is gzipped JSON in base64. */
function decompress(base64: string): Response {
  const bytes = Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
  return new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip")));
}

/** The recorded scenarios of the lab. `steps` lacks those that were skipped. */
export interface Course {
  scenarios: Scenario[];
  steps: Record<string, Step[]>;
}

/** Parses the embedded data of a recorded course. Returns null for a recording of a cluster. */
export async function readCourse(text: string): Promise<Course | null> {
  if (!text.startsWith("course\n")) return null;
  return (await decompress(text.split("\n")[1]!).json()) as Course;
}

function notFound(message: string, hint = ""): Response {
  return Response.json({ problem: { code: "not-recorded", message, hint } }, { status: 404 });
}

/**
 * Answers the page's API requests in a standalone recording file, which has no server. The data is embedded in the
 * file by dashboard/recording_file.py.
 */
export class RecordingFile {
  private constructor(
    readonly header: Header,
    /** The topics of the znode tree, as a single segment that covers the whole recording. */
    private readonly tree: Segment,
    /** The segments of the other topics. */
    private readonly segments: readonly { begin: number; end: number; compressedData: string }[],
  ) {}

  /**
   * Parses the embedded data: a header line, a line with the tree, one "begin,end,data" line per segment, and the line
   * "end". Returns null if the data is truncated.
   */
  static async read(text: string): Promise<RecordingFile | null> {
    const lines = text.trim().split("\n");
    if (lines.length < 3 || lines.pop() !== "end") return null;
    const [header, tree, ...segments] = lines;
    const { frames } = (await decompress(tree!).json()) as Pick<RecordingSegment, "frames">;
    return new RecordingFile(
      (await decompress(header!).json()) as Header,
      new Segment({ begin: 0, end: Infinity, complete: true, frames }),
      segments.map((line) => {
        const [begin, end, compressedData = ""] = line.split(",");
        return { begin: Number(begin), end: Number(end), compressedData };
      }),
    );
  }

  /** A replacement for the global `fetch`. */
  readonly fetch = async (url: unknown): Promise<Response> => {
    // In a recording file, the page prefixes its URLs with "#". The base URL is a dummy that `URL` requires.
    const { pathname, searchParams } = new URL(String(url).replace(/^#/, ""), "http://file");
    const query = Object.fromEntries(searchParams);
    if (pathname === "/api/recording") return this.getSegment(Number(query["at"]));
    if (pathname === "/api/recording/overview")
      return Response.json(this.getOverview(Number(query["from"]), Number(query["to"]), Number(query["buckets"])));
    if (pathname === "/api/recording/topic") return this.getTopic(query["topic"] ?? "", Number(query["at"]));
    if (pathname === "/api/search") return this.searchPaths(query["q"] ?? "", query["mode"], Number(query["at"]));
    if (pathname === "/api/history") return Response.json(filterChanges(this.header.changes, query));
    return notFound("Not available in a recording file.", "Use the live dashboard instead.");
  };

  /** Returns the segment that contains a time, or else the next one. After the recording's end, returns the last. */
  private getSegment(at: number): Response {
    const { segments } = this;
    const match = segments.find(({ end }) => at < end) ?? segments.at(-1);
    return match ? decompress(match.compressedData) : notFound("Nothing was recorded in this time range.");
  }

  /**
   * Returns the time bar's data for a time range: its events (`markers`) and a histogram of its writes
   * (`change_counts`).
   */
  private getOverview(from: number, to: number, bucketCount: number): RecordingOverview {
    const { overview, changes, from: recordingStart } = this.header;
    const counts = Array.from({ length: bucketCount }, () => 0);
    for (const { at, kind, writes } of changes) {
      const predatesRecording = at <= recordingStart;
      if (predatesRecording || kind === "gap") continue;
      const bucket = Math.floor(((at - from) / (to - from)) * bucketCount);
      if (bucket >= 0 && bucket < bucketCount) counts[bucket]! += writes;
    }
    return {
      ...overview,
      first: recordingStart,
      last: this.header.to,
      change_counts: counts,
      markers: overview.markers.filter(({ at }) => from <= at && at <= to),
    };
  }

  /** Finds the paths that contain all words of `text` at a time. Case is ignored unless a word has a capital. */
  private searchPaths(text: string, mode: string | undefined, at: number): Response {
    if (mode !== "substring") return notFound("A recording file can only be searched for text.");
    const words = text.split(/\s+/).filter(Boolean);
    const indexIn = (path: string, word: string) =>
      (word === word.toLowerCase() ? path.toLowerCase() : path).indexOf(word);
    const hits: SearchHit[] = [];
    const parents = [ROOT];
    for (const parent of parents) {
      const children = this.tree.value(`children?path=${encode(parent)}`, at) as AllChildren | null;
      for (const { name, kind = "persistent" } of Object.values(children?.rows ?? {})) {
        const path = joinPath(parent, name);
        parents.push(path);
        if (!words.every((word) => indexIn(`${path} ${decodeUrlPath(path)}`, word) >= 0)) continue;
        const start = indexIn(path, words[0] ?? "");
        hits.push({ path, kind, start: Math.max(0, start), end: start < 0 ? 0 : start + (words[0]?.length ?? 0) });
      }
    }
    return Response.json({ hits });
  }

  /** Returns a topic's value at a time. `topic` is a name and its parameters, such as "children?path=/a". */
  private getTopic(topic: string, at: number): Response {
    const { tree } = this;
    const [name, queryString] = topic.split("?");
    const query = new URLSearchParams(queryString);
    const path = query.get("path") ?? "";
    if (name === "changes") return Response.json({ value: tree.value(topic, at) });
    if (name === "znode") return Response.json({ value: tree.value(znodeTopic(path), at) ?? { path, exists: false } });
    if (name !== "children") return notFound("This is not in the recording.");
    const allChildren = tree.value(`children?path=${encode(path)}`, at) as AllChildren | null;
    return Response.json({
      value: paginateChildren(allChildren ?? { path, exists: false, total: 0, rows: {} }, query),
    });
  }
}

/** The query parameters of `/api/history`. A flag is set if its value is "true". */
interface HistoryQuery {
  path?: string;
  /** A flag that includes the descendants of `path`. */
  recursive?: string;
  kind?: string;
  /** A text that the path must contain, ignoring case. */
  q?: string;
  /** A change ID or a zxid. Only earlier changes match. */
  before?: string;
  /** The time range, in ms since the epoch. */
  from?: string;
  to?: string;
  limit?: string;
  /** A flag that returns the last `limit` matches instead of the first. */
  latest?: string;
  /** A flag that includes the entries that mark unrecorded periods. */
  gaps?: string;
}

/** Answers a request to `/api/history` from a list of changes, for a recording file, which has no server. */
function filterChanges(changes: readonly PastChange[], query: HistoryQuery): PastChange[] {
  const { path = "", kind, q = "", before, from = "0", to = "Infinity", limit = "1000" } = query;
  const searchText = q.toLowerCase();
  const beforeIndex = changes.findIndex(({ id }) => id === before);
  const matches = changes.filter((change, index) => {
    // If the exact time of a change is unknown, it happened between `change.from` and `change.at`.
    const earliestAt = change.from ?? change.at;
    if (change.at < Number(from) || earliestAt > Number(to)) return false;
    if (before && (before.startsWith("0x") ? BigInt(change.zxid) >= BigInt(before) : index >= beforeIndex))
      return false;
    if (change.kind === "gap") return query.gaps === "true";
    const matchesPath = change.path === path || (query.recursive === "true" && isUnder(change.path, path));
    const matchesKind = !kind || change.kind === kind;
    return matchesPath && matchesKind && change.path.toLowerCase().includes(searchText);
  });
  return query.latest === "true" ? matches.slice(-Number(limit)) : matches.slice(0, Number(limit));
}

/** A znode's children before they are sorted and divided into pages. */
type AllChildren = Omit<Children, "order" | "offset">;

/** The ascending sort key for each order. Ties are broken by name. */
const SORT_KEYS: Record<ChildOrder, (row: ChildRow) => number | bigint> = {
  name: () => 0,
  number: ({ name }) => sequenceNumber(name) ?? Infinity,
  newest: ({ czxid }) => -BigInt(czxid || 0),
  size: ({ size = 0 }) => -size,
};

/** Filters, sorts and paginates children as the backend does. The result's `order` lists the page's names. */
function paginateChildren(allChildren: AllChildren, query: URLSearchParams): Children {
  const getSortKey = SORT_KEYS[(query.get("order") ?? "name") as ChildOrder];
  const filter = query.get("filter") ?? "";
  const offset = Number(query.get("offset") ?? 0);
  const limit = Number(query.get("limit") ?? CHILD_ROWS);
  const rows = Object.values(allChildren.rows).filter(({ name }) => nameContains(name, filter));
  const sorted = rows
    .map((row) => ({ row, key: getSortKey(row) }))
    .sort((a, b) => {
      if (a.key < b.key) return -1;
      if (a.key > b.key) return 1;
      return a.row.name < b.row.name ? -1 : 1;
    });
  const pageRows = sorted.slice(offset, offset + limit).map(({ row }) => row);
  const deletedChildren = Object.fromEntries(
    Object.entries(allChildren.deleted ?? {}).filter(([name]) => nameContains(name, filter)),
  );
  return {
    ...allChildren,
    total: rows.length,
    offset,
    order: pageRows.map(({ name }) => name),
    rows: Object.fromEntries(pageRows.map((row) => [row.name, row])),
    deleted: deletedChildren,
  };
}
