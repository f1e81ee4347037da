// Tests how the Servers page lists the servers: as compact cards above the charts, and in a table below them.
import { html } from "lit";
import { expect, it } from "vitest";
import { ensembleSample } from "../../../gallery/builders/ensemble_sample";
import { server } from "../../../gallery/builders/server";
import { NOW, type SampleParts, view as createView } from "../../../gallery/samples";
// Installs the hook that hides explanations during a quiz question.
import "../../../src/features/classroom/overview_extension";
import "../../../src/features/ensemble/page";
import type { Server } from "../../../src/live/protocol";
import type { ViewState } from "../../../src/live/view";
import { mount } from "../../support/mount";

const createSample = (servers: Server[]) => ensembleSample(servers, []);
const threeHealthyServers = () => createSample([server(1), server(2, { role: "leading" }), server(3)]);

function mountPage(sample: SampleParts, overrides: Partial<ViewState> = {}) {
  const view: ViewState = { ...createView(sample), page: "servers", ...overrides };
  return mount(html`<zs-servers-page></zs-servers-page>`, { view, topics: sample.topics ?? {} });
}

it("shows a card for each server, and selects the server on a click", async () => {
  const servers = [
    server(1, { role: "leading" }),
    server(2, { role: "following", lag: 12 }),
    server(3, { role: "following", lag: undefined }),
    server(4, { role: "down", reason: "connection refused", since: NOW - 120_000 }),
  ];
  const page = await mountPage(createSample(servers));
  expect(page.texts(".server-cards .server-title b")).toEqual(["quorum leader", "follower", "follower", "down"]);
  // The leader has no status, because lag is measured against it.
  const statuses = ["lag 12", "lag unknown", "connection refused, for 2 min"];
  expect(page.texts(".server-cards .server-status")).toEqual(statuses);
  page.find(".server-cards .is-down button").click();
  expect(page.commands).toEqual([{ type: "select", selection: { kind: "server", id: "4" } }]);
});

it("omits the cards during an outage, when the table is at the top of the page", async () => {
  const servers = [server(1, { role: "looking" }), server(2, { role: "down" }), server(3, { role: "down" })];
  const page = await mountPage(createSample(servers));
  expect(page.texts(".server-cards")).toEqual([]);
});

it("omits the cards during a quiz question, because they could reveal the answer", async () => {
  const question = { id: "q", text: "What happens to a write?", options: { a: "refused" }, open: true };
  const page = await mountPage(threeHealthyServers(), { classroom: { admission: "open", question } });
  expect(page.texts(".server-cards")).toEqual([]);
});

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
