// Tests that `App` asks for confirmation before it simulates a network partition that would lose the quorum.
import { expect, it } from "vitest";
import { getConfirmation } from "../../src/app/confirm_dialog";
import { waitFor } from "../support/clock";
import { startApp } from "./app_fixture";
import { confirmPendingDialog } from "./confirm_pending_dialog";

const WARNING = "At most 1 of 3 servers could still reach each other, and a quorum needs 2.";

/** Returns the action that cuts a server off from all other servers, in both directions. */
function isolateServer(serverId: number) {
  const body = { from: `server-${serverId}`, to: "ensemble", bidirectional: true, seconds: 30 };
  return { method: "link.cut", id: `server-${serverId}>ensemble`, body } as const;
}

/** Starts a lab that warns against isolating server 1, but not against isolating any other server. */
function startWithWarningForServer1() {
  const { app, backend, services } = startApp();
  backend.sendHello({ role: "operator", lab: true, permissions: ["link.cut"] });
  const quorum_warnings = { [isolateServer(1).id]: WARNING };
  backend.sendSnapshot("lab", { faults: {}, links: {}, processes: {}, supports_link_faults: true, quorum_warnings });
  return { app, backend, services };
}

it("requests a partition at once if it has no warning", () => {
  const { app, backend } = startWithWarningForServer1();
  app.dispatch({ type: "run-action", ...isolateServer(2) });
  expect(backend.restRequests).toEqual(["/api/links/cut"]);
});

it("requests a partition that has a warning after exactly one confirmation", async () => {
  const { app, backend, services } = startWithWarningForServer1();
  app.dispatch({ type: "run-action", ...isolateServer(1) });
  const request = { ...isolateServer(1), warning: WARNING };
  expect(services.dialogs.current).toMatchObject({ kind: "confirm", request });
  expect(getConfirmation(request, app.view())).toMatchObject({
    title: "Partition the link between server 1 and the other servers?",
    losesQuorum: true,
  });
  expect(backend.restRequests).toEqual([]);

  await confirmPendingDialog(app, services);
  expect(backend.restRequests).toEqual(["/api/links/cut"]);
});

it("asks for confirmation if the backend rejects a partition, and reports a second rejection as an error", async () => {
  const { app, backend, services } = startApp();
  backend.sendHello({ role: "operator", lab: true, permissions: ["link.cut"] });
  backend.failRequests(409, "would-lose-quorum", WARNING);
  app.dispatch({ type: "run-action", ...isolateServer(1) });
  await waitFor(() =>
    expect(services.dialogs.current).toMatchObject({
      kind: "confirm",
      request: { ...isolateServer(1), warning: WARNING },
    }),
  );
  expect(services.toasts.items).toEqual([]);
  // The backend rejects the confirmed request too.
  await confirmPendingDialog(app, services);
  await waitFor(() => expect(services.toasts.items).toHaveLength(1));
  expect(services.dialogs.current).toBeNull();
});
