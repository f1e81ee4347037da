// Tests how `App` confirms, sends and reports the actions of the lab.
// `startApp` opens a live lab with two client processes, atlas and boreas. The user may add, kill and pause them,
// unless a test sends a hello frame with other permissions.
import { expect, it } from "vitest";
import { waitFor } from "../support/clock";
import { startApp } from "./app_fixture";

it("kills and pauses a node without confirmation", () => {
  const { app, backend, services } = startApp();
  app.dispatch({ type: "run-action", method: "node.kill", id: "atlas" });
  expect(services.dialogs.current).toBeNull();
  app.dispatch({ type: "run-action", method: "node.pause", id: "boreas" });
  expect(backend.restRequests).toEqual(["/api/nodes/atlas/kill", "/api/nodes/boreas/pause"]);
});

it("ignores actions without permission", () => {
  const { app, backend, services } = startApp();
  backend.sendHello({ role: "operator", permissions: ["node.kill"] });
  app.dispatch({ type: "run-action", method: "node.stop", id: "atlas" });
  // @ts-expect-error There is no such action.
  app.dispatch({ type: "run-action", method: "node.explode", id: "atlas" });
  expect(services.dialogs.current).toBeNull();
  expect(backend.restRequests).toEqual([]);
});

it("dismisses dead nodes one by one and stops at the first error", async () => {
  const { app, backend, services } = startApp();
  backend.sendHello({ role: "operator", permissions: ["node.dismiss"] });
  app.dispatch({ type: "dismiss-nodes", ids: ["atlas", "boreas"] });
  await waitFor(() => expect(backend.restRequests).toEqual(["/api/nodes/atlas/dismiss", "/api/nodes/boreas/dismiss"]));
  backend.restRequests.length = 0;
  backend.failRequests(409, "not-possible");
  app.dispatch({ type: "dismiss-nodes", ids: ["ceres", "draco"] });
  await waitFor(() => expect(services.toasts.items).toMatchObject([{ title: "Dismiss: failed." }]));
  expect(backend.restRequests).toEqual(["/api/nodes/ceres/dismiss"]);
});

it("dismisses nothing without permission", () => {
  const { app, backend } = startApp();
  backend.sendHello({ role: "operator", permissions: ["node.kill"] });
  app.dispatch({ type: "dismiss-nodes", ids: ["atlas"] });
  expect(backend.restRequests).toEqual([]);
});

it("reports what was healed and what remains", async () => {
  const { app, backend, services } = startApp();
  backend.sendHello({ role: "operator", lab: true, permissions: ["lab.heal"] });
  // `ended` lists the processes that have exited.
  backend.sendSnapshot("lab", { faults: {}, links: {}, processes: {}, ended: { boreas: { at: 1, how: "killed" } } });
  // The response counts the links that were healed, and the processes that were resumed or started.
  backend.respond = () =>
    Promise.resolve(new Response(JSON.stringify({ result: "ok", links: 2, resumed: 1, started: 0 })));
  app.dispatch({ type: "run-action", method: "lab.heal", id: "" });
  await waitFor(() =>
    expect(services.toasts.items[0]).toMatchObject({
      title: "Healed: 2 network faults, 1 process resumed.",
      text: "boreas has exited. Restart it under Processes.",
    }),
  );
});

it("removes the errors that an outage caused when it ends, and keeps the others", async () => {
  const { app, backend, services } = startApp();
  backend.sendHello({ role: "operator", permissions: ["node.add", "node.dismiss"] });
  const sendStatus = (state: string, { seq }: { seq: number }) =>
    backend.sendSnapshot("status", { state, since: Date.now(), cluster: "demo", epoch: 1, lab: true }, { seq });

  // "Add node" fails for a reason that is unrelated to the connection.
  backend.failRequests(503, "not-possible");
  app.dispatch({ type: "run-action", method: "node.add", id: "" });
  await waitFor(() => expect(services.toasts.items).toHaveLength(1));

  // An outage begins, and makes a second action fail.
  sendStatus("stale", { seq: 2 });
  backend.failRequests(503, "not-live");
  app.dispatch({ type: "dismiss-nodes", ids: ["ceres"] });
  await waitFor(() => expect(services.toasts.items).toHaveLength(2));

  sendStatus("live", { seq: 3 });
  expect(services.toasts.items).toMatchObject([{ title: "Add node: failed." }]);
});

it("removes an error when a retry of the same action succeeds", async () => {
  const { app, backend, services } = startApp();
  backend.failRequests(503, "not-possible");
  app.dispatch({ type: "run-action", method: "node.add", id: "" });
  await waitFor(() => expect(services.toasts.items).toHaveLength(1));

  backend.respond = () => Promise.resolve(new Response("{}"));
  app.dispatch({ type: "run-action", method: "node.add", id: "" });
  await waitFor(() => expect(services.toasts.items).toEqual([]));
});

it("reports the outcome of an action as unknown after a network error", async () => {
  const { app, backend, services } = startApp();
  backend.respond = () => Promise.reject(new TypeError("network"));
  app.dispatch({ type: "run-action", method: "node.add", id: "" });
  await waitFor(() => expect(services.toasts.items).toHaveLength(1));
  expect(services.toasts.items[0]).toMatchObject({ tone: "unknown", title: "Add node: outcome unknown." });
});
