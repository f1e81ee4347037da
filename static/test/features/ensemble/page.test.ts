// Tests the Servers page. The samples are:
//
// - "ens-1": a standalone server.
// - "ens-3": three healthy servers that run ZooKeeper 3.8.0.
// - "ens-5": five servers. Servers 2 and 4 are down, and server 5 leads.
// - "ens-7": four followers, the leader, a server that is down and an observer, in that order.
// - "ens-noquorum": three servers, of which two are down.
// - "ens-foreign": three servers that answer only `srvr`, because `mntr` is not whitelisted and no AdminServer port is
//   configured. The first is zk-1.internal.example:2181, and runs 3.8.4 while the others run 3.9.2.
// - "ens-odd": like "ens-3", but server 1 returns a web page for `mntr`, and compressed data on its AdminServer port.
//
// A topic is a value to which the page subscribes. The "servers" topic holds the details of each server.
import { html } from "lit";
import { describe, expect, it } from "vitest";
import { ENSEMBLE_SAMPLES } from "../../../gallery/ensembles";
import { NOW, type SampleParts, view as createView } from "../../../gallery/samples";
import "../../../src/features/classroom/overview_extension";
import "../../../src/features/ensemble/page";
import { formatElectionTime, formatPolledOutage } from "../../../src/features/ensemble/leader_terms";
import { groupMissingMetrics } from "../../../src/features/ensemble/missing_metrics";
import { getSortedVotes, layoutVotes } from "../../../src/features/ensemble/quorum_meter";
import { SERVER_COLUMNS } from "../../../src/features/ensemble/server_columns";
import { getCommonVersion, getVisibleColumns } from "../../../src/features/ensemble/server_table";
import type { LeaderTerm, Server, Servers } from "../../../src/live/protocol";
import { TopicStore } from "../../../src/live/store";
import type { ViewState } from "../../../src/live/view";
import { mount } from "../../support/mount";

const PAGE = html`<zs-servers-page></zs-servers-page>`;

const getSample = (name: string): SampleParts => ENSEMBLE_SAMPLES[name]!();
const getServersTopic = (sample: SampleParts) => sample.topics!["servers"] as Servers;

function mountPage(sample: SampleParts, overrides: Partial<ViewState> = {}) {
  return mount(PAGE, { view: { ...createView(sample), page: "servers", ...overrides }, topics: sample.topics ?? {} });
}

describe("ServersPage", () => {
  it.each(Object.keys(ENSEMBLE_SAMPLES))("renders the sample %s", async (name) => {
    const page = await mountPage(getSample(name));
    expect(page.text()).not.toMatch(/undefined|NaN|false/);
    expect(page.texts("h1")).toHaveLength(1);
  });

  it("describes the quorum in the headline and the meter", async () => {
    const page = await mountPage(getSample("ens-5"));
    expect(page.text("h1")).toBe("3 of 5 up: can lose none");
    expect(page.text(".quorum-description")).toContain("If one more server fails");
    expect(page.find(".meter").getAttribute("aria-label")).toContain("server 2 down");
  });

  it("hides the fault tolerance while students are answering a question about it", async () => {
    const question = { id: "q", text: "What happens to a write?", options: { a: "refused" }, open: true };
    const page = await mountPage(getSample("ens-5"), {
      classroom: { admission: "open", question },
      permissions: new Set(["ensemble.restart"]),
    });
    expect(page.text("h1")).toBe("3 of 5 up");
    expect(page.text()).not.toMatch(/needed|can lose|Alerts|restart/i);
  });

  it("names the role of each server", async () => {
    const page = await mountPage(getSample("ens-7"));
    const followers = Array<string>(4).fill("follower");
    expect(page.texts(".server-title b")).toEqual([...followers, "quorum leader", "down", "observer"]);
  });

  it("reports a lost quorum and the missing leader", async () => {
    const page = await mountPage(getSample("ens-noquorum"));
    expect(page.text("h1.is-critical")).toContain("1 of 3 up: no quorum");
    expect(page.text()).toContain("no leader");
  });

  it("omits elections for a standalone server", async () => {
    const page = await mountPage(getSample("ens-1"));
    expect(page.text()).not.toContain("elections");
    expect(page.text()).toContain("This is a single server");
    expect(page.texts(".quorum-threshold")).toEqual([]);
  });

  it("shows the available metrics, and names each required setting once", async () => {
    const page = await mountPage(getSample("ens-foreign"));
    expect(page.texts(".servers thead th")).toEqual([
      "Server",
      "Lag",
      "Latency",
      "Outstanding",
      "Connections",
      "Znodes",
    ]);
    expect(page.text("[data-column=latency]")).toMatch(/^[\d.]+ ms avg/);
    expect(page.text().match(/mntr in 4lw\.commands\.whitelist in/g)).toHaveLength(1);
    expect(page.text().match(/admin_port in Zooscope's cluster settings/g)).toHaveLength(1);
    expect(page.text()).toContain("zk-1.internal.example:2181 · 3.8.4");
  });

  it("marks the settings that should be equal but differ, and names the command for missing ones", async () => {
    const sample = getSample("ens-5");
    const missing = [{ source: "conf" as const, reason: "conf is rejected", setting: "conf in the whitelist" }];
    const configurations = {
      "1": { at: NOW, values: { serverId: "1", syncLimit: "5", tickTime: "2000" } },
      "2": { at: NOW, values: { serverId: "2", syncLimit: "5", tickTime: "3000" } },
      "3": { at: NOW, values: { serverId: "3", tickTime: "2000" }, missing },
    };
    const page = await mountPage({ ...sample, topics: { servers: { ...getServersTopic(sample), configurations } } });
    // Differing settings come first. serverId is expected to differ, and a missing syncLimit is not a difference.
    expect(page.texts(".configuration tbody th")).toEqual(["tickTime differs", "syncLimit", "serverId"]);
    expect(page.text(".configuration")).toContain("(server 3): conf is rejected. Requires conf in the whitelist.");
  });

  it("explains unexpected responses", async () => {
    const page = await mountPage(getSample("ens-odd"));
    expect(page.text()).toContain("it returned a web page larger than 512 KiB");
    expect(page.text()).toContain("is not AdminServer: it returned compressed data");
    const emptyCells = [...page.root.querySelectorAll<HTMLElement>('tr[data-server="1"] .is-empty')];
    // These metrics are not available from `srvr`, the only command that server 1 answers properly.
    const labels = emptyCells.map((cell) => cell.dataset["label"]);
    expect(labels).toEqual(["Watches", "Data size", "Open files", "Uptime", "Snapshot"]);
  });

  it("selects a server on a click on its row or its button", async () => {
    const page = await mountPage(getSample("ens-3"));
    page.find('tr[data-server="2"] td').click();
    page.find('tr[data-server="3"] button').click();
    expect(page.commands).toEqual(["2", "3"].map((id) => ({ type: "select", selection: { kind: "server", id } })));
  });

  it("explains missing metrics in the server pane", async () => {
    const page = await mountPage(getSample("ens-foreign"));
    await page.render(html`<zs-server-pane serverId="2"></zs-server-pane>`);
    expect(page.text()).toContain("Missing metrics: mntr is not in 4lw.commands.whitelist.");
  });

  it("shows a rolling restart to all users, and its controls only with the permission", async () => {
    const sample = getSample("ens-3");
    getServersTopic(sample).restart = {
      user: "ann",
      started_at: NOW - 60_000,
      servers: { 1: { state: "restarted", down_at: NOW - 9_000, up_at: NOW - 5_000 }, 2: {}, 3: {} },
      message: "Restart server 2 now.",
      next: "2",
      safe: true,
    };
    const page = await mountPage(sample, { permissions: new Set(["ensemble.restart"]) });
    expect(page.text(".restart-servers li")).toMatch(/^1 restarted in 4(\.0)? s/);
    // The button that starts a restart is hidden while one is in progress.
    expect(page.text()).not.toContain("Rolling restart…");

    await page.click("Cancel rolling restart");
    const body = { action: "cancel" };
    expect(page.commands).toEqual([{ type: "run-action", method: "ensemble.restart", id: "", body }]);
    await page.setView({ permissions: new Set() });
    expect(page.text(".restart-message")).toBe("Restart server 2 now.");
    expect(page.texts(".restart button")).toEqual([]);
  });

  it("escapes text that comes from servers", async () => {
    const sample = getSample("ens-odd");
    getServersTopic(sample).details["2"] = {
      missing: [{ source: "mntr", reason: "<img src=x onerror=alert(1)>\u202e", setting: "<script>" }],
    };
    const page = await mountPage(sample);
    expect(page.root.querySelector("img, script")).toBeNull();
    expect(page.text()).toContain("<img src=x onerror=alert(1)>\\u202E");
  });

  it("subscribes to its topics only while it is shown", async () => {
    const requests: string[] = [];
    const store = new TopicStore((operation, topic) => requests.push(`${operation} ${topic}`));
    store.opened();
    const page = await mount(null, { store });
    // Renders `template` in place of the previous content, and returns the requests that this caused.
    const requestsDuring = async (template: unknown) => {
      requests.length = 0;
      await page.render(template);
      return requests.toSorted();
    };
    const subscriptions = ["subscribe charts?span=10m", "subscribe servers"];
    expect(await requestsDuring(PAGE)).toEqual(subscriptions);
    expect(await requestsDuring(PAGE)).toEqual([]);
    expect(await requestsDuring(null)).toEqual(["unsubscribe charts?span=10m", "unsubscribe servers"]);
    expect(await requestsDuring(PAGE)).toEqual(subscriptions);
  });
});

describe("the quorum meter", () => {
  // The meter draws a box for each vote, and a threshold bar at the weight that is passed to `layoutVotes`.
  const VOTE_SIZE_PX = 32;
  const VOTE_GAP_PX = 6;
  const { servers } = createView(getSample("ens-5")).ensemble!;
  // `weights` maps server IDs to weights. Only servers 1, 3 and 5 are serving.
  const getVotes = (weights: Record<string, number>) =>
    getSortedVotes({ name: "", weight: 0, required: 0, up_weight: 0, weights }, servers);

  it("puts serving voters first, and the threshold after the required ones", () => {
    const votes = getVotes({ 1: 1, 2: 1, 3: 1, 4: 1, 5: 1 });
    expect(votes.map(({ serverId }) => serverId)).toEqual(["1", "3", "5", "2", "4"]);
    const { boxes, thresholdLeft } = layoutVotes(votes, /* requiredWeight */ 3);
    expect(thresholdLeft).toBe(boxes[2]!.left + boxes[2]!.width + VOTE_GAP_PX / 2);
  });

  it("sizes votes by weight, and can put the threshold inside one", () => {
    const { boxes, thresholdLeft, width } = layoutVotes(getVotes({ 1: 3, 3: 1, 5: 0 }), /* requiredWeight */ 2);
    expect(boxes[0]!.width).toBe(3 * VOTE_SIZE_PX + 2 * VOTE_GAP_PX);
    // The required weight of 2 is two thirds of the first box, which is 108 px wide.
    expect(thresholdLeft).toBe(72);
    expect(width).toBe(boxes.at(-1)!.left + boxes.at(-1)!.width);
  });

  it("scales down huge weights", () => {
    const { width, thresholdLeft } = layoutVotes(getVotes({ 1: 10 ** 15, 3: 1 }), /* requiredWeight */ 5 * 10 ** 14);
    // A box is at most as wide as five votes, so the two boxes are no wider than six votes with their gaps.
    expect(width).toBeLessThanOrEqual(6 * VOTE_SIZE_PX + 5 * VOTE_GAP_PX);
    expect(thresholdLeft).toBeLessThan(width);
  });
});

describe("election times", () => {
  // `gap_low` and `gap_high` are the bounds of the time without a leader, in ms, as observed by polling. `outage` is
  // the exact time that the new leader reports.
  const term = (fields: Partial<LeaderTerm>): LeaderTerm => ({ epoch: 1, leader: "1", since: NOW, ...fields });

  it.each([
    [{}, ""],
    [{ gap_low: 0, gap_high: 1_000 }, "less than 1 s"],
    [{ gap_low: 1_000, gap_high: 3_020 }, "1 s to 3 s"],
    [{ gap_low: 900, gap_high: 900 }, "900 ms"],
  ])("formats the bounds %j", (bounds, text) => expect(formatPolledOutage(term(bounds))).toBe(text));

  it("prefers the leader's own measurement", () => {
    expect(formatElectionTime(term({ gap_low: 0, gap_high: 1_000, outage: 553 }))).toBe("553 ms");
    expect(formatElectionTime(term({ gap_low: 0, gap_high: 1_000 }))).toBe("less than 1 s");
  });
});

describe("the server table", () => {
  const servers = Object.values(createView(getSample("ens-3")).ensemble!.servers);

  it("groups missing metrics by source, and merges identical causes", () => {
    const timeout = (port: number) => ({ source: "AdminServer" as const, reason: `port ${port} timed out` });
    const groups = groupMissingMetrics(["1", "2", "3"], {
      1: { missing: [timeout(8080)] },
      2: { missing: [timeout(8080)] },
      3: { missing: [timeout(8081), { source: "mntr", reason: "not whitelisted" }] },
    });
    expect([...groups.keys()]).toEqual(["AdminServer", "mntr"]);
    expect(groups.get("AdminServer")!.map(({ serverIds }) => serverIds)).toEqual([["1", "2"], ["3"]]);
  });

  it("omits columns that are empty for all servers", () => {
    const getKeys = (details: Servers["details"]) => getVisibleColumns(servers, details, NOW).map(({ key }) => key);
    // These columns need no details, because `srvr` supplies them.
    expect(getKeys({})).toEqual(["lag", "latency", "outstanding", "connections", "znodes"]);
    expect(getKeys({ 1: { watches: 0, open_files: 3 } })).toEqual(expect.arrayContaining(["watches", "open-files"]));
  });

  describe("for a server whose long-term latency averages 0.5 ms and ranges from 0 to 508 ms", () => {
    const WORD_JOINER = "\u2060";
    const RANGE = `0–${WORD_JOINER}508`;

    function getLatencyCell(recent: Pick<Server, "recent_latency" | "requests">) {
      const { getCell } = SERVER_COLUMNS.find(({ key }) => key === "latency")!;
      const server: Server = { id: "1", address: "zk1:2181", role: "following", since: NOW, latency: 0.5, ...recent };
      return getCell(server, { latency_min: 0, latency_max: 508 }, NOW);
    }

    it("shows the latency of recent requests above the average", () => {
      const cell = getLatencyCell({ recent_latency: 507, requests: 20 });
      expect(cell).toEqual({ value: "507 ms", secondLine: `avg 0.5, ${RANGE}` });
    });

    it("shows that the server is idle if it had no recent requests", () => {
      expect(getLatencyCell({ requests: 0 })).toEqual({ value: "idle", secondLine: `avg 0.5, ${RANGE}` });
    });

    it("shows the average as the value if the number of recent requests is unknown", () => {
      expect(getLatencyCell({})).toEqual({ value: "0.5 ms", secondLine: `avg, ${RANGE}` });
    });
  });

  it("has a common version only if all servers agree", () => {
    expect(getCommonVersion(servers)).toBe("3.8.0");
    expect(getCommonVersion([servers[0]!, { ...servers[1]!, version: "3.9.2" }])).toBe("");
  });
});
