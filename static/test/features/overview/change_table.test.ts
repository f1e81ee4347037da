import { describe, expect, it } from "vitest";
import { NOW } from "../../../gallery/samples";
import { ChangeBuffer } from "../../../src/features/overview/change_buffer";
import { getRenderedRange } from "../../../src/features/overview/change_table";
import { describeChange } from "../../../src/features/overview/describe_change";
import type { Change, Changes } from "../../../src/live/protocol";
import type { PastChange } from "../../../src/playback/recording";

it("renders only the rows near the viewport", () => {
  // The arguments are the row count, the scroll position and the viewport's height. A row is 24 px high, so 10 rows
  // are visible, and 12,000 px is row 500. Six extra rows are rendered on each side.
  expect(getRenderedRange(1_000, 0, 240)).toEqual({ start: 0, end: 16 });
  expect(getRenderedRange(1_000, 12_000, 240)).toEqual({ start: 494, end: 516 });
  // The range starts at an existing row even if the scroll position is beyond the end.
  expect(getRenderedRange(3, 9_999, 240).start).toBeLessThan(3);
});

describe("describeChange", () => {
  const describeWith = (fields: Partial<Change>) =>
    describeChange({ id: 1, at: NOW, kind: "data", path: "/config", ...fields });

  it("includes the version and the number of coalesced writes", () => {
    // An `inferred` change was not observed directly, but found by comparing the tree before and after a reload.
    expect(describeWith({ version: 8, writes: 3, inferred: true })).toEqual({
      symbol: "~",
      action: "data set, version 8",
      details: "detected when the tree was reloaded; 3 writes, the last shown",
    });
  });

  const session = "0x200000abcde0007";

  it.each<[Partial<Change>, string]>([
    [{ kind: "deleted", owner_name: "pg1" }, "was owned by pg1"],
    [{ session }, `by session ${session}`],
    [{ session, session_name: "node-3" }, "by node-3"],
    [{ kind: "created", session, session_name: "node-3", owner: session, owner_name: "node-3" }, "owned by node-3"],
  ])("names the owner or the author of %j", (fields, details) => {
    expect(describeWith(fields).details).toBe(details);
  });

  it("distinguishes a disconnection from an overload", () => {
    // A gap is a period in which Zooscope did not observe changes.
    expect(describeWith({ kind: "gap", gap_ms: 3_200 }).action).toBe("Zooscope was disconnected 3.2 s");
    expect(describeWith({ kind: "gap", gap_ms: 3_200, overloaded: true }).action).toBe("The tree was reloaded");
  });

  it("gives a time range for a change during a gap", () => {
    expect(describeWith({ kind: "deleted", gap_ms: 60_000 }).details).toMatch(/^between [\d:]{8} and [\d:]{8}$/);
  });
});

// The buffer joins recent changes, which arrive on a live subscription (the topic), with older recorded ones.
describe("ChangeBuffer", () => {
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
  const topicValue = (ids: number[]): Changes => ({
    changes: Object.fromEntries(ids.map((id) => [id, { id, at: NOW, kind: "created", path: "/a", zxid: `0x${id}` }])),
    last: ids.at(-1) ?? 0,
  });

  it("lists recent changes and then older ones from the history, newest first", async () => {
    const cursors: string[] = [];
    const recording = {
      changes(before: string) {
        cursors.push(before);
        return Promise.resolve({ value: [pastChange("0x1"), pastChange("0x2")], problem: null });
      },
    };
    const buffer = new ChangeBuffer();
    const zxidsAfterUpdate = (...ids: number[]) => {
      buffer.setRecent(topicValue(ids));
      return buffer.changes.map(({ zxid }) => zxid);
    };
    // The topic is empty after a restart of the backend.
    expect(zxidsAfterUpdate()).toEqual([]);
    await buffer.loadOlder(recording);
    expect(zxidsAfterUpdate()).toEqual(["0x2", "0x1"]);
    expect(zxidsAfterUpdate(3, 4)).toEqual(["0x4", "0x3", "0x2", "0x1"]);
    // The topic drops change 3, but the buffer keeps it.
    expect(zxidsAfterUpdate(4, 5)).toEqual(["0x5", "0x4", "0x3", "0x2", "0x1"]);
    // This sends no request, because the first page was not full and the history is therefore exhausted.
    await buffer.loadOlder(recording);
    // The user jumps to another point in time. The new value does not overlap the old one, so the buffer starts over.
    expect(zxidsAfterUpdate(9)).toEqual(["0x9"]);
    await buffer.loadOlder(recording);
    // Each request asks for the changes before the oldest known zxid, or before "" if none is known.
    expect(cursors).toEqual(["", "0x9"]);
  });

  it("keeps the duration of a recorded gap", async () => {
    const gap: PastChange = { ...pastChange("0x1"), kind: "gap", at: NOW, from: NOW - 3_200 };
    const buffer = new ChangeBuffer();
    await buffer.loadOlder({ changes: () => Promise.resolve({ value: [gap], problem: null }) });
    expect(buffer.changes[0]?.gap_ms).toBe(3_200);
  });
});
