// Tests the overview's timeline, which has a lane of events for each client process, the ensemble and the znodes.
//
// Unless a test passes another view, it gets the "failover" sample. In that sample, the last three events are:
// "session created" at 10:42:15.400, the creation of /election/c_0000000009 9 ms later (labeled "znode", with the zxid
// 0x500001a2c), and a pause.
import { html } from "lit";
import { describe, expect, it } from "vitest";
import { sample, SAMPLES } from "../../../gallery/samples";
import "../../../src/features/overview/timeline_panel";
import type { Recording } from "../../../src/playback/recording";
import { mount, type MountOptions } from "../../support/mount";

const mountTimeline = (options?: MountOptions) => mount(html`<zs-timeline></zs-timeline>`, options);

describe.each(Object.keys(SAMPLES))("sample %s", (name) => {
  it.each([358, 950, 1270])("renders at %i px without invalid numbers, injected markup or styles", async (width) => {
    const { root } = await mountTimeline({ view: sample(name, { width, height: 900 }) });
    expect(root.innerHTML).not.toMatch(/NaN|undefined|Infinity|\[object/);
    // One sample has HTML in its names. These elements would appear only if that HTML were not escaped.
    expect(root.querySelector("img, script, b b, iframe, [style]")).toBeNull();
  });
});

it("offers to go back to the oldest listed event if earlier events were omitted", async () => {
  const timeline = { ...sample("failover").timeline!, omitted_count: 63 };
  const page = await mountTimeline({ view: { timeline, recording: {} as Recording } });
  await page.click("Time travel to them");
  const oldestEventMs = Math.min(...Object.values(timeline.events).map(({ at }) => at));
  // The link goes to the event's own time, rounded up to a whole ms, and not to the next recorded state (`after`).
  expect(page.commands).toEqual([{ type: "seek", at: Math.ceil(oldestEventMs), after: false }]);
});

it("steps through the events with the arrow keys and shows their time and zxid", async () => {
  const page = await mountTimeline();
  const press = (key: string) => page.find(".lanes svg").dispatchEvent(new KeyboardEvent("keydown", { key }));
  // The first press selects the last event, and the second press selects the one before it.
  press("ArrowLeft");
  press("ArrowLeft");
  await page.settle();
  expect(page.text(".event-tooltip text")).toMatch(
    /:15\.409 · znode · \+9 ms after “session created” · zxid 0x500001a2c/,
  );

  press("Escape");
  await page.settle();
  expect(page.texts(".event-tooltip")).toEqual([]);
});

it("switches to the log of changes and stores the choice in the URL", async () => {
  const page = await mountTimeline({ store: sample("failover").store });
  await page.click("Log");
  expect(location.search).toBe("?events=log");
  // The newest change comes first, and its time includes milliseconds.
  expect(page.text(".log tbody tr")).toContain("/election/c_0000000009");
  expect(page.text(".log-time")).toMatch(/\.\d{3}$/);
  expect(page.text(".log-source")).toMatch(/^Watch mode\. /);
});

it("draws the ensemble's line only after a server has responded", async () => {
  const page = await mountTimeline();
  expect(page.texts(".lane-baseline.ensemble")).toHaveLength(1);
  // A span is a period in one state. The ensemble gets its first span when a server responds.
  await page.setView({ timeline: { ...page.view.timeline!, spans: {} } });
  expect(page.texts(".lane-baseline.ensemble")).toHaveLength(0);
});

it("enlarges the tick labels to at least 16 px in presentation mode", async () => {
  const page = await mountTimeline({ view: { presentationMode: true, width: 1600, height: 900 } });
  // The axis is an SVG that is scaled as a whole, so its labels grow by the same factor as its height.
  const unscaledAxisHeight = 30; // AXIS_HEIGHT_PX in timeline_panel.ts
  const unscaledFontSize = 13; // .tick-label in timeline.css
  const zoom = Number(page.find(".axis").getAttribute("height")) / unscaledAxisHeight;
  expect(unscaledFontSize * zoom).toBeGreaterThanOrEqual(16);
});
