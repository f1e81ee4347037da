import { html } from "lit";
import { expect, it } from "vitest";
import { fitTimeRange } from "../../../src/ui/charts/metric_charts";
import "../../../src/features/ensemble/page";
import type { Charts } from "../../../src/live/protocol";
import { mount } from "../../support/mount";

const SECOND_MS = 1_000;
const HOUR_MS = 3_600_000;

const CHARTS: Charts = {
  span: "2h",
  step_ms: SECOND_MS,
  duration_ms: 2 * HOUR_MS,
  series: [
    { kind: "latency", server: "1" },
    { kind: "latency", server: "2" },
    { kind: "outstanding", server: "1" },
  ],
  // Each key is a time in steps, which are seconds here. Each row has one cell per entry of `series`, separated by
  // spaces. A cell is a single value, "min/mean/max", or "-" for no data.
  rows: { "104": "1/2.5/9 - 0", "105": "0.5 0.7 0" },
};

const mountCharts = () =>
  mount(html`<zs-metric-charts></zs-metric-charts>`, {
    // The latest complete step is second 105.
    view: { now: 106_300 },
    topics: { "charts?span=2h": CHARTS },
    url: "/servers?range=2h",
  });

it("shows the current values, and a note instead of an empty request queue", async () => {
  const page = await mountCharts();
  expect(page.texts(".chart-legend > span")).toEqual(["server 1: 0.5", "server 2: 0.7"]);
  expect(page.text()).toContain("No outstanding requests");
});

it("shows the values at the keyboard cursor", async () => {
  const page = await mountCharts();
  // Move the cursor to second 105, and then back to second 104, which is 1 min 44 s after the Unix epoch.
  for (const key of ["End", "ArrowLeft"])
    page.find(".charts-stack").dispatchEvent(new KeyboardEvent("keydown", { key }));
  await page.settle();
  expect(page.text(".charts-cursor-time")).toMatch(/^at \d\d:\d\d:44$/);
  expect(page.texts(".chart-legend > span")).toEqual(["server 1: 2.5, max 9", "server 2: –"]);
});

it("says that the reads by path include Zooscope’s", async () => {
  const charts = { ...CHARTS, series: [{ kind: "path_reads" }], rows: { "105": "26" } } as Charts;
  const options = { view: { now: 106_300 }, topics: { "charts?span=2h": charts }, url: "/servers?range=2h" };
  const page = await mount(html`<zs-metric-charts></zs-metric-charts>`, options);
  expect(page.text("th[scope=rowgroup]")).toMatch(/Reads by path.*including Zooscope/);
});

it("stores the time range in the URL", async () => {
  const page = await mountCharts();
  page.find("input[value='24h']").click();
  await page.settle();
  expect(page.services.query.getParam("range")).toBe("24h");
  // The test provides no data for the new range.
  expect(page.text()).toContain("Collecting data.");
});

/** Returns the fitted length in seconds of a 10-minute chart at second 1,000. Each row's key is a second. */
function getFittedSeconds(charts: Partial<Charts>): number {
  return fitTimeRange({ span: "10m", step_ms: 1_000, duration_ms: 600_000, ...charts }, 1_000_000).duration_ms / 1_000;
}

it("spans from the first value to now, including gaps", () => {
  expect(getFittedSeconds({ rows: { 800: "1", 900: "1" } })).toBe(200);
});

it("stays between one minute and the selected range", () => {
  expect(getFittedSeconds({ rows: { 995: "1" } })).toBe(60);
  expect(getFittedSeconds({ rows: { 300: "1" } })).toBe(600);
});

it("never shortens the 24-hour range", () => {
  const dayMs = 86_400_000;
  expect(getFittedSeconds({ span: "30d", duration_ms: dayMs, rows: { 900: "1" } })).toBe(dayMs / 1_000);
});

it("keeps an outage at the start of the range", () => {
  expect(getFittedSeconds({ rows: { 900: "1" }, has_older_data: true })).toBe(600);
});
