// A recording file is a standalone page with embedded data. It answers the page's API requests without a server.
import { expect, test } from "vitest";
import { RecordingFile } from "../../src/playback/recording_file";
import childrenFixture from "./windows.json";

// All children of /app, and the page of them that the server returns for each of several topics (subscription keys).
const { whole: allChildren, windows: serverPages } = childrenFixture;

async function gzipToBase64(value: unknown): Promise<string> {
  const body = new Response(JSON.stringify(value)).body!.pipeThrough(new CompressionStream("gzip"));
  const bytes = new Uint8Array(await new Response(body).arrayBuffer());
  return btoa(String.fromCharCode(...bytes));
}

/** Returns a change that stands for two writes. A "gap" is not a change, but a period without observations. */
const change = (at: number, path: string, kind = "data") => ({ at, path, kind, writes: 2 });
/** The recording covers the times from 10 to 30. */
const HEADER = {
  version: "1",
  cluster: "demo",
  label: "",
  from: 10,
  to: 30,
  // The data for the time slider. `first`, `last` and `parts` are dummies, which `RecordingFile` recalculates.
  overview: {
    first: 0,
    last: 99,
    parts: [9],
    gaps: [],
    marks: [{ at: 12, kind: "leader", message: "a leads", group: "" }],
  },
  changes: [
    // A file also includes each znode's last change before the recording.
    change(5, "/app"),
    change(12, "/app"),
    change(13, "/app/b", "created"),
    change(14, "", "gap"),
    change(29, "/app"),
  ],
};

/**
 * Builds and reads a recording file. Its lines are the header, the tree, one line for each recorded time range
 * (segment), and "end". A truncated file lacks the last line.
 */
async function readFile({ isTruncated = false } = {}): Promise<RecordingFile | null> {
  const tree = [
    { at: 10, topic: "children?path=%2Fapp", data: allChildren },
    // At time 20, the child "a" is deleted.
    { at: 20, topic: "children?path=%2Fapp", patch: { rows: { a: null } } },
  ];
  const segment = async (begin: number, to: number) =>
    `${begin},${to},${await gzipToBase64({ begin, end: to, complete: true, frames: [] })}`;
  return RecordingFile.read(
    [
      await gzipToBase64(HEADER),
      await gzipToBase64({ frames: tree }),
      await segment(10, 20),
      await segment(25, 30),
      ...(isTruncated ? [] : ["end"]),
    ].join("\n"),
  );
}

async function request(url: string): Promise<any> {
  // In a recording file, the page puts API paths into the URL's fragment.
  return (await (await readFile())!.fetch(`#${url}`)).json();
}

async function getTopicAt(at: number, topic: string) {
  return (await request(`/api/recording/topic?at=${at}&topic=${encodeURIComponent(topic)}`)).value;
}

test("paginates children in the same way as the server", async () => {
  const beforeDeletion = 15;
  // A recording file always includes the field that lists deleted children, even if it is empty.
  for (const [topic, serverPage] of Object.entries(serverPages))
    expect(await getTopicAt(beforeDeletion, topic), topic).toEqual({ deleted: {}, ...serverPage });
});

test("omits a child after its deletion", async () => {
  const { order: names, total } = await getTopicAt(20, "children?path=%2Fapp&order=name");
  expect(names).not.toContain("a");
  expect(total).toBe(allChildren.total - 1);
});

test("serves the next segment for a time between segments, and the last one for a time after the end", async () => {
  // The segments cover 10 to 20 and 25 to 30.
  expect((await request("/api/recording?at=22")).begin).toBe(25);
  expect((await request("/api/recording?at=99")).begin).toBe(25);
});

test("counts the writes in each part of a time range", async () => {
  // The first half has the changes at 12 and 13, and the second half has the change at 29. Each is two writes.
  expect((await request("/api/recording/overview?from=10&to=30&parts=2")).parts).toEqual([4, 2]);
});

test("serves the latest changes of a znode, including gaps", async () => {
  // /app changed at 5, 12 and 29, and the gap is at 14. The limit drops the oldest of these.
  const history = await request("/api/history?path=%2Fapp&latest=true&limit=3&gaps=true");
  expect(history.map(({ at }: { at: number }) => at)).toEqual([12, 14, 29]);
});

test("reports that other endpoints are unavailable", async () => {
  expect((await request("/api/acl?path=%2Fapp")).problem.message).toBe("Not available in a recording file.");
});

test("rejects a truncated file", async () => {
  expect(await readFile({ isTruncated: true })).toBeNull();
});
