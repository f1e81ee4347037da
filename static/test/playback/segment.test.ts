// Each frame has either the full value (`data`) of a topic, or a JSON merge patch for that value.
import { expect, it } from "vitest";
import type { Frame } from "../../src/api/endpoints";
import { Segment } from "../../src/playback/segment";

/** A segment caches the value at every 50th frame. Such a frame is called a keyframe. */
const KEYFRAME_INTERVAL = 50;

const patchTime = (index: number): number => 1_000 + index * 10;

// Patch i sets `n` to i, adds its own key and deletes the previous patch's key (null deletes). A skipped patch would
// therefore leave a stale key behind.
const patches = Array.from({ length: 300 }, (_, i): Frame => ({
  at: patchTime(i),
  topic: "diagram",
  patch: { n: i, [`at${i}`]: true, ...(i ? { [`at${i - 1}`]: null } : {}) },
}));
const initialDiagram: Frame = { at: 990, topic: "diagram", data: { n: -1, name: "x" } };
const frames: Frame[] = [
  initialDiagram,
  { at: 990, topic: "timeline", data: {} },
  ...patches,
  { at: 4_000, topic: "diagram", data: { n: 1_000 } },
  { at: 4_050, topic: "timeline", patch: { a: 1 } },
];
const segment = new Segment({ begin: 990, end: 5_000, complete: true, frames });

it("returns the value at any time, in any order", () => {
  const valueAfterPatch = (i: number) => ({ n: i, name: "x", [`at${i}`]: true });
  // Seek forward and backward, to 5 ms after patch i.
  for (const i of [299, 0, 120, 119, 121, 7, 299])
    expect(segment.value("diagram", patchTime(i) + 5)).toEqual(valueAfterPatch(i));
});

it("returns a full value unchanged until the next patch", () => {
  expect(segment.value("diagram", 995)).toEqual({ n: -1, name: "x" });
  expect(segment.value("diagram", 4_500)).toEqual({ n: 1_000 });
});

it("returns null before the first frame, and for a topic that was not recorded", () => {
  expect(segment.value("diagram", 900)).toBeNull();
  expect(segment.value("groups", 1_500)).toBeNull();
});

it("applies only the patches since the last keyframe when seeking backward", () => {
  let patchCount = 0;
  const countedFrames = patches.map(({ at, topic, patch }) => ({
    at,
    topic,
    get patch() {
      patchCount += 1;
      return patch!;
    },
  }));
  const countedSegment = new Segment({ ...segment.data, frames: [initialDiagram, ...countedFrames] });
  // This first read replays the patches from the start, and caches the keyframes.
  countedSegment.value("diagram", patchTime(290));
  patchCount = 0;
  expect(countedSegment.value("diagram", patchTime(280))).toMatchObject({ n: 280 });
  expect(patchCount).toBeLessThan(KEYFRAME_INTERVAL);
});

it("returns the same object while the value is unchanged", () => {
  expect(segment.value("diagram", patchTime(0) + 5)).toBe(segment.value("diagram", patchTime(1) - 1));
});

it("displays an event at the next timeline frame if that follows within 2 s", () => {
  expect(segment.getEventDisplayTime(4_000)).toBe(4_050);
});

it("displays an event at its own time if no timeline frame follows within 2 s", () => {
  // The next timeline frame is at 4,050. Diagram frames do not count.
  expect(segment.getEventDisplayTime(1_500)).toBe(1_500);
});

it("displays a failover in the classroom's election only once there is a new leader", () => {
  const eventAt = 2_001.5;
  const leaderLeftAt = 2_003;
  const timelineUpdatedAt = 2_010;
  const newLeaderAt = 2_040;
  const classroomFrames: Frame[] = [
    { at: 990, topic: "classroom", data: { leader: "fern" } },
    { at: leaderLeftAt, topic: "classroom", patch: { leader: null } },
    { at: newLeaderAt, topic: "classroom", patch: { leader: "otter" } },
  ];
  const lesson = new Segment({
    begin: 990,
    end: 5_000,
    complete: true,
    frames: [...classroomFrames, { at: timelineUpdatedAt, topic: "timeline", data: {} }],
  });
  expect(lesson.value("classroom", lesson.getEventDisplayTime(eventAt))).toEqual({ leader: "otter" });
});
