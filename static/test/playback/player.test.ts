// Tests the player, which shows the dashboard at a past time ("time travel").
//
// A topic is a value to which the page subscribes. The "diagram" and "status" topics are recorded, and the player
// downloads them in segments. The topics of the znode tree are not recorded, so it requests them from the history.
//
// The recording starts at `START_MS`, and the present is 80 s later. The fake values have an `at` field with their
// offset from `START_MS`, so `{ at: 80_000 }` is the live value. `player.at` is an absolute time, or null when live.
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import type { Frame } from "../../src/api/endpoints";
import { Player } from "../../src/playback/player";
import { ApiClient } from "../../src/api/client";
import { Recording } from "../../src/playback/recording";
import { TopicStore } from "../../src/live/store";
import type { TopicKey } from "../../src/live/topics";

const START_MS = 1_800_000_000_000;
/** Segments last ten seconds. Nothing was recorded between 20 and 60 s. */
const SEGMENT_OFFSETS_MS = [0, 10_000, 60_000, 70_000];
const SEGMENT_DURATION_MS = 10_000;
const LAST_SEGMENT_OFFSET_MS = 70_000;
/** The children of the root znode, which is one of the topics that are not recorded. */
const TREE_TOPIC = "children?path=%2F";

/** The offset of each time for which a segment was requested. */
let segmentRequests: number[];
let historyRequestCount: number;
let store: TopicStore;
let player: Player;
/** The `at` field of each diagram that was displayed. */
let displayedTimes: unknown[];
let historyLatencyMs: number;
/** The offset at which the recorded data ends. */
let recordedUntil: number;

/** Returns the first segment that ends after a time. It has a diagram frame every 100 ms, with the frame's offset. */
function segmentAt(offsetMs: number): object {
  const begin = SEGMENT_OFFSETS_MS.find((start) => offsetMs < start + SEGMENT_DURATION_MS) ?? LAST_SEGMENT_OFFSET_MS;
  const end = begin + SEGMENT_DURATION_MS;
  const frames: Frame[] = [
    { at: START_MS + begin, topic: "diagram", data: { at: begin } },
    { at: START_MS + begin, topic: "status", data: { zxid: "0x1" } },
  ];
  for (let frameOffset = begin + 100; frameOffset < end; frameOffset += 100)
    frames.push({ at: START_MS + frameOffset, topic: "diagram", patch: { at: frameOffset } });
  return {
    begin: START_MS + begin,
    end: START_MS + Math.min(recordedUntil, end),
    complete: begin < LAST_SEGMENT_OFFSET_MS,
    frames,
  };
}

const jsonResponse = (body: object) => Object.assign(new Response(), { json: async () => body });

/** Serves a topic from the history at /api/recording/topic, and a segment at /api/recording. */
async function fakeFetch(url: RequestInfo | URL) {
  const { pathname, searchParams } = new URL(url instanceof Request ? url.url : url, "http://zoo.test");
  const offsetMs = Number(searchParams.get("at")) - START_MS;
  if (pathname.endsWith("topic")) {
    historyRequestCount += 1;
    if (historyLatencyMs) await new Promise((resolve) => setTimeout(resolve, historyLatencyMs));
    return jsonResponse({ value: { topic: searchParams.get("topic"), at: offsetMs } });
  }
  segmentRequests.push(offsetMs);
  return jsonResponse(segmentAt(offsetMs));
}

beforeEach(() => {
  vi.setSystemTime(START_MS + 80_000);
  segmentRequests = [];
  historyRequestCount = 0;
  displayedTimes = [];
  historyLatencyMs = 0;
  recordedUntil = 80_000;
  store = new TopicStore(() => {});
  store.opened();
  store.subscribe("diagram", (value) => displayedTimes.push((value as { at: number } | null)?.at));
  store.subscribe(TREE_TOPIC, () => {});
  store.handleFrame({ type: "snapshot", topic: "diagram", epoch: 1, seq: 1, data: { at: 80_000 } });
  displayedTimes.length = 0;
  player = new Player({
    store,
    recording: new Recording(new ApiClient(() => {}, fakeFetch)),
    getServerNow: Date.now,
    onChange: () => {},
    onReachedLive: () => {},
    onError: () => {},
  });
});
afterEach(() => {
  player.goLive();
});

it("waits for a time that has not been recorded yet", async () => {
  recordedUntil = 72_000;
  const seeking = player.seekTo(START_MS + 75_000);
  await vi.advanceTimersByTimeAsync(3_000);
  expect(store.value("diagram")).toEqual({ at: 80_000 });
  recordedUntil = 80_000;
  await vi.advanceTimersByTimeAsync(500);
  await seeking;
  expect([player.at, store.value("diagram")]).toEqual([START_MS + 75_000, { at: 75_000 }]);
});

it("shows recorded topics and loads the others from the history", async () => {
  await player.seekTo(START_MS + 5_050);
  // The last diagram frame before 5,050 is at 5,000.
  expect([player.at, store.value("diagram")]).toEqual([START_MS + 5_050, { at: 5_000 }]);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(store.value(TREE_TOPIC)).toEqual({ topic: TREE_TOPIC, at: 5_050 });
  // This time is in the segment that is already loaded, so it needs no new segment request.
  await player.seekTo(START_MS + 2_000);
  expect(store.value("diagram")).toEqual({ at: 2_000 });
  expect(segmentRequests).toEqual([5_050]);
  player.goLive();
  expect(store.value("diagram")).toEqual({ at: 80_000 });
});

it("seeks to the end of a gap if the requested time is inside it", async () => {
  await player.seekTo(START_MS + 30_000);
  expect(player.at).toBe(START_MS + 60_000);
});

it("plays in real time with one request per segment, across a gap and back to live", async () => {
  await player.seekTo(START_MS + 9_000);
  player.play();
  await vi.advanceTimersByTimeAsync(500);
  expect(displayedTimes.slice(-3)).toEqual([9_300, 9_400, 9_500]);
  // 1.5 s at this speed covers 15 s, which reaches the gap at 20 s. Playback skips to the end of the gap.
  player.speed = 10;
  await vi.advanceTimersByTimeAsync(1_500);
  expect(player.at! - START_MS).toBeGreaterThan(60_000);
  // 2 s at this speed is more than the rest of the recording, so the player returns to the live view.
  player.speed = 60;
  await vi.advanceTimersByTimeAsync(2_000);
  expect(player.at).toBeNull();
  expect(store.value("diagram")).toEqual({ at: 80_000 });
  // Each segment is requested once, and the gap may need one more request.
  expect(segmentRequests.length).toBeLessThanOrEqual(SEGMENT_OFFSETS_MS.length + 1);
  // The zxid never changes, so the tree is reloaded only a few times, and not for every frame.
  expect(historyRequestCount).toBeLessThanOrEqual(3);
});

it("loads only the last time when many seeks follow each other, as in a drag", async () => {
  void player.seekTo(START_MS + 1_000);
  for (let at = 12_000; at < 18_000; at += 100) void player.seekTo(START_MS + at);
  await vi.advanceTimersByTimeAsync(100);
  expect(player.at).toBe(START_MS + 17_900);
  expect(segmentRequests).toEqual([17_900]);
});

it("loads a topic that is subscribed to during time travel", async () => {
  await player.seekTo(START_MS + 5_000);
  store.subscribe("status", () => {});
  store.subscribe("znode?path=%2Fa", () => {});
  // "status" is in the loaded segment, so it is available at once. The znode has to come from the history.
  expect([store.value("status"), store.value("znode?path=%2Fa")]).toEqual([{ zxid: "0x1" }, null]);
  await vi.advanceTimersByTimeAsync(10);
  expect(store.value("znode?path=%2Fa")).toMatchObject({ at: 5_000 });
});

/**
 * Starts loading the segment at an offset, without waiting for it. Unlike `seekTo`, `pause` loads nothing itself. The
 * first new subscription after it does.
 */
function startLoadingSegment(offsetMs: number, newTopic: TopicKey): void {
  player.pause(START_MS + offsetMs, { hasRecording: true });
  store.subscribe(newTopic, () => {});
}

async function finishLoading(): Promise<void> {
  await vi.advanceTimersByTimeAsync(10);
}

it("discards a segment that arrives after the user has gone live", async () => {
  startLoadingSegment(5_000, "status");
  player.goLive();
  await finishLoading();
  // If the player had kept that segment, it would use it here instead of loading the one for 75 s.
  startLoadingSegment(75_000, "znode?path=%2Fa");
  await finishLoading();
  // `recordedValue` reads from the loaded segment, so it shows which segment the player uses.
  expect(player.recordedValue("diagram")).toEqual({ at: 75_000 });
});

it("discards a segment that arrives after a later seek", async () => {
  // Cache the segment for 15 s, so that the seek below finishes before the segment for 5 s arrives.
  await player.seekTo(START_MS + 15_000);
  player.goLive();
  startLoadingSegment(5_000, "status");
  await player.seekTo(START_MS + 15_000);
  await finishLoading();
  expect(player.recordedValue("diagram")).toEqual({ at: 15_000 });
});

it("clears the previous tree if the history is slow", async () => {
  const getTreeTime = () => (store.value(TREE_TOPIC) as { at?: number } | null)?.at ?? null;
  await player.seekTo(START_MS + 5_000);
  await vi.advanceTimersByTimeAsync(1_000);
  historyLatencyMs = 2_000;
  // After a seek, the previous tree stays on screen for 300 ms.
  await player.seekTo(START_MS + 6_000);
  expect(getTreeTime()).toBe(5_000);
  await vi.advanceTimersByTimeAsync(500);
  expect(getTreeTime()).toBeNull();
  // History requests run one at a time. The response for 6,000 arrives first and is discarded.
  await player.seekTo(START_MS + 7_000);
  await vi.advanceTimersByTimeAsync(2_000);
  expect(getTreeTime()).toBeNull();
  await vi.advanceTimersByTimeAsync(2_000);
  expect(getTreeTime()).toBe(7_000);
});
