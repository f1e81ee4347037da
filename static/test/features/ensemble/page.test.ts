import { html } from "lit";
import { describe, expect, it } from "vitest";
import { ensembleSample } from "../../samples/builders/ensemble_sample";
import { server } from "../../samples/builders/server";
import { ENSEMBLE_SAMPLES } from "../../samples/ensembles";
import { NOW, type SampleParts, view as createView } from "../../samples/samples";
import "../../../src/features/classroom/overview_extension";
import "../../../src/features/ensemble/page";
import type { Problem, Server, Servers } from "../../../src/live/protocol";
import { TopicStore } from "../../../src/live/store";
import type { ViewState } from "../../../src/live/view";
import { mount } from "../../support/mount";

const PAGE = html`<zs-servers-page></zs-servers-page>`;

/** Returns an ensemble whose servers have these roles and the IDs 1, 2 and so on. */
function withRoles(roles: Server["role"][], { quorumExplanation = "" } = {}): SampleParts {
  const servers = roles.map((role, index) => server(index + 1, { role }));
  return ensembleSample(servers, quorumExplanation ? [quorumExplanation] : []);
}

const threeHealthyServers = () => withRoles(["following", "leading", "following"]);
const getServersTopic = (sample: SampleParts) => sample.topics!["servers"] as Servers;

function mountPage(sample: SampleParts, overrides: Partial<ViewState> = {}) {
  return mount(PAGE, { view: { ...createView(sample), page: "servers", ...overrides }, topics: sample.topics ?? {} });
}

/** Mounts the page for three servers that report these configurations, by server ID. */
function mountWithConfigurations(configurations: NonNullable<Servers["configurations"]>) {
  const sample = threeHealthyServers();
  getServersTopic(sample).configurations = configurations;
  return mountPage(sample);
}

describe("ServersPage", () => {
  it.each(Object.keys(ENSEMBLE_SAMPLES))("renders the sample %s", async (name) => {
    const page = await mountPage(ENSEMBLE_SAMPLES[name]!());
    expect(page.text()).not.toMatch(/undefined|NaN|false/);
    expect(page.texts("h1")).toHaveLength(1);
  });

  it("describes the quorum in the headline and the meter", async () => {
    const roles: Server["role"][] = ["following", "down", "following", "down", "leading"];
    const page = await mountPage(
      withRoles(roles, { quorumExplanation: "If one more server fails, the quorum is lost." }),
    );
    // A quorum is 3 of the 5 servers, so all that are still up are needed.
    expect(page.text("h1")).toBe("3 of 5 up: can lose none");
    expect(page.text(".quorum-description")).toContain("If one more server fails");
    expect(page.find(".meter").getAttribute("aria-label")).toContain("server 2 down");
  });

  it("hides the fault tolerance and the actions while students are answering a quiz question", async () => {
    const question = { id: "q", text: "What happens to a write?", options: { a: "refused" }, open: true };
    const sample = withRoles(["following", "down", "following", "down", "leading"], {
      quorumExplanation: "If one more server fails, the quorum is lost.",
    });
    const page = await mountPage(sample, {
      classroom: { admission: "open", question },
      permissions: new Set(["ensemble.restart"]),
    });
    expect(page.text("h1")).toBe("3 of 5 up");
    // The meter's "3 needed" and the headline's "can lose none" would reveal the answer.
    expect(page.text()).not.toMatch(/needed|can lose/i);
    // Nor does the page mention alerts or offer a rolling restart, although the user has the permission for one.
    expect(page.text()).not.toMatch(/alerts|restart/i);
  });

  it("reports a lost quorum and the missing leader", async () => {
    const sample = withRoles(["down", "down", "looking"]);
    getServersTopic(sample).leaderless_since = NOW - 12_000;
    const page = await mountPage(sample);
    expect(page.text("h1.is-critical")).toContain("1 of 3 up: no quorum");
    expect(page.text()).toContain("no leader");
  });

  it("offers a rolling restart and a reconfiguration only for an ensemble", async () => {
    const permissions = new Set(["ensemble.restart", "ensemble.reconfig"]);
    const standalonePage = await mountPage(withRoles(["standalone"]), { permissions });
    expect(standalonePage.text()).not.toMatch(/Rolling restart|Reconfigure/);
    const ensemblePage = await mountPage(threeHealthyServers(), { permissions });
    expect(ensemblePage.text()).toMatch(/Rolling restart.*Reconfigure/);
  });

  it.each(["down", "unknown"] as const)("remembers that a server that is %s was standalone", async (role) => {
    const permissions = new Set(["ensemble.restart", "ensemble.reconfig"]);
    const sample = withRoles([role]);
    sample.ensemble!.servers["1"]!.last_seen = { zxid: "0x5", at: NOW - 5_000, mode: "standalone" };
    const page = await mountPage(sample, { permissions });
    expect(page.text()).not.toMatch(/Rolling restart|Reconfigure|Add server/);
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

  it("lists the settings that should be equal on all servers before the others", async () => {
    const page = await mountWithConfigurations({
      "1": { at: NOW, values: { serverId: "1", syncLimit: "5", tickTime: "2000" } },
    });
    // tickTime and syncLimit should be equal everywhere, and have this fixed order. serverId is specific to a server.
    expect(page.texts(".configuration tbody th")).toEqual(["tickTime", "syncLimit", "serverId"]);
  });

  it("marks a setting that should be equal on all servers but differs", async () => {
    const page = await mountWithConfigurations({
      "1": { at: NOW, values: { tickTime: "2000", syncLimit: "5", serverId: "1" } },
      "2": { at: NOW, values: { tickTime: "3000", syncLimit: "5", serverId: "2" } },
      "3": { at: NOW, values: { tickTime: "2000", serverId: "3" } },
    });
    // Server 3's missing syncLimit is not a difference, and serverId is expected to differ.
    expect(page.texts(".configuration tbody th")).toEqual(["tickTime differs", "syncLimit", "serverId"]);
  });

  it("explains why a server's settings are missing", async () => {
    // Settings come from ZooKeeper's four-letter command `conf`.
    const missing = [{ source: "conf" as const, reason: "conf is rejected", setting: "conf in the whitelist" }];
    const page = await mountWithConfigurations({
      "1": { at: NOW, values: { tickTime: "2000" } },
      "2": { at: NOW, values: { tickTime: "2000" } },
      "3": { at: NOW, values: {}, missing_sources: missing },
    });
    expect(page.text(".configuration")).toContain("(server 3): conf is rejected. Requires conf in the whitelist.");
  });

  it("shows a rolling restart to all users, and its controls only with the permission", async () => {
    const sample = threeHealthyServers();
    getServersTopic(sample).restart = {
      user: "ann",
      started_at: NOW - 60_000,
      servers: { 1: { state: "restarted", down_at: NOW - 9_000, up_at: NOW - 5_000 }, 2: {}, 3: {} },
      message: "Restart server 2 now.",
      next_server: "2",
      can_restart_next: true,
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

  it("shows a critical problem with its remedy before a restart, and sends the confirmation", async () => {
    const sample = threeHealthyServers();
    const problem = { severity: "critical", message: "`/a` is too deep.", remedy: "Do not restart any server." };
    getServersTopic(sample).restart = {
      user: "ann",
      started_at: NOW - 60_000,
      servers: { 1: {}, 2: {}, 3: {} },
      message: "Restarting server 2 needs a confirmation.",
      next_server: "2",
      problems: [problem as Problem],
    };
    const page = await mountPage(sample, { permissions: new Set(["ensemble.restart"]) });
    expect(page.text(".restart-problem")).toContain("/a is too deep. Do not restart any server.");
    await page.click("Continue with server 2 anyway");
    const body = { action: "confirm", id: "2" };
    expect(page.commands).toEqual([{ type: "run-action", method: "ensemble.restart", id: "", body }]);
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

const createSample = (servers: Server[]) => ensembleSample(servers, []);

it("names the role of each server in the table", async () => {
  const servers = [
    server(1, { role: "following" }),
    server(2, { role: "leading" }),
    server(3, { role: "down" }),
    server(4, { role: "observing", voter: false }),
  ];
  const page = await mountPage(createSample(servers));
  expect(page.texts("tr[data-server] .server-title b")).toEqual(["follower", "quorum leader", "down", "observer"]);
});

it("selects a server on a click on its row or its button", async () => {
  const page = await mountPage(threeHealthyServers());
  page.find('tr[data-server="2"] td').click();
  page.find('tr[data-server="3"] button').click();
  expect(page.commands).toEqual(["2", "3"].map((id) => ({ type: "select", selection: { kind: "server", id } })));
});
