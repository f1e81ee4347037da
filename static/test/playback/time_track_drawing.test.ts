import { render } from "lit";
import { expect, it } from "vitest";
import { drawHistogram } from "../../src/playback/time_track_drawing";

it("clips histogram buckets that extend beyond the track", () => {
  const root = document.createElementNS("http://www.w3.org/2000/svg", "svg");
  const layout = { height: 44, baseline: 30, maxBarHeight: 20, tickLabelY: 42 };
  const trackWidth = 1_800;
  const handleX = trackWidth;
  // The buckets start at x = -700, 300, 1,300 and 2,300. The second one is empty, and the last one is off the track.
  const getBucketX = (index: number) => index * 1_000 - 700;
  const counts = [3, 0, 5, 9];
  render(drawHistogram(counts, getBucketX, trackWidth, handleX, layout), root);
  const paths = [...root.querySelectorAll("path")].map((path) => path.getAttribute("d"));
  // A bar's height is maxBarHeight × √(count / highest count): 11.5 for 3, and 14.9 for 5.
  // It rises from the baseline, and ends 1 px before the next bucket.
  const barClippedOnTheLeft = "M0 30v-11.5H299V30z";
  const barClippedOnTheRight = "M1300 30v-14.9H1800V30z";
  expect(paths.join("")).toBe(barClippedOnTheLeft + barClippedOnTheRight);
});
