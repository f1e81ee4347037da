import { expect, it } from "vitest";
import type { Frame } from "../../src/api/endpoints";
import { Segment } from "../../src/playback/recording";

const patches = Array.from({ length: 300 }, (_, i): Frame => ({
  at: 1_000 + i * 10,
  topic: "diagram",
  patch: { n: i, [`at${i}`]: true, ...(i ? { [`at${i - 1}`]: null } : {}) },
}));
const frames: Frame[] = [
  { at: 990, topic: "diagram", data: { n: -1, name: "x" } },
  { at: 990, topic: "timeline", data: {} },
  ...patches,
  { at: 4_000, topic: "diagram", data: { n: 1_000 } },
  { at: 4_050, topic: "timeline", patch: { a: 1 } },
];
const segment = new Segment({ begin: 990, end: 5_000, complete: true, frames });

it("returns the value at any time, in any order", () => {
  const value = (i: number) => ({ n: i, name: "x", [`at${i}`]: true });
  for (const i of [299, 0, 120, 119, 121, 7, 299])
    expect(segment.value("diagram", 1_000 + i * 10 + 5)).toEqual(value(i));
  expect(segment.value("diagram", 995)).toEqual({ n: -1, name: "x" });
  expect(segment.value("diagram", 4_500)).toEqual({ n: 1_000 });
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
  const countedSegment = new Segment({ ...segment.data, frames: [frames[0]!, ...countedFrames] });
  countedSegment.value("diagram", patches[290]!.at);
  patchCount = 0;
  expect(countedSegment.value("diagram", patches[280]!.at)).toMatchObject({ n: 280 });
  expect(patchCount).toBeLessThan(50);
});

it("returns the same object while the value is unchanged", () => {
  expect(segment.value("diagram", 1_005)).toBe(segment.value("diagram", 1_009));
});

it("returns the time of the first frame after an event", () => {
  expect(segment.getEventDisplayTime(4_000)).toBe(4_050);
  expect(segment.getEventDisplayTime(1_500)).toBe(1_500);
});

it("waits for a class's new leader, not just the watch notification", () => {
  const classroomFrames: Frame[] = [
    { at: 990, topic: "classroom", data: { leader: "fern" } },
    { at: 2_003, topic: "classroom", patch: { leader: null } },
    { at: 2_040, topic: "classroom", patch: { leader: "otter" } },
  ];
  const lesson = new Segment({
    begin: 990,
    end: 5_000,
    complete: true,
    frames: [...classroomFrames, { at: 2_010, topic: "timeline", data: {} }],
  });
  expect(lesson.value("classroom", lesson.getEventDisplayTime(2_001.5))).toEqual({ leader: "otter" });
});
