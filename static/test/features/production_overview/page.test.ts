import { html } from "lit";
import { describe, expect, it } from "vitest";
import { sample } from "../../../gallery/samples";
import { describeQuorum, type ProductionOverview } from "../../../src/features/production_overview";
import type { Burst, Charts, Finding, Health } from "../../../src/live/protocol";
import type { ViewState } from "../../../src/live/view";
import { mount } from "../../support/mount";

/** A cluster with 5 servers, 184,207 znodes and one healthy application. */
const HEALTHY = sample("systems-1");
/**
 * A cluster in which two applications have problems. A Kafka cluster named "events" has failed, because it has no
 * controller. The other application only needs attention.
 */
const TWO_UNHEALTHY_APPLICATIONS = sample("systems-9");
/** A cluster in which server 1 is looking for a leader, and servers 2 and 3 are down. */
const NO_QUORUM = sample("systems-noquorum");
const NOW = HEALTHY.now;
const OFFLINE = { state: "OFFLINE", since: NOW, retryAt: null, reason: "", stale: true } as const;
/** Up-to-date health results with one passed check. */
const CHECKED: Health = { current: true, passed: [{ check: "a", title: "A" }] };

async function mountOverview(view: Partial<ViewState> = {}, topics: Record<string, object> = {}) {
  const page = await mount(null, { view: { ...HEALTHY, ...view }, topics: { health: CHECKED, ...topics } });
  // `App` subscribes to this topic for all pages.
  page.services.store.subscribe("health", () =>
    page.root.querySelector<ProductionOverview>("zs-production-overview")?.requestUpdate(),
  );
  await page.render(html`<zs-production-overview></zs-production-overview>`);
  return page;
}

/** Returns health results with one finding, which is a problem that a check has found. */
function withFinding(severity: Finding["severity"]): Health {
  const texts = { title: "Quota", message: "It is `full`.", impact: "", remedy: "", docs: "" };
  const finding: Finding = { id: "quota", check: "quota", severity, subject_kind: "znode", subject: "/a", ...texts };
  return { ...CHECKED, findings: { quota: finding } };
}

describe("the status banner", () => {
  it("is healthy only while the checks are current and the page is live", async () => {
    const page = await mountOverview();
    expect(page.text(".status-banner")).toContain("Healthy No problems found. 1 check passed.");
    await page.setTopic("health", { ...CHECKED, current: false });
    expect(page.text(".health-label")).toBe("Unknown");
    await page.setTopic("health", CHECKED);
    await page.setView({ connection: OFFLINE });
    expect(page.text()).not.toContain("Healthy");
  });

  it("says that security checks are missing during time travel", async () => {
    const page = await mountOverview({ playback: { playing: false, liveStatus: HEALTHY.connection } });
    expect(page.text(".status-banner")).toContain("Security checks are not recorded.");
  });

  it("is unknown if an application's status is, but ignores unrecognized groups", async () => {
    const group = { ...Object.values(HEALTHY.groups!.groups)[0]!, state: "unknown", incomplete: true } as const;
    const page = await mountOverview({ groups: { ...HEALTHY.groups!, groups: { [group.path]: group } } });
    expect(page.text(".status-banner")).toContain("Unknown The status of 1 application is unknown. 1 check passed.");
    // A group of znodes has the kind "" if it matches no known application.
    await page.setView({ groups: { groups: { [group.path]: { ...group, kind: "", incomplete: false } } } });
    expect(page.text(".status-banner")).toContain("Healthy No problems found.");
  });

  it("puts a critical finding before a failed application, and a warning after it", async () => {
    const page = await mountOverview(TWO_UNHEALTHY_APPLICATIONS, { health: withFinding("critical") });
    // The banner shows the severity, then the most urgent problem, then a count of the other problems.
    expect(page.text(".status-banner")).toBe("Critical Quota: It is full. Also: 2 applications View finding");
    expect(page.find(".status-banner .btn-quiet").getAttribute("href")).toBe("/health?finding=quota");
    await page.setTopic("health", withFinding("warning"));
    expect(page.text(".health-label")).toBe("Critical");
    // The failed application, "events", now comes first.
    expect(page.text(".status-banner")).toMatch(/^Critical events: There is no controller.*1 application, 1 finding/);
  });
});

describe("the tiles", () => {
  // The chart covers the last 5 minutes in 30 buckets. The znode count grows by 10 per bucket, from 100 to 390.
  const BUCKET_MS = 10_000;
  const BUCKET_COUNT = 30;
  const firstBucket = Math.floor(NOW / BUCKET_MS) - BUCKET_COUNT;
  const znodeCountsByBucket: Record<string, string> = {};
  for (let i = 0; i < BUCKET_COUNT; i += 1) znodeCountsByBucket[firstBucket + i] = String(100 + 10 * i);
  const gapBucket = firstBucket + 9;
  delete znodeCountsByBucket[gapBucket];
  const charts: Charts = {
    span: "2h",
    step: BUCKET_MS,
    length: 7_200_000,
    lines: [{ kind: "znodes", server: "1" }],
    rows: znodeCountsByBucket,
  };
  const ZNODES_TILE = 'a[href="/usage?sort=children"]';

  it("draw a trend as two lines if it has a gap", async () => {
    const page = await mountOverview({}, { "charts?span=2h": charts });
    expect(page.texts(`${ZNODES_TILE} .sparkline-line`)).toHaveLength(2);
  });

  it("end their trends at the displayed time", async () => {
    const page = await mountOverview({}, { "charts?span=2h": charts });
    // The total comes from `HEALTHY`, and the growth from the chart.
    expect(page.text(`${ZNODES_TILE} .tile-value`)).toBe("184,207 +290 in 5 min");
    // Going back by one minute drops the last 6 buckets.
    await page.setView({ now: NOW - 60_000, playback: { playing: false, liveStatus: HEALTHY.connection } });
    await page.settle(1_000);
    expect(page.text(`${ZNODES_TILE} .tile-value`)).toContain("+230 in 4 min");
  });

  it("show the time of their values while the page is offline", async () => {
    const page = await mountOverview({ connection: OFFLINE });
    expect(page.texts(".tiles > li:not([data-tone=stale])")).toEqual([]);
    expect(page.text(".tile-value")).toMatch(/^5 of 5 as of \d\d:\d\d:\d\d$/);
    expect(page.text(".server-list header p")).toMatch(/^As of/);
  });

  it("distinguish a server that is looking for a leader from one that is down", async () => {
    const page = await mountOverview(NO_QUORUM);
    expect(page.text("[data-tone=critical] .tile-value")).toBe("1 of 3 no quorum");
    const tooltips = [...page.find(".tile-servers").children].map((icon) => icon.getAttribute("data-tooltip"));
    expect(tooltips).toEqual(["server 1: looking for a leader", "server 2: down", "server 3: down"]);
  });

  it("do not count unreachable voters as down", () => {
    // Only one voter is known to be up, and the other two are unreachable. `lower_bound` says that more may be up.
    const counts = { size: 3, required: 2, up: 1, unknown: 2, fault_tolerance: 0 };
    expect(describeQuorum({ ...counts, has_quorum: true, lower_bound: true, message: "" }).value).toBe("Available");
  });
});

describe("the recent events", () => {
  /** A burst is a series of similar znode changes that is reported as one event. */
  const burst: Burst = { kind: "created", path: "/dubbo", count: 9_200, start: NOW - 9_000, end: NOW, recursive: true };

  it("describe bursts", async () => {
    const bursts = {
      a: { ...burst, ephemeral: true, owner_name: "gateway" },
      b: { ...burst, kind: "deleted", incomplete: true, end: burst.start },
      c: { ...burst, kind: "data", count: 1, recursive: false },
    };
    const page = await mountOverview({ summary: null }, { activity: { bursts } });
    expect(page.texts(".recent-events p")).toEqual([
      "9,200 ephemeral znodes created under /dubbo by gateway in 9 s.",
      "At least 9,200 znodes deleted under /dubbo.",
      "/dubbo was changed. Diff",
    ]);
  });

  it("keep an older failover in view, however many bursts follow", async () => {
    // A numeral refers to a step in a diagram. This page has no diagram, so the sentence is shown as "pg1 left."
    const parts = [{ text: "pg1 left " }, { text: "1", kind: "numeral" }, { text: "." }] as const;
    const ids = ["c1", "c2", "c3", "c4", "c5"];
    const entries = Object.fromEntries(ids.map((id) => [id, { id, at: NOW - 60_000, parts: [...parts] }]));
    const bursts = Object.fromEntries(Array.from({ length: 20 }, (_, index) => [`b${index}`, burst]));
    const page = await mountOverview({ summary: { entries, order: ids } }, { activity: { bursts } });
    // The collapsed list has 8 rows, newest first. Bursts get only the first 4, which leaves room for 4 of the 5
    // failovers.
    expect(page.texts(".recent-events p").slice(4)).toEqual(Array(4).fill("pg1 left."));
    await page.click("Show all 25");
    expect(page.texts(".recent-events p")).toHaveLength(25);
  });
});
