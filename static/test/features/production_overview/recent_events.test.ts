import { describe, expect, it } from "vitest";
import type { Burst } from "../../../src/live/protocol";
import { mountOverview, NOW } from "./mount_overview";

describe("the recent events", () => {
  /** A burst is a series of similar znode changes that is reported as one event. */
  const burst: Burst = { kind: "created", path: "/dubbo", count: 9_200, start: NOW - 9_000, end: NOW, recursive: true };

  it("describe bursts, with the latest start first", async () => {
    const bursts = {
      a: { ...burst, start: NOW - 9_000, end: NOW, ephemeral: true, owner_name: "gateway" },
      b: { ...burst, start: NOW - 20_000, end: NOW - 20_000, kind: "deleted", incomplete: true },
      c: { ...burst, start: NOW - 30_000, end: NOW, kind: "data", count: 1, recursive: false },
    };
    const page = await mountOverview({ summary: null }, { activity: { bursts } });
    expect(page.texts(".recent-events p")).toEqual([
      "9,200 ephemeral znodes created under /dubbo by gateway in 9 s.",
      "At least 9,200 znodes deleted under /dubbo.",
      "/dubbo was changed. Diff", // A single data change is followed by a "Diff" link.
    ]);
  });

  it("are previewed by the latest event that is not a burst", async () => {
    const entries = {
      c1: { id: "c1", at: NOW - 60_000, parts: [{ text: "pg1 left." }] },
      c2: { id: "c2", at: NOW - 30_000, parts: [{ text: "pg1 joined." }] },
    };
    const page = await mountOverview(
      { summary: { entries, order: ["c1", "c2"] } },
      { activity: { bursts: { burst } } },
    );
    expect(page.texts(".latest-event p")).toEqual(["pg1 joined."]);
  });

  it("keep older failovers in view, however many bursts follow", async () => {
    // The "numeral" part refers to a step in a diagram. This page has no diagram, so it shows only "pg1 left."
    const parts = [{ text: "pg1 left " }, { text: "1", kind: "numeral" }, { text: "." }] as const;
    const ids = ["c1", "c2", "c3", "c4", "c5"];
    const fiveFailovers = Object.fromEntries(ids.map((id) => [id, { id, at: NOW - 60_000, parts: [...parts] }]));
    const twentyBursts = Object.fromEntries(Array.from({ length: 20 }, (_, index) => [`b${index}`, burst]));
    const page = await mountOverview(
      { summary: { entries: fiveFailovers, order: ids } },
      { activity: { bursts: twentyBursts } },
    );

    // The collapsed list has 8 rows, newest first. Bursts may take only 4 of them.
    const rowsAfterBursts = page.texts(".recent-events p").slice(4);
    expect(rowsAfterBursts).toEqual(["pg1 left.", "pg1 left.", "pg1 left.", "pg1 left."]);
    await page.click("Show all 25");
    expect(page.texts(".recent-events p")).toHaveLength(25);
  });
});
