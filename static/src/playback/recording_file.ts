// Reads the data of a recording file, which is a standalone HTML page that replays a period of a cluster's history.
//
// A topic is a value that the page subscribes to. A segment holds the recorded values of topics for one time range.
import type { Overview, RecordingSegment } from "../api/endpoints";
import { encode, znodeTopic } from "../live/topics";
import { filterChanges } from "./filter_changes";
import { type AllChildren, paginateChildren } from "./paginate_children";
import type { PastChange } from "./recording";
import { Segment } from "./segment";

interface Header {
  version: string;
  cluster: string;
  label: string;
  /** The recorded range, in ms since the epoch. */
  from: number;
  to: number;
  /** The point in the recording at which playback starts, or null to start at the first event. */
  at: number | null;
  /** The events (`marks`) and the gaps in the recorded range, for the time bar. */
  overview: Overview;
  /** The changes in the recorded range, and the last change to each znode before that range. */
  changes: readonly PastChange[];
}

/** Decodes one part of the embedded data, which is gzipped JSON in base64. */
function decompress(base64: string): Response {
  const bytes = Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
  return new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip")));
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
      return Response.json(this.getOverview(Number(query["from"]), Number(query["to"]), Number(query["parts"])));
    if (pathname === "/api/recording/topic") return this.getTopic(query["topic"] ?? "", Number(query["at"]));
    if (pathname === "/api/history") return Response.json(filterChanges(this.header.changes, query));
    return notFound("Not available in a recording file.", "Use the live dashboard instead.");
  };

  /** Returns the segment that contains a time, or else the next one. After the recording's end, returns the last. */
  private getSegment(at: number): Response {
    const { segments } = this;
    const match = segments.find(({ end }) => at < end) ?? segments.at(-1);
    return match ? decompress(match.compressedData) : notFound("Nothing was recorded in this time range.");
  }

  /** Returns the time bar's data for a time range: its events (`marks`) and a histogram of its writes (`parts`). */
  private getOverview(from: number, to: number, bucketCount: number): Overview {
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
      parts: counts,
      marks: overview.marks.filter(({ at }) => from <= at && at <= to),
    };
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
