// Tests the player, which shows the dashboard at a past time ("time travel") by replacing the store's topics (named
// values). The topics "diagram" and "status" come from a recording, which it downloads in segments. It requests the
// topics of the znode tree one by one from the history.
//
// The fake recording has 10-second segments for 0 to 20 s and 60 to 80 s after `START_MS`, with a diagram every 100 ms.
// The `at` field of a fake value is its offset from `START_MS`. `player.at` is an absolute time, or null when live.
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { Player } from "../../src/playback/player";
import { ApiClient } from "../../src/api/client";
import { Recording } from "../../src/playback/recording";
import { TopicStore } from "../../src/live/store";
import type { TopicKey } from "../../src/live/topics";
import { FakeRecordingServer, SEGMENT_OFFSETS_MS, START_MS } from "./fake_recording_server";

/** The children of the root znode, which is one of the topics that are not recorded. */
const TREE_TOPIC = "children?path=%2F";

const LIVE_DIAGRAM = { at: 80_000 };

let server: FakeRecordingServer;
let store: TopicStore;
let player: Player;
/** The `at` field of each diagram that was displayed. */
let displayedTimes: unknown[];

beforeEach(() => {
  vi.setSystemTime(START_MS + 80_000);
  server = new FakeRecordingServer();
  displayedTimes = [];
  store = new TopicStore(() => {});
  store.opened();
  store.subscribe("diagram", (value) => displayedTimes.push((value as { at: number } | null)?.at));
  store.subscribe(TREE_TOPIC, () => {});
  store.handleFrame({ type: "snapshot", topic: "diagram", epoch: 1, seq: 1, data: { ...LIVE_DIAGRAM } });
  displayedTimes.length = 0;
  player = new Player({
    store,
    recording: new Recording(new ApiClient(() => {}, server.fetch)),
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
  server.recordedUntil = 72_000;
  const seeking = player.seekTo(START_MS + 75_000);
  await vi.advanceTimersByTimeAsync(3_000);
  expect(store.value("diagram")).toEqual(LIVE_DIAGRAM);
  // The player polls every 400 ms, so it notices within 500 ms that the recording has caught up.
  server.recordedUntil = 80_000;
  await vi.advanceTimersByTimeAsync(500);
  await seeking;
  expect([player.at, store.value("diagram")]).toEqual([START_MS + 75_000, { at: 75_000 }]);
});

it("plays from the requested time if Space is pressed while that time is loading", async () => {
  server.recordedUntil = 72_000;
  void player.seekTo(START_MS + 75_000);
  player.toggle(Date.now(), { hasRecording: true });
  await vi.advanceTimersByTimeAsync(1_000);
  server.recordedUntil = 80_000;
  await vi.advanceTimersByTimeAsync(1_000);
  expect(player.playing).toBe(true);
  expect(displayedTimes).toEqual(expect.arrayContaining([75_000, 75_100]));
});

it("shows recorded topics and loads the others from the history", async () => {
  await player.seekTo(START_MS + 5_050);
  // The last diagram frame before 5,050 is at 5,000.
  expect([player.at, store.value("diagram")]).toEqual([START_MS + 5_050, { at: 5_000 }]);
  await vi.advanceTimersByTimeAsync(1_000);
  // The fake history responds with the topic and the offset that were requested.
  expect(store.value(TREE_TOPIC)).toEqual({ topic: TREE_TOPIC, at: 5_050 });
});

it("seeks within the loaded segment without another request", async () => {
  await player.seekTo(START_MS + 5_050);
  await player.seekTo(START_MS + 2_000);
  expect(store.value("diagram")).toEqual({ at: 2_000 });
  expect(server.segmentRequests).toEqual([5_050]);
});

it("restores the live values when it goes live", async () => {
  await player.seekTo(START_MS + 2_000);
  player.goLive();
  expect(store.value("diagram")).toEqual(LIVE_DIAGRAM);
});

it("seeks to the end of a gap if the requested time is inside it", async () => {
  // Nothing was recorded from 20 to 60 s.
  await player.seekTo(START_MS + 30_000);
  expect(player.at).toBe(START_MS + 60_000);
});

it("plays in real time with one request per segment, across a gap and back to live", async () => {
  await player.seekTo(START_MS + 9_000);
  player.play();
  await vi.advanceTimersByTimeAsync(500);
  // Playback has advanced from 9,000 to 9,500, and has shown every diagram on the way.
  expect(displayedTimes.slice(-3)).toEqual([9_300, 9_400, 9_500]);
  // 1.5 s at this speed covers 15 s, which reaches the gap at 20 s. Playback skips to the end of the gap.
  player.speed = 10;
  await vi.advanceTimersByTimeAsync(1_500);
  expect(player.at! - START_MS).toBeGreaterThan(60_000);
  // 2 s at this speed is more than the rest of the recording, so the player returns to the live view.
  player.speed = 60;
  await vi.advanceTimersByTimeAsync(2_000);
  expect(player.at).toBeNull();
  expect(store.value("diagram")).toEqual(LIVE_DIAGRAM);
  // Each segment is requested once, and the gap may need one more request.
  expect(server.segmentRequests.length).toBeLessThanOrEqual(SEGMENT_OFFSETS_MS.length + 1);
  // The tree is loaded after the seek and when playback starts. The recording's zxid is constant, so frames do not
  // reload it. The limit leaves room for one more request.
  expect(server.historyRequestCount).toBeLessThanOrEqual(3);
});

it("loads only the last time when many seeks follow each other, as in a drag", async () => {
  void player.seekTo(START_MS + 1_000);
  for (let at = 12_000; at <= 17_900; at += 100) void player.seekTo(START_MS + at);
  await vi.advanceTimersByTimeAsync(100);
  expect(player.at).toBe(START_MS + 17_900);
  expect(server.segmentRequests).toEqual([17_900]);
});

it("loads a topic that is subscribed to during time travel", async () => {
  await player.seekTo(START_MS + 5_000);
  store.subscribe("status", () => {});
  store.subscribe("znode?path=%2Fa", () => {});
  // Every fake segment contains this status, so it is available at once. The znode has to come from the history.
  expect(store.value("status")).toEqual({ zxid: "0x1" });
  expect(store.value("znode?path=%2Fa")).toBeNull();
  await vi.advanceTimersByTimeAsync(10);
  expect(store.value("znode?path=%2Fa")).toMatchObject({ at: 5_000 });
});

/** Pauses at an offset and starts loading the segment for it, without waiting for the response. */
function startLoadingSegment(offsetMs: number): void {
  // Pausing only freezes the live values. `hasRecording` lets the player load topics that are subscribed to later.
  player.freeze(START_MS + offsetMs, { hasRecording: true });
  // Any new topic makes the player load the segment. It turns to the history only if the segment lacks the topic.
  const newTopic: TopicKey = `znode?path=%2Fnew-${offsetMs}`;
  store.subscribe(newTopic, () => {});
}

async function finishLoading(): Promise<void> {
  await vi.advanceTimersByTimeAsync(10);
}

it("discards a segment that arrives after the user has gone live", async () => {
  startLoadingSegment(5_000);
  player.goLive();
  await finishLoading();
  // If the player had kept that segment, it would use it here instead of loading the one for 75 s.
  startLoadingSegment(75_000);
  await finishLoading();
  // `recordedValue` reads from the loaded segment, so it shows which segment the player uses.
  expect(player.recordedValue("diagram")).toEqual({ at: 75_000 });
});

it("discards a segment that arrives after a later seek", async () => {
  // Cache the segment for 15 s, so that the seek below finishes before the segment for 5 s arrives.
  await player.seekTo(START_MS + 15_000);
  player.goLive();
  startLoadingSegment(5_000);
  await player.seekTo(START_MS + 15_000);
  await finishLoading();
  expect(player.recordedValue("diagram")).toEqual({ at: 15_000 });
});

it("clears the previous tree if the history is slow", async () => {
  const getTreeTime = () => (store.value(TREE_TOPIC) as { at?: number } | null)?.at ?? null;
  await player.seekTo(START_MS + 5_000);
  await vi.advanceTimersByTimeAsync(1_000);
  server.historyLatencyMs = 2_000;

  // After a seek, the previous tree stays on screen for 300 ms.
  await player.seekTo(START_MS + 6_000);
  expect(getTreeTime()).toBe(5_000);
  await vi.advanceTimersByTimeAsync(500);
  expect(getTreeTime()).toBeNull();

  // Seek again while the request for 6,000 is running. Its response arrives first, and is discarded.
  await player.seekTo(START_MS + 7_000);
  await vi.advanceTimersByTimeAsync(server.historyLatencyMs);
  expect(getTreeTime()).toBeNull();

  // History requests run one at a time, so the request for 7,000 started only after that response.
  await vi.advanceTimersByTimeAsync(server.historyLatencyMs);
  expect(getTreeTime()).toBe(7_000);
});
