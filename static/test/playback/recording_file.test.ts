// A recording file is a standalone page with embedded data. It answers the page's API requests without a server.
import { expect, test } from "vitest";
import { RecordingFile } from "../../src/playback/recording_file";
import serverPagination from "./windows.json";

interface FileContent {
  /** The history of changes to znodes. */
  changes?: object[];
  /** The recorded updates to the znode tree. */
  treeFrames?: object[];
  /** The time ranges in which everything else was recorded. */
  segments?: { begin: number; end: number }[];
}

async function gzipToBase64(value: unknown): Promise<string> {
  const body = new Response(JSON.stringify(value)).body!.pipeThrough(new CompressionStream("gzip"));
  const bytes = new Uint8Array(await new Response(body).arrayBuffer());
  return btoa(String.fromCharCode(...bytes));
}

/**
 * Returns the lines of a file that covers the times from 10 to 30: the header, the znode tree, one "begin,end,data"
 * line per segment, and the line "end".
 */
async function buildLines({ changes = [], treeFrames = [], segments = [{ begin: 10, end: 30 }] }: FileContent = {}) {
  const headerLine = await gzipToBase64({ from: 10, to: 30, changes, overview: { gaps: [], markers: [] } });
  const treeLine = await gzipToBase64({ frames: treeFrames });
  const segmentLines: string[] = [];
  for (const { begin, end } of segments) {
    const data = await gzipToBase64({ begin, end, complete: true, frames: [] });
    segmentLines.push(`${begin},${end},${data}`);
  }
  return [headerLine, treeLine, ...segmentLines, "end"];
}

async function createFile(content?: FileContent): Promise<RecordingFile> {
  const lines = await buildLines(content);
  return (await RecordingFile.read(lines.join("\n")))!;
}

async function request(file: RecordingFile, url: string): Promise<any> {
  // In a recording file, the page puts API paths into the URL's fragment.
  return (await file.fetch(`#${url}`)).json();
}

/** Returns the recorded value of a topic, which is a key that the page subscribes to, at a time. */
async function getTopic(file: RecordingFile, topic: string, { at }: { at: number }) {
  return (await request(file, `/api/recording/topic?at=${at}&topic=${encodeURIComponent(topic)}`)).value;
}

test("paginates children in the same way as the server", async () => {
  // The backend generates this fixture. It has all children of /app, and the backend's response to several topics,
  // such as "children?path=%2Fapp&order=size".
  const { whole: allChildren, windows: serverPagesByTopic } = serverPagination;
  const file = await createFile({ treeFrames: [{ at: 10, topic: "children?path=%2Fapp", data: allChildren }] });
  for (const [topic, serverPage] of Object.entries(serverPagesByTopic)) {
    // A recording file always includes the field that lists deleted children, even if it is empty.
    expect(await getTopic(file, topic, { at: 15 }), topic).toEqual({ deleted: {}, ...serverPage });
  }
});

test("omits a child after its deletion", async () => {
  const topic = "children?path=%2Fapp";
  const file = await createFile({
    treeFrames: [
      { at: 10, topic, data: { total: 2, rows: { a: { name: "a" }, b: { name: "b" } } } },
      { at: 20, topic, patch: { rows: { a: null } } }, // Deletes the child "a".
    ],
  });
  expect(await getTopic(file, `${topic}&order=name`, { at: 15 })).toMatchObject({ order: ["a", "b"], total: 2 });
  expect(await getTopic(file, `${topic}&order=name`, { at: 20 })).toMatchObject({ order: ["b"], total: 1 });
});

test("serves the next segment for a time between segments, and the last one for a time after the end", async () => {
  const file = await createFile({
    segments: [
      { begin: 10, end: 20 },
      { begin: 25, end: 30 },
    ],
  });
  const getSegmentAt = (at: number) => request(file, `/api/recording?at=${at}`);
  expect((await getSegmentAt(22)).begin).toBe(25);
  expect((await getSegmentAt(99)).begin).toBe(25);
});

test("counts the writes in each part of a time range", async () => {
  const file = await createFile({
    changes: [
      { at: 5, kind: "data", writes: 2 }, // Before the range.
      // The first half, from 10 to 20:
      { at: 12, kind: "data", writes: 2 },
      { at: 13, kind: "created", writes: 2 },
      { at: 14, kind: "gap", writes: 2 }, // A gap is a period without observations, so it does not count.
      // The second half, from 20 to 30:
      { at: 29, kind: "data", writes: 2 },
    ],
  });
  expect((await request(file, "/api/recording/overview?from=10&to=30&buckets=2")).change_counts).toEqual([4, 2]);
});

test("serves the latest changes of a znode, including gaps", async () => {
  const file = await createFile({
    changes: [
      { at: 5, kind: "data", path: "/app" }, // Dropped by the limit of 3.
      { at: 12, kind: "data", path: "/app" },
      { at: 13, kind: "created", path: "/app/b" }, // Another znode.
      { at: 14, kind: "gap", path: "" },
      { at: 29, kind: "data", path: "/app" },
    ],
  });
  const history = await request(file, "/api/history?path=%2Fapp&latest=true&limit=3&gaps=true");
  expect(history.map(({ at }: { at: number }) => at)).toEqual([12, 14, 29]);
});

test("reports that other endpoints are unavailable", async () => {
  const { problem } = await request(await createFile(), "/api/acl?path=%2Fapp");
  expect(problem.message).toBe("Not available in a recording file.");
});

test("rejects a file that lacks its last line", async () => {
  const lines = await buildLines();
  expect(await RecordingFile.read(lines.slice(0, -1).join("\n"))).toBeNull();
});
