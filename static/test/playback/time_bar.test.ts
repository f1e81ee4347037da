// Tests the time bar, the slider with which the user goes to a past time.
//
// The bar shows an "overview" of the recording: a histogram of changes (`parts`) and notable events (`marks`). By
// default, its window covers up to a day. `NOW` is 10:42 on March 3, 2026. `sampleRecording` has four events:
// "node-3 leads" 19 h ago, "node-5 was killed" 12.5 h ago, "The quorum was lost" 8.1 h ago and "node-2 leads" 2 h ago.
import { html, render } from "lit";
import { expect, it, vi } from "vitest";
import { sampleRecording } from "../../gallery/recording";
import { NOW, sample } from "../../gallery/samples";
import { Player } from "../../src/playback/player";
import "../../src/playback/time_bar";
import { TimeBarModel } from "../../src/playback/time_bar_model";
import { HOUR_MS } from "../../src/playback/time_scale";
import { drawHistogram } from "../../src/playback/time_track_drawing";
import { mount } from "../support/mount";
import { advanceClock, waitFor } from "../support/clock";

const EMPTY_OVERVIEW = { first: NOW - 24 * HOUR_MS, last: NOW, parts: [], gaps: [], marks: [] };

function createModel(recording = sampleRecording(NOW), onChange = () => {}): TimeBarModel {
  const player = new Player({
    store: sample("failover").store,
    recording,
    getServerNow: () => NOW,
    onChange: () => {},
    onReachedLive: () => {},
    onError: () => {},
  });
  return new TimeBarModel(recording, player, onChange);
}

async function mountTimeBar(recording = sampleRecording(NOW)) {
  const page = await mount(null);
  const model = createModel(recording, () => void page.setView({}));
  await page.render(html`<zs-time-bar .model=${model}></zs-time-bar>`);
  await waitFor(() => expect(model.lastRequest).not.toBeNull());
  await page.settle();
  return { page, model };
}

function recordingWithOverview(overview: object) {
  const recording = sampleRecording(NOW);
  vi.spyOn(recording, "overview").mockResolvedValue({ value: { ...EMPTY_OVERVIEW, ...overview }, problem: null });
  return recording;
}

it("clips histogram buckets that extend beyond the track", () => {
  const root = document.createElementNS("http://www.w3.org/2000/svg", "svg");
  const layout = { height: 44, baseline: 30, maxBarHeight: 20, tickLabelY: 42 };
  const trackWidth = 1_800;
  const handleX = trackWidth;
  // The buckets start at x = -700, 300, 1,300 and 2,300. The second one is empty, and the last one is off the track.
  const getBucketX = (index: number) => index * 1_000 - 700;
  render(drawHistogram([3, 0, 5, 9], getBucketX, trackWidth, handleX, layout), root);
  const paths = [...root.querySelectorAll("path")].map((path) => path.getAttribute("d"));
  // A bar's height is 20 × √(count / 9), and the bar ends 1 px before the next bucket.
  const barClippedOnTheLeft = "M0 30v-11.5H299V30z";
  const barClippedOnTheRight = "M1300 30v-14.9H1800V30z";
  expect(paths.join("")).toBe(barClippedOnTheLeft + barClippedOnTheRight);
});

it("finds the previous (-1) and next (1) event, even outside the window", async () => {
  const { page, model } = await mountTimeBar();
  expect(page.root.querySelectorAll(".time-mark")).toHaveLength(4);
  const findMessage = async (direction: -1 | 1, from: number) => {
    model.player.at = from;
    return (await model.findEvent(direction, NOW))?.message ?? null;
  };
  expect(await findMessage(-1, NOW)).toBe("node-2 leads");
  expect(await findMessage(1, NOW)).toBeNull();
  // Zoom in to one minute, so that the window contains no event.
  await page.click("Min");
  await waitFor(() => expect(model.overview!.marks).toHaveLength(0));
  expect(await findMessage(-1, NOW - 3 * HOUR_MS)).toBe("The quorum was lost");
  expect(await findMessage(1, NOW - 13 * HOUR_MS)).toBe("node-5 was killed");
});

it("seeks while dragging, and snaps a click to an event", async () => {
  const marks = [{ at: NOW - 12 * HOUR_MS, message: "", kind: "leader", group: "" }];
  const { page, model } = await mountTimeBar(recordingWithOverview({ marks }));
  const seekTo = vi.spyOn(model.player, "seekTo").mockResolvedValue();
  const track = page.find<SVGElement>(".time-svg");
  const width = Number(track.getAttribute("width"));
  track.setPointerCapture = () => {};
  // The track covers the last 24 hours.
  const fire = (type: string, { hoursAgo }: { hoursAgo: number }) =>
    track.dispatchEvent(new PointerEvent(type, { clientX: (1 - hoursAgo / 24) * width }));
  fire("pointerdown", { hoursAgo: 18 });
  fire("pointermove", { hoursAgo: 6 });
  fire("pointerup", { hoursAgo: 6 });
  fire("pointermove", { hoursAgo: 21 });
  // The press and the first move each seek the player directly. The move after the release does not.
  expect(seekTo).toHaveBeenCalledTimes(2);
  fire("pointerdown", { hoursAgo: 12 });
  fire("pointerup", { hoursAgo: 12 });
  // Only a release dispatches a command: one for the drag, and one for the click.
  expect(page.commands).toEqual([
    { type: "seek", at: NOW - 6 * HOUR_MS },
    // `after` asks for the state just after the event.
    { type: "seek", at: NOW - 12 * HOUR_MS, after: true },
  ]);
});

it("reloads the overview three times after an event, and otherwise once a minute", async () => {
  const recording = sampleRecording(NOW);
  const overview = vi.spyOn(recording, "overview");
  const view = sample("failover");
  const model = createModel(recording);
  const requestSeconds: number[] = [];
  for (let second = 0; second < 130; second += 4) {
    overview.mockClear();
    model.update({ ...view, serverNow: NOW + second * 1_000 }, /* isVisible */ true);
    if (overview.mock.calls.length) requestSeconds.push(second);
    await advanceClock(0);
  }
  // The first update sees the sample's events as new. Recording them can take 8 s, so the model polls every 4 s.
  const secondsAfterEvent = [0, 4, 8];
  const secondsWhileIdle = [8 + 60, 8 + 2 * 60];
  expect(requestSeconds).toEqual([...secondsAfterEvent, ...secondsWhileIdle]);
});

it("renders nothing and stops polling if recording is disabled", async () => {
  const recording = recordingWithOverview({ enabled: false });
  const { page } = await mountTimeBar(recording);
  await page.setView({ serverNow: NOW + HOUR_MS });
  expect(page.root.querySelector(".time-bar")).toBeNull();
  expect(recording.overview).toHaveBeenCalledTimes(1);
});

it("seeks to a typed time, and explains the format after invalid input", async () => {
  const { page } = await mountTimeBar();
  const input = page.find<HTMLInputElement>("input");
  const submit = (text: string) => {
    input.value = text;
    input.dispatchEvent(new Event("input"));
    page.find("form").dispatchEvent(new Event("submit", { cancelable: true }));
  };
  submit("when it fell");
  expect(page.commands).toEqual([]);
  expect(input.validationMessage).toContain("yesterday 03:12");
  submit("10:12");
  expect(page.commands).toEqual([{ type: "seek", at: new Date(2026, 2, 3, 10, 12).getTime() }]);
});
