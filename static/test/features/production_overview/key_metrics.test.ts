import { describe, expect, it } from "vitest";
import { ensemble } from "../../../gallery/builders/ensemble";
import { server } from "../../../gallery/builders/server";
import type { Charts } from "../../../src/live/protocol";
import { HEALTHY_CLUSTER, mountOverview, NOW, OFFLINE } from "./mount_overview";

const ZNODES_TILE = 'a[href="/usage?sort=children"]';
const MINUTE_MS = 60_000;

/** Returns the charts topic with one znode count per minute, ending with the last full minute. Null is a gap. */
function znodeChartTopic(counts: (number | null)[]): Record<string, Charts> {
  const firstMinute = Math.floor(NOW / MINUTE_MS) - counts.length;
  const rows: Charts["rows"] = {};
  for (const [index, count] of counts.entries()) {
    if (count !== null) rows[firstMinute + index] = String(count);
  }
  const lines: Charts["lines"] = [{ kind: "znodes", server: "1" }];
  return { "charts?span=2h": { span: "2h", step: MINUTE_MS, length: 120 * MINUTE_MS, lines, rows } };
}

describe("the key metric tiles", () => {
  it("draw a trend as two lines if it has a gap", async () => {
    const page = await mountOverview({}, znodeChartTopic([100, 110, null, 130, 140]));
    expect(page.texts(`${ZNODES_TILE} .sparkline-line`)).toHaveLength(2);
  });

  it("end their trends at the displayed time", async () => {
    const status = { ...HEALTHY_CLUSTER.status!, znodes: 184_207 };
    const page = await mountOverview({ status }, znodeChartTopic([100, null, 200, 330, 390]));
    // The total comes from the status, and the growth from the chart: 390 - 100. The duration runs from the first
    // count, which is 5 minutes before NOW, to the displayed time.
    expect(page.text(`${ZNODES_TILE} .tile-value`)).toBe("184,207 +290 in 5 min");

    // Going back by one minute drops the last count (330 - 100), and shortens the duration to 4 minutes.
    await page.setView({ now: NOW - MINUTE_MS, playback: { playing: false, liveStatus: HEALTHY_CLUSTER.connection } });
    await page.settle(1_000);
    expect(page.text(`${ZNODES_TILE} .tile-value`)).toContain("+230 in 4 min");
  });

  it("show the time of their values while the page is offline", async () => {
    const servers = [server(1, { role: "leading" }), server(2), server(3), server(4), server(5)];
    const page = await mountOverview({ connection: OFFLINE, ensemble: ensemble(servers) });
    expect(page.texts(".tiles > li:not([data-tone=stale])")).toEqual([]);
    // The first tile counts the servers that are up.
    expect(page.text(".tile-value")).toMatch(/^5 of 5 as of \d\d:\d\d:\d\d$/);
    expect(page.text(".server-list header p")).toMatch(/^As of/);
  });
});
