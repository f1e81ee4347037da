// The buffer joins recent changes, which arrive on a live subscription (the topic), with older recorded ones.
import { expect, it } from "vitest";
import { NOW } from "../../../gallery/samples";
import { ChangeBuffer } from "../../../src/features/overview/change_buffer";
import type { Changes } from "../../../src/live/protocol";
import type { PastChange } from "../../../src/playback/recording";

/** The cursor that requests the newest recorded changes. */
const NEWEST = "";

const pastChange = (zxid: string): PastChange => ({
  id: `${zxid}-0`,
  zxid,
  at: NOW - 9_000,
  kind: "created",
  path: `/${zxid}`,
  session: "",
  author: "",
  version: 0,
  writes: 1,
  certain: true,
  from: null,
});
/** Returns the topic's value with these changes. The change with the ID 3 has the zxid 0x3, and so on. */
const topicValue = (ids: number[]): Changes => ({
  changes: Object.fromEntries(ids.map((id) => [id, { id, at: NOW, kind: "created", path: "/a", zxid: `0x${id}` }])),
  last: ids.at(-1) ?? 0,
});

/** Returns an empty buffer, and a recording whose whole history is the changes 0x1 and 0x2. */
function createBuffer() {
  const buffer = new ChangeBuffer();
  /** For each request, the zxid before which changes were requested. */
  const cursors: string[] = [];
  const recording = {
    changes(before: string) {
      cursors.push(before);
      return Promise.resolve({ value: [pastChange("0x1"), pastChange("0x2")], problem: null });
    },
  };
  return { buffer, recording, cursors };
}
const getZxids = (buffer: ChangeBuffer) => buffer.changes.map(({ zxid }) => zxid);

it("lists recent changes and then older ones from the history, newest first", async () => {
  const { buffer, recording } = createBuffer();
  // The topic is empty after a restart of the backend.
  buffer.setRecent(topicValue([]));
  expect(getZxids(buffer)).toEqual([]);
  await buffer.loadOlder(recording);
  // Another empty value must not discard the changes that were loaded from the history.
  buffer.setRecent(topicValue([]));
  expect(getZxids(buffer)).toEqual(["0x2", "0x1"]);
  buffer.setRecent(topicValue([3, 4]));
  expect(getZxids(buffer)).toEqual(["0x4", "0x3", "0x2", "0x1"]);
  // The topic drops change 3, but the buffer keeps it.
  buffer.setRecent(topicValue([4, 5]));
  expect(getZxids(buffer)).toEqual(["0x5", "0x4", "0x3", "0x2", "0x1"]);
});

it("stops loading at the end of the history", async () => {
  const { buffer, recording, cursors } = createBuffer();
  buffer.setRecent(topicValue([]));
  // Two changes do not fill a page, so the buffer knows that there are no more.
  await buffer.loadOlder(recording);
  buffer.setRecent(topicValue([3, 4]));
  buffer.setRecent(topicValue([4, 5]));
  await buffer.loadOlder(recording);
  expect(cursors).toEqual([NEWEST]);
});

it("starts over if the topic's new value does not overlap the old one, as after time travel", async () => {
  const { buffer, recording, cursors } = createBuffer();
  buffer.setRecent(topicValue([3, 4]));
  await buffer.loadOlder(recording);
  buffer.setRecent(topicValue([9]));
  expect(getZxids(buffer)).toEqual(["0x9"]);
  await buffer.loadOlder(recording);
  expect(cursors).toEqual(["0x3", "0x9"]);
});

it("keeps the duration of a recorded gap, in which changes were not observed", async () => {
  const gap: PastChange = { ...pastChange("0x1"), kind: "gap", at: NOW, from: NOW - 3_200 };
  const buffer = new ChangeBuffer();
  await buffer.loadOlder({ changes: () => Promise.resolve({ value: [gap], problem: null }) });
  expect(buffer.changes[0]?.gap_ms).toBe(3_200);
});
