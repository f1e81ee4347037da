// Tests the mode in which Zooscope shows the files of a ZooKeeper data directory instead of a live cluster.
import { html } from "lit";
import { expect, it } from "vitest";
import { getAvailablePages } from "../../../src/app/pages";
import { ShareDialog } from "../../../src/app/share_dialog";
import "../../../src/features/data_directory";
import { ConnectionMonitor } from "../../../src/live/connection_monitor";
import type { SocketState } from "../../../src/live/connection_status";
import type { Status } from "../../../src/live/protocol";
import { ServerClock } from "../../../src/live/server_clock";
import { TopicStore } from "../../../src/live/store";
import { mount, mountDialog } from "../../support/mount";

const LAST_TRANSACTION_AT = Date.UTC(2020, 2, 3, 12);
const DIRECTORY = { path: "/backup", zxid: "0x000000020000001f", at: LAST_TRANSACTION_AT };
const STATUS: Status = {
  state: "data-directory",
  since: LAST_TRANSACTION_AT,
  cluster: "backup",
  epoch: 1,
  data_directory: DIRECTORY,
};

it("shows the last transaction, the progress and the number of problems", async () => {
  const errors = [{ code: "damaged-log", message: "log.1 is damaged." }];
  const status: Status = {
    ...STATUS,
    data_directory: { ...DIRECTORY, loading: "history", percent: 42, problems: errors },
  };
  const page = await mount(html`<zs-data-directory-banner></zs-data-directory-banner>`, { view: { status } });
  // The day and the time depend on the time zone.
  expect(page.text()).toMatch(/^Data directory as of zxid 0x20000001f, 2020-03-0.* 1 problem Loading the history 42%$/);
  // A data directory has no running servers, so there is no Servers page.
  expect(getAvailablePages(page.view).map(({ name }) => name)).not.toContain("servers");

  await page.setView({ status: STATUS });
  expect(page.text()).not.toMatch(/problem|Loading/);
});

it("warns in the Share dialog that the files bypass ACLs", async () => {
  const dialog = new ShareDialog();
  const page = await mountDialog(dialog, { view: { status: STATUS } });
  expect(page.text(".note")).toContain("bypass ACLs");
});

it("stops the clock at the last transaction, except while Zooscope is unreachable", () => {
  let socket: SocketState = { kind: "open", since: Date.now() };
  const store = new TopicStore(() => {});
  const ignore = (): void => {};
  const callbacks = { onHello: ignore, onBridgeRecovered: ignore, onChange: ignore };
  const monitor = new ConnectionMonitor({
    store,
    clock: new ServerClock(),
    getSocketState: () => socket,
    ...callbacks,
  });
  store.subscribe("status", ignore);
  monitor.handleOpen();
  monitor.handleFrame({ type: "snapshot", topic: "status", epoch: 1, seq: 1, data: STATUS });
  expect([monitor.status.state, monitor.serverNow]).toEqual(["DATA DIRECTORY", LAST_TRANSACTION_AT]);

  socket = { kind: "refused", since: Date.now(), reason: "" };
  monitor.handleClose();
  expect([monitor.status.state, monitor.serverNow]).toEqual(["OFFLINE", Date.now()]);
});
