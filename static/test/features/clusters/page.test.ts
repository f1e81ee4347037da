import { html } from "lit";
import { expect, it } from "vitest";
import { FakeApi } from "../../../gallery/fake_api";
import "../../../src/features/clusters";
import { mount } from "../../support/mount";

const REFRESH_INTERVAL_MS = 5_000;

it("lists clusters with problems first, and shows no status after a failed refresh", async () => {
  const cluster = { label: "", connection: "live", problems: [], metrics: {} };
  const problem = { severity: "critical", kind: "application", subject: "/kafka", message: "No controller." };
  const clusters = [
    { ...cluster, name: "a", title: "A", health: "healthy" },
    { ...cluster, name: "b", title: "B", health: "critical", problems: [problem] },
  ];
  const server = new FakeApi();
  server.handlers.unshift(() => [200, { clusters }]);
  const page = await mount(html`<zs-clusters-page></zs-clusters-page>`, { server });
  expect(page.texts(".health-label")).toEqual(["Critical", "Healthy"]);
  // The problem links to the application /kafka in the cluster b.
  expect(page.find(".cluster-problem a").getAttribute("href")).toBe("/c/b/?group=%2Fkafka");

  server.handlers.unshift(() => [502, {}]);
  await page.settle(REFRESH_INTERVAL_MS);
  expect(page.texts(".health-label")).toEqual([]);
  expect(page.text()).toContain("No response from the server.");
});

it("says when the status of an application is unknown", async () => {
  const cluster = { name: "a", title: "A", label: "", connection: "live", problems: [], metrics: {} };
  const server = new FakeApi();
  server.handlers.unshift(() => [200, { clusters: [{ ...cluster, health: "unknown", unknown_application_count: 2 }] }]);
  const page = await mount(html`<zs-clusters-page></zs-clusters-page>`, { server });
  expect(page.text(".cluster-problem")).toBe("The status of 2 applications is unknown.");
});
