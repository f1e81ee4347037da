// Tests how `App` confirms, sends and reports the actions of the lab.
// `startApp` opens the overview of a live lab with two client processes, node-1 and node-2.
import { describe, expect, it } from "vitest";
import type { App } from "../../src/app/app";
import type { ConfirmDialog } from "../../src/app/confirm_dialog";
import { getConfirmation } from "../../src/app/confirmation";
import { provideServices } from "../../src/app/services";
import type { Services } from "../../src/ui/services";
import { waitFor } from "../support/clock";
import { startApp } from "./app_fixture";

/** Renders the pending confirmation dialog, and confirms it. */
async function confirmDialog(app: App, services: Services): Promise<void> {
  const root = document.body.appendChild(document.createElement("div"));
  provideServices(root, services)(app.view());
  const dialog = root.appendChild(services.dialogs.current as ConfirmDialog);
  await dialog.updateComplete;
  root.querySelector("form")!.dispatchEvent(new Event("submit", { cancelable: true }));
  root.remove();
}

it("asks for confirmation before killing a node, but not before pausing it", async () => {
  const { app, backend, services } = startApp();
  app.dispatch({ type: "run-action", method: "node.kill", id: "node-1" });
  expect(backend.restRequests).toEqual([]);
  expect(services.dialogs.current).toMatchObject({ kind: "confirm", request: { method: "node.kill", id: "node-1" } });
  await confirmDialog(app, services);
  expect(services.dialogs.current).toBeNull();
  app.dispatch({ type: "run-action", method: "node.pause", id: "node-2" });
  expect(backend.restRequests).toEqual(["/api/nodes/node-1/kill", "/api/nodes/node-2/pause"]);
});

it("ignores actions without permission", () => {
  const { app, backend, services } = startApp();
  backend.sendHello({ role: "operator", permissions: ["node.kill"] });
  app.dispatch({ type: "run-action", method: "node.stop", id: "node-1" });
  // @ts-expect-error There is no such action.
  app.dispatch({ type: "run-action", method: "node.explode", id: "node-1" });
  expect(services.dialogs.current).toBeNull();
  expect(backend.restRequests).toEqual([]);
});

it("dismisses dead nodes one by one and stops at the first error", async () => {
  const { app, backend, services } = startApp();
  backend.sendHello({ role: "operator", permissions: ["node.dismiss"] });
  app.dispatch({ type: "dismiss-nodes", ids: ["node-1", "node-2"] });
  await waitFor(() => expect(backend.restRequests).toEqual(["/api/nodes/node-1/dismiss", "/api/nodes/node-2/dismiss"]));
  backend.restRequests.length = 0;
  backend.failRequests(409, "not-possible");
  app.dispatch({ type: "dismiss-nodes", ids: ["node-3", "node-4"] });
  await waitFor(() => expect(services.toasts.items).toMatchObject([{ title: "Dismiss node-3: failed." }]));
  expect(backend.restRequests).toEqual(["/api/nodes/node-3/dismiss"]);
});

it("dismisses nothing without permission", () => {
  const { app, backend } = startApp();
  backend.sendHello({ role: "operator", permissions: ["node.kill"] });
  app.dispatch({ type: "dismiss-nodes", ids: ["node-1"] });
  expect(backend.restRequests).toEqual([]);
});

it("reports what was healed and what remains", async () => {
  const { app, backend, services } = startApp();
  backend.sendHello({ role: "operator", lab: true, permissions: ["lab.heal"] });
  // `ended` lists the processes that have exited.
  backend.sendSnapshot("lab", { faults: {}, links: {}, processes: {}, ended: { "node-2": { at: 1, how: "killed" } } });
  // The response counts the links that were healed, and the processes that were resumed or started.
  backend.respond = () =>
    Promise.resolve(new Response(JSON.stringify({ result: "ok", links: 2, resumed: 1, started: 0 })));
  app.dispatch({ type: "run-action", method: "lab.heal", id: "" });
  await waitFor(() =>
    expect(services.toasts.items[0]).toMatchObject({
      title: "Healed: 2 network faults, 1 process resumed.",
      text: "node-2 has exited. Restart it under Processes.",
    }),
  );
});

it("dismisses an error when its cause ends or a retry succeeds", async () => {
  const { app, backend, services } = startApp();
  const sendStatus = (state: string, { seq }: { seq: number }) =>
    backend.sendSnapshot("status", { state, since: Date.now(), cluster: "demo", epoch: 1, lab: true }, { seq });
  // The first error is unrelated to the connection.
  backend.failRequests(503, "not-possible");
  app.dispatch({ type: "run-action", method: "node.add", id: "" });
  await waitFor(() => expect(services.toasts.items).toHaveLength(1));
  // The second error is caused by an outage, so it is dismissed when the outage ends.
  sendStatus("stale", { seq: 2 });
  backend.failRequests(503, "not-live");
  backend.sendHello({ role: "operator", permissions: ["node.add", "node.dismiss"] });
  app.dispatch({ type: "dismiss-nodes", ids: ["node-3"] });
  await waitFor(() => expect(services.toasts.items).toHaveLength(2));
  sendStatus("live", { seq: 3 });
  expect(services.toasts.items).toMatchObject([{ title: "Add node: failed." }]);
  // The first error remains until the same action succeeds.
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

describe("a partition that would lose the quorum", () => {
  const WARNING = "At most 1 of 3 servers could still reach each other, and a quorum needs 2.";
  // Cut server 1 off from all other servers, in both directions.
  const body = { from: "server-1", to: "ensemble", both: true, seconds: 30 };
  const confirmationRequest = { method: "link.cut", id: "server-1>ensemble", body, warning: WARNING } as const;

  it("needs exactly one confirmation", async () => {
    const { app, backend, services } = startApp();
    backend.sendHello({ role: "operator", lab: true, permissions: ["link.cut"] });
    backend.sendSnapshot("lab", {
      faults: {},
      links: {},
      processes: {},
      network: true,
      quorum_warnings: { "server-1>ensemble": WARNING },
    });
    // The lab has no warning for server 2, so that partition is requested at once.
    app.dispatch({
      type: "run-action",
      method: "link.cut",
      id: "server-2>ensemble",
      body: { ...body, from: "server-2" },
    });
    expect(backend.restRequests).toEqual(["/api/links/cut"]);
    app.dispatch({ type: "run-action", method: "link.cut", id: "server-1>ensemble", body });
    expect(services.dialogs.current).toMatchObject({ kind: "confirm", request: confirmationRequest });
    expect(backend.restRequests).toHaveLength(1);
    expect(getConfirmation(confirmationRequest, app.view())).toMatchObject({
      title: "Partition the link between server 1 and the other servers?",
      losesQuorum: true,
    });
    await confirmDialog(app, services);
    expect(backend.restRequests).toHaveLength(2);
  });

  it("asks for confirmation if the backend rejects it, and reports a second rejection as an error", async () => {
    const { app, backend, services } = startApp();
    backend.sendHello({ role: "operator", lab: true, permissions: ["link.cut"] });
    backend.failRequests(409, "would-lose-quorum", WARNING);
    app.dispatch({ type: "run-action", method: "link.cut", id: "server-1>ensemble", body });
    await waitFor(() =>
      expect(services.dialogs.current).toMatchObject({ kind: "confirm", request: confirmationRequest }),
    );
    expect(services.toasts.items).toEqual([]);
    await confirmDialog(app, services);
    await waitFor(() => expect(services.toasts.items).toHaveLength(1));
    expect(services.dialogs.current).toBeNull();
  });
});
