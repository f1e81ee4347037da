// Tests the Servers page. A topic is a value to which the page subscribes.
import { html } from "lit";
import { describe, expect, it } from "vitest";
import { ENSEMBLE_SAMPLES } from "../../../gallery/ensembles";
import { ensemble } from "../../../gallery/builders/ensemble";
import { ensembleSample } from "../../../gallery/builders/ensemble_sample";
import { server } from "../../../gallery/builders/server";
import { NOW, type SampleParts, view as createView } from "../../../gallery/samples";
// Installs the hook that hides explanations during a quiz question.
import "../../../src/features/classroom/overview_extension";
import "../../../src/features/ensemble/page";
import type { MissingMetrics, Server, Servers } from "../../../src/live/protocol";
import { TopicStore } from "../../../src/live/store";
import type { ViewState } from "../../../src/live/view";
import { mount } from "../../support/mount";

const PAGE = html`<zs-servers-page></zs-servers-page>`;

/** Returns an ensemble whose servers have these roles and the IDs 1, 2 and so on. Serving servers have all metrics. */
function withRoles(roles: Server["role"][], { quorumExplanation = "" } = {}): SampleParts {
  const servers = roles.map((role, index) => server(index + 1, { role }));
  return ensembleSample(servers, quorumExplanation ? [quorumExplanation] : []);
}

const threeHealthyServers = () => withRoles(["following", "leading", "following"]);
const threeOfFiveUp = () =>
  withRoles(["following", "down", "following", "down", "leading"], {
    quorumExplanation: "If one more server fails, the quorum is lost.",
  });
const getServersTopic = (sample: SampleParts) => sample.topics!["servers"] as Servers;

function mountPage(sample: SampleParts, overrides: Partial<ViewState> = {}) {
  return mount(PAGE, { view: { ...createView(sample), page: "servers", ...overrides }, topics: sample.topics ?? {} });
}

describe("ServersPage", () => {
  it.each(Object.keys(ENSEMBLE_SAMPLES))("renders the gallery's sample %s", async (name) => {
    const page = await mountPage(ENSEMBLE_SAMPLES[name]!());
    expect(page.text()).not.toMatch(/undefined|NaN|false/);
    expect(page.texts("h1")).toHaveLength(1);
  });

  it("describes the quorum in the headline and the meter", async () => {
    const page = await mountPage(threeOfFiveUp());
    expect(page.text("h1")).toBe("3 of 5 up: can lose none");
    expect(page.text(".quorum-description")).toContain("If one more server fails");
    expect(page.find(".meter").getAttribute("aria-label")).toContain("server 2 down");
  });

  it("hides the fault tolerance while students are answering a question about it", async () => {
    const question = { id: "q", text: "What happens to a write?", options: { a: "refused" }, open: true };
    const page = await mountPage(threeOfFiveUp(), {
      classroom: { admission: "open", question },
      permissions: new Set(["ensemble.restart"]),
    });
    expect(page.text("h1")).toBe("3 of 5 up");
    expect(page.text()).not.toMatch(/needed|can lose|Alerts|restart/i);
  });

  it("lists the servers above the charts, and selects one on a click", async () => {
    const servers = [
      server(1, { role: "leading" }),
      server(2, { role: "following", lag: 12 }),
      server(3, { role: "following", lag: undefined }),
      server(4, { role: "down", reason: "connection refused", since: NOW - 120_000 }),
    ];
    const page = await mountPage({ ...threeHealthyServers(), ensemble: ensemble(servers) });
    expect(page.texts(".server-cards .server-title b")).toEqual(["quorum leader", "follower", "follower", "down"]);
    const statuses = ["lag 12", "lag unknown", "connection refused, for 2 min"];
    expect(page.texts(".server-cards .server-status")).toEqual(statuses);
    page.find(".server-cards .is-down button").click();
    expect(page.commands).toEqual([{ type: "select", selection: { kind: "server", id: "4" } }]);
  });

  it("omits the server cards when the table comes first, and during a classroom question", async () => {
    const outagePage = await mountPage(withRoles(["looking", "down", "down"]));
    expect(outagePage.texts(".server-cards")).toEqual([]);
    const question = { id: "q", text: "What happens to a write?", options: { a: "refused" }, open: true };
    const classroomPage = await mountPage(threeHealthyServers(), { classroom: { admission: "open", question } });
    expect(classroomPage.texts(".server-cards")).toEqual([]);
  });

  it("names the role of each server", async () => {
    const servers = [
      server(1, { role: "following" }),
      server(2, { role: "leading" }),
      server(3, { role: "down" }),
      server(4, { role: "observing", voter: false }),
    ];
    const page = await mountPage({ ensemble: ensemble(servers) });
    expect(page.texts(".server-title b")).toEqual(["follower", "quorum leader", "down", "observer"]);
  });

  it("reports a lost quorum and the missing leader", async () => {
    const sample = withRoles(["down", "down", "looking"]);
    getServersTopic(sample).leaderless_since = NOW - 12_000;
    const page = await mountPage(sample);
    expect(page.text("h1.is-critical")).toContain("1 of 3 up: no quorum");
    expect(page.text()).toContain("no leader");
  });

  it("omits elections for a standalone server", async () => {
    const sample = withRoles(["standalone"], { quorumExplanation: "This is a single server." });
    // A standalone server has a single leader term, in epoch 0.
    getServersTopic(sample).terms = { 1: { epoch: 0, leader: "1", since: NOW - 400_000, first_observed: true } };
    const page = await mountPage({ ...sample, ensemble: { ...sample.ensemble!, epoch: 0, leader: "1" } });
    expect(page.text()).not.toContain("elections");
    expect(page.text()).toContain("This is a single server");
    expect(page.texts(".quorum-threshold")).toEqual([]);
  });

  it("shows the available metrics, and names each required setting once", async () => {
    // The servers answer only `srvr`. Their versions differ, so each row shows one.
    const servers = [
      server(1, { role: "leading", version: "3.8.4", address: "zk-1.internal.example:2181" }),
      server(2, { version: "3.9.2" }),
    ].map(({ recent_latency, requests, ...srvrFields }) => srvrFields);
    const missing: MissingMetrics[] = [
      { source: "mntr", reason: "mntr is rejected", setting: "mntr in 4lw.commands.whitelist in zoo.cfg" },
      { source: "AdminServer", reason: "the port is unknown", setting: "admin_port in Zooscope's cluster settings" },
    ];
    const detail = { latency_min: 0, latency_max: 12, missing };
    const page = await mountPage(ensembleSample(servers, [], { serversTopic: { details: { 1: detail, 2: detail } } }));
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
    const sample = threeHealthyServers();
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
    const sample = threeHealthyServers();
    getServersTopic(sample).details["1"] = {
      missing: [
        { source: "mntr", reason: "it returned a web page larger than 512 KiB" },
        { source: "AdminServer", reason: "the service on port 8081 is not AdminServer: it returned compressed data" },
      ],
    };
    const page = await mountPage(sample);
    expect(page.text()).toContain("it returned a web page larger than 512 KiB");
    expect(page.text()).toContain("is not AdminServer: it returned compressed data");
    const emptyCells = [...page.root.querySelectorAll<HTMLElement>('tr[data-server="1"] .is-empty')];
    // These columns need `mntr` or AdminServer. They are shown because the other servers have values for them.
    const labels = emptyCells.map((cell) => cell.dataset["label"]);
    expect(labels).toEqual(["Watches", "Data size", "Open files", "Uptime", "Snapshot"]);
  });

  it("selects a server on a click on its row or its button", async () => {
    const page = await mountPage(threeHealthyServers());
    page.find('tr[data-server="2"] td').click();
    page.find('tr[data-server="3"] button').click();
    expect(page.commands).toEqual(["2", "3"].map((id) => ({ type: "select", selection: { kind: "server", id } })));
  });

  it("explains missing metrics in the server pane", async () => {
    const sample = threeHealthyServers();
    getServersTopic(sample).details["2"] = {
      missing: [{ source: "mntr", reason: "mntr is not in 4lw.commands.whitelist" }],
    };
    const page = await mountPage(sample);
    await page.render(html`<zs-server-pane serverId="2"></zs-server-pane>`);
    expect(page.text()).toContain("Missing metrics: mntr is not in 4lw.commands.whitelist.");
  });

  it("shows a rolling restart to all users, and its controls only with the permission", async () => {
    const sample = threeHealthyServers();
    getServersTopic(sample).restart = {
      user: "ann",
      started_at: NOW - 60_000,
      servers: { 1: { state: "restarted", down_at: NOW - 9_000, up_at: NOW - 5_000 }, 2: {}, 3: {} },
      message: "Restart server 2 now.",
      next: "2",
      safe: true,
    };
    const page = await mountPage(sample, { permissions: new Set(["ensemble.restart"]) });
    // Server 1 was down from 9 s ago until 5 s ago.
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
    const sample = threeHealthyServers();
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
    // By default, the charts show the last 10 minutes.
    const subscriptions = ["subscribe charts?span=10m", "subscribe servers"];
    expect(await requestsDuring(PAGE)).toEqual(subscriptions);
    expect(await requestsDuring(PAGE)).toEqual([]);
    expect(await requestsDuring(null)).toEqual(["unsubscribe charts?span=10m", "unsubscribe servers"]);
    expect(await requestsDuring(PAGE)).toEqual(subscriptions);
  });
});
