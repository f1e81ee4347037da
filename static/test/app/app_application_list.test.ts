// Outside the demo lab, the overview lists applications. An application is a group of clients ("nodes") that coordinate
// through one znode, and `view.group` is the path of the open one.
import { beforeEach, expect, it } from "vitest";
import type { App } from "../../src/app/app";
import { startApp } from "./app_fixture";

let app: App;
beforeEach(() => {
  const started = startApp();
  app = started.app;
  // A status without the `lab` flag turns the overview into the list of applications.
  const productionStatus = { state: "live", since: Date.now() - 1_000, cluster: "production", epoch: 1 };
  started.backend.sendSnapshot("status", productionStatus);
  const broker = { path: "/kafka/brokers/ids/1", session: "0x1" };
  started.backend.sendSnapshot("groups", {
    groups: { "/kafka": { path: "/kafka", kind: "election", layout: "Kafka", members: [broker] } },
    // The app also looks for a selected session among past leaders. This entry must not match the broker's session.
    leader_history: { "/hbase": [{ leader: "hm1", since: 1, session: "0x2" }] },
  });
});

it("opens the application of a selected node; Escape closes first the node and then the application", () => {
  // A node's ID is its session ID, so this selects the broker of /kafka.
  app.dispatch({ type: "select", selection: { kind: "node", id: "0x1" } });
  expect(location.search).toBe("?group=%2Fkafka&node=0x1");
  app.dispatch({ type: "escape" });
  expect(app.view()).toMatchObject({ group: "/kafka", selection: null });
  app.dispatch({ type: "escape" });
  expect(location.search).toBe("");
});

it("replaces an inspected znode with an opened application", () => {
  app.dispatch({ type: "select", selection: { kind: "znode", path: "/config" } });
  app.dispatch({ type: "open-group", path: "/kafka" });
  expect(app.view()).toMatchObject({ group: "/kafka", selection: null });
});

it("returns to the list through the overview link", () => {
  app.dispatch({ type: "open-group", path: "/kafka" });
  app.dispatch({ type: "navigate", page: "overview" });
  expect(app.view().group).toBe("");
});
