// Tests `App` without rendering it. The tests play the backend by sending WebSocket frames, dispatch the user's
// commands, and check the resulting view state.
//
// - The "bridge" is the backend process that talks to ZooKeeper.
// - A "topic" is a value that the app subscribes to, and a "snapshot" frame carries its full value.
// - The "hello" frame states the user's role and permissions. Its `run` changes when the bridge restarts.
// - A "node" is a client process. `node(0)` builds node-1, `node(1)` builds node-2, and so on.
// - A "group" is a set of nodes, such as an election. The diagram shows the main group unless the user opens another.
//   In `buildDiagram`, the main group is /election.
// - "Time travel" displays a past state, either paused or played back from the recording.
import { beforeEach, describe, expect, it, vi } from "vitest";
import type { Frame } from "../../src/api/endpoints";
import { permissionsFromNames } from "../../src/live/permissions";
import { ServerClock } from "../../src/live/server_clock";
import { HEARTBEAT_TIMEOUT_MS, type SocketState } from "../../src/live/connection_status";
import type { Hello } from "../../src/live/protocol";
import type { ViewState } from "../../src/live/view";
import { TopicStore } from "../../src/live/store";
import type { ConfirmDialog } from "../../src/app/confirm_dialog";
import { loadLab } from "../../src/app/lab_loader";
import { createServices, provideServices } from "../../src/app/services";
import type { Services } from "../../src/ui/services";
import { App, type AppOptions } from "../../src/app/app";
import { getConfirmation } from "../../src/app/confirmation";
import { isShortcutEvent } from "../../src/app/keyboard";
import { getCommandForKey, getShortcutSections } from "../../src/app/shortcuts";
import { getClockIntervalMs } from "../../src/features/overview/clock_interval";
import { Router } from "../../src/app/router";
import { ThemeSwitcher } from "../../src/ui/theme";
import type { ToastQueue } from "../../src/ui/toasts";
import { sampleRecording } from "../../gallery/recording";
import { node, buildDiagram } from "../../gallery/samples";
import { waitFor } from "../support/clock";

const PERMISSIONS = ["node.add", "node.kill", "node.pause", "server.kill"];
/** The requests sent over the WebSocket, such as "subscribe status". */
let topicRequests: string[];
/** The URLs of the REST requests. A method other than POST is included as a prefix. */
let restRequests: string[];
/** Produces the response to every REST request. */
let respond: () => Promise<Response>;
let socketState: SocketState;
/** The frames of the fake recording. */
let frames: Frame[];
let store: TopicStore;
let toasts: ToastQueue;
let app: App;
let options: AppOptions;
let services: Services;

await loadLab();

/** Renders the pending confirmation dialog, and confirms it. */
async function submitDialog(): Promise<void> {
  const root = document.body.appendChild(document.createElement("div"));
  provideServices(root, services)(app.view());
  const dialog = root.appendChild(services.dialogs.current as ConfirmDialog);
  await dialog.updateComplete;
  root.querySelector("form")!.dispatchEvent(new Event("submit", { cancelable: true }));
  root.remove();
}

/** Lets the time bar load the range of the recording, which makes time travel available. */
async function loadRecording(): Promise<void> {
  const isVisible = false;
  app.timeTravel.timeBar.update(app.view(), isVisible);
  await waitFor(() => expect(app.view().recording).not.toBeNull());
}

/** Makes every later REST request fail with this HTTP status and problem. */
function failRequests(status: number, code: string, message = "The request was rejected."): void {
  respond = () => Promise.resolve(new Response(JSON.stringify({ problem: { code, message, hint: "" } }), { status }));
}

/** Sends the value of a topic. `seq` numbers the topic's successive values. */
const sendSnapshot = (topic: string, data: object, seq = 1) =>
  app.connection.handleFrame({ type: "snapshot", topic, epoch: 1, seq, data });
const sendHello = (fields: Partial<Hello>) =>
  app.connection.handleFrame({ type: "hello", run: "r", cluster: "demo", at: Date.now(), ...fields });
const sendHeartbeat = (received = Date.now()) =>
  app.connection.handleFrame({ type: "heartbeat", at: received, viewers: 4 }, received);

// Each test starts on the overview of a live lab with two nodes, as an operator.
beforeEach(() => {
  history.replaceState(null, "", "/");
  topicRequests = [];
  restRequests = [];
  respond = () => Promise.resolve(new Response("{}", { status: 200 }));
  socketState = { kind: "open", since: Date.now() };
  store = new TopicStore((op, topic) => topicRequests.push(`${op} ${topic}`));
  store.opened();
  const router = new Router(window, (route) => app.openRoute(route));
  services = createServices({
    store,
    query: router,
    fetch: ((url: string, { method = "" }: RequestInit) => {
      restRequests.push(method === "POST" ? url : `${method} ${url}`);
      return respond();
    }) as typeof fetch,
    readClock: () => app.readClock(),
    dispatch: () => {},
    onChange: () => {},
  });
  ({ toasts } = services);
  frames = [];
  options = {
    services,
    router,
    recording: sampleRecording(Date.now(), frames),
    clock: new ServerClock(),
    getSocketState: () => socketState,
    theme: new ThemeSwitcher(document.documentElement),
    onChange: () => {},
    role: "",
  };
  app = new App(options);
  app.start();
  sendHello({ role: "operator", permissions: PERMISSIONS });
  sendHeartbeat();
  sendSnapshot("status", { state: "live", since: Date.now() - 1_000, cluster: "demo", epoch: 1, lab: true });
  sendSnapshot("diagram", buildDiagram([node(0), node(1)]));
});

it("hides the next leader while students vote on a question, so as not to reveal the answer", () => {
  sendHello({ role: "operator", permissions: PERMISSIONS, lab: true });
  sendSnapshot("diagram", { ...buildDiagram([node(0), node(1)]), next: "node-2" }, 2);
  const question = { id: "q", text: "Who is the next leader?", options: { a: "node-2" } };
  sendSnapshot("classroom", { admission: "open", question: { ...question, open: true } });
  expect(app.view().diagram!.next).toBe("");
  sendSnapshot("classroom", { admission: "open", question }, 2);
  expect(app.view().diagram!.next).toBe("node-2");
});

describe("App in presentation mode", () => {
  beforeEach(() => sessionStorage.clear());

  /** Simulates a reload in the same tab. */
  const reloadApp = (): App => {
    const reloadedApp = new App(options);
    reloadedApp.start();
    return reloadedApp;
  };

  it("keeps the mode across a reload until it is turned off", () => {
    app.dispatch({ type: "toggle-presentation" });
    expect(reloadApp().view().presentationMode).toBe(true);
    app.dispatch({ type: "toggle-presentation" });
    expect(reloadApp().view().presentationMode).toBe(false);
    // Navigating to another page also turns the mode off.
    app.dispatch({ type: "toggle-presentation" });
    app.dispatch({ type: "navigate", page: "znodes" });
    expect(reloadApp().view().presentationMode).toBe(false);
  });

  it("clears the selection on Escape, and then leaves the mode", () => {
    app.dispatch({ type: "toggle-presentation" });
    app.dispatch({ type: "select", selection: { kind: "node", id: "node-1" } });
    app.dispatch({ type: "escape" });
    expect(app.view()).toMatchObject({ presentationMode: true, selection: null });
    app.dispatch({ type: "escape" });
    expect(app.view().presentationMode).toBe(false);
  });
});

describe("App with an application list", () => {
  // Outside the lab, the overview lists the groups as applications, and a node's ID is its session ID.
  const kafka = {
    path: "/kafka",
    kind: "election",
    layout: "Kafka",
    members: [{ path: "/kafka/brokers/ids/1", session: "0x1" }],
  };
  beforeEach(() => {
    sendSnapshot("status", { state: "live", since: Date.now() - 1_000, cluster: "production", epoch: 1 }, 2);
    sendSnapshot("groups", {
      groups: { "/kafka": kafka },
      leader_history: { "/hbase": [{ leader: "hm1", since: 1, session: "0x2" }] },
    });
  });

  it("opens the application of a selected node; Escape closes first the node and then the application", () => {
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
});

describe("App", () => {
  it("restores a page's selection unless it was closed", () => {
    // The overview and the lab page can show a selected node, but the znodes page cannot.
    const node = { kind: "node", id: "node-1" } as const;
    app.dispatch({ type: "select", selection: node });
    app.dispatch({ type: "navigate", page: "znodes" });
    expect(app.view().selection).toBeNull();
    app.dispatch({ type: "navigate", page: "lab" });
    expect(app.view().selection).toEqual(node);
    app.dispatch({ type: "escape" });
    app.dispatch({ type: "navigate", page: "overview" });
    expect(app.view().selection).toBeNull();
  });

  it("dismisses dead nodes one by one and stops at the first error", async () => {
    sendHello({ role: "operator", permissions: ["node.dismiss"] });
    app.dispatch({ type: "dismiss-nodes", ids: ["node-1", "node-2"] });
    await waitFor(() => expect(restRequests).toEqual(["/api/nodes/node-1/dismiss", "/api/nodes/node-2/dismiss"]));
    restRequests.length = 0;
    failRequests(409, "not-possible");
    app.dispatch({ type: "dismiss-nodes", ids: ["node-3", "node-4"] });
    await waitFor(() => expect(toasts.items).toMatchObject([{ title: "Dismiss node-3: failed." }]));
    expect(restRequests).toEqual(["/api/nodes/node-3/dismiss"]);
  });

  it("dismisses nothing without permission", () => {
    app.dispatch({ type: "dismiss-nodes", ids: ["node-1"] });
    expect(restRequests).toEqual([]);
  });

  it("drops a removed node from the selection when navigating", () => {
    app.dispatch({ type: "select", selection: { kind: "node", id: "node-2" } });
    app.dispatch({ type: "navigate", page: "lab" });
    expect(app.view().selection).toEqual({ kind: "node", id: "node-2" });
    sendSnapshot("diagram", buildDiagram([node(0)]), 2);
    app.dispatch({ type: "navigate", page: "overview" });
    expect(app.view().selection).toBeNull();
    expect(location.search).toBe("");
  });

  it("subscribes to its topics and takes the role from the hello", () => {
    expect(topicRequests).toEqual(
      ["status", "ensemble", "groups", "alerts", "health", "workload", "summary", "diagram", "timeline"].map(
        (topic) => `subscribe ${topic}`,
      ),
    );
    expect(app.view()).toMatchObject({ role: "operator", viewers: 4, connection: { state: "LIVE" } });
  });

  it("subscribes to the timeline only while the overview is open", () => {
    topicRequests = [];
    app.dispatch({ type: "navigate", page: "znodes" });
    app.dispatch({ type: "navigate", page: "servers" });
    expect(topicRequests).toEqual(["unsubscribe timeline"]);
    // Presentation mode shows the overview.
    app.dispatch({ type: "toggle-presentation" });
    expect(topicRequests).toEqual(["unsubscribe timeline", "subscribe timeline"]);
    // Turn the mode off, because it is saved in sessionStorage and would affect later tests.
    app.dispatch({ type: "toggle-presentation" });
  });

  it("asks for confirmation before killing a node, but not before pausing it", async () => {
    app.dispatch({ type: "run-action", method: "node.kill", id: "node-1" });
    expect(restRequests).toEqual([]);
    expect(services.dialogs.current).toMatchObject({ kind: "confirm", request: { method: "node.kill", id: "node-1" } });
    await submitDialog();
    expect(services.dialogs.current).toBeNull();
    app.dispatch({ type: "run-action", method: "node.pause", id: "node-2" });
    expect(restRequests).toEqual(["/api/nodes/node-1/kill", "/api/nodes/node-2/pause"]);
  });

  describe("a partition that would lose the quorum", () => {
    const WARNING = "At most 1 of 3 servers could still reach each other, and a quorum needs 2.";
    // Cut server 1 off from all other servers, in both directions.
    const body = { from: "server-1", to: "ensemble", both: true, seconds: 30 };
    const confirmationRequest = { method: "link.cut", id: "server-1>ensemble", body, warning: WARNING } as const;
    beforeEach(() => {
      sendHello({ role: "operator", lab: true, permissions: [...PERMISSIONS, "link.cut"] });
    });

    it("needs exactly one confirmation", async () => {
      sendSnapshot("lab", {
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
      expect(restRequests).toEqual(["/api/links/cut"]);
      app.dispatch({ type: "run-action", method: "link.cut", id: "server-1>ensemble", body });
      expect(services.dialogs.current).toMatchObject({ kind: "confirm", request: confirmationRequest });
      expect(restRequests).toHaveLength(1);
      expect(getConfirmation(confirmationRequest, app.view())).toMatchObject({
        title: "Partition the link between server 1 and the other servers?",
        losesQuorum: true,
      });
      await submitDialog();
      expect(restRequests).toHaveLength(2);
    });

    it("asks for confirmation if the bridge rejects it, and reports a second rejection as an error", async () => {
      failRequests(409, "would-lose-quorum", WARNING);
      app.dispatch({ type: "run-action", method: "link.cut", id: "server-1>ensemble", body });
      await waitFor(() =>
        expect(services.dialogs.current).toMatchObject({ kind: "confirm", request: confirmationRequest }),
      );
      expect(toasts.items).toEqual([]);
      await submitDialog();
      await waitFor(() => expect(toasts.items).toHaveLength(1));
      expect(services.dialogs.current).toBeNull();
    });
  });

  it("reports what was healed and what remains", async () => {
    sendHello({ role: "operator", lab: true, permissions: [...PERMISSIONS, "lab.heal"] });
    // `ended` lists the processes that have exited.
    sendSnapshot("lab", { faults: {}, links: {}, processes: {}, ended: { "node-2": { at: 1, how: "killed" } } });
    // The response counts the links that were healed, and the processes that were resumed or started.
    respond = () => Promise.resolve(new Response(JSON.stringify({ result: "ok", links: 2, resumed: 1, started: 0 })));
    app.dispatch({ type: "run-action", method: "lab.heal", id: "" });
    await waitFor(() =>
      expect(toasts.items[0]).toMatchObject({
        title: "Healed: 2 network faults, 1 process resumed.",
        text: "node-2 has exited. Restart it under Processes.",
      }),
    );
  });

  it("ignores actions without permission", () => {
    app.dispatch({ type: "run-action", method: "node.stop", id: "node-1" });
    // @ts-expect-error There is no such action.
    app.dispatch({ type: "run-action", method: "node.explode", id: "node-1" });
    expect(services.dialogs.current).toBeNull();
    expect(restRequests).toEqual([]);
  });

  it("dismisses an error when its cause ends or a retry succeeds", async () => {
    const sendStatus = (seq: number, state: string) =>
      sendSnapshot("status", { state, since: Date.now(), cluster: "demo", epoch: 1, lab: true }, seq);
    // The first error is unrelated to the connection.
    failRequests(503, "not-possible");
    app.dispatch({ type: "run-action", method: "node.add", id: "" });
    await waitFor(() => expect(toasts.items).toHaveLength(1));
    // The second error is caused by an outage, so it is dismissed when the outage ends.
    sendStatus(2, "stale");
    failRequests(503, "not-live");
    sendHello({ role: "operator", permissions: [...PERMISSIONS, "node.dismiss"] });
    app.dispatch({ type: "dismiss-nodes", ids: ["node-3"] });
    await waitFor(() => expect(toasts.items).toHaveLength(2));
    sendStatus(3, "live");
    expect(toasts.items).toMatchObject([{ title: "Add node: failed." }]);
    // The first error remains until the same action succeeds.
    respond = () => Promise.resolve(new Response("{}"));
    app.dispatch({ type: "run-action", method: "node.add", id: "" });
    await waitFor(() => expect(toasts.items).toEqual([]));
  });

  it("reports the outcome of an action as unknown after a network error", async () => {
    respond = () => Promise.reject(new TypeError("network"));
    app.dispatch({ type: "run-action", method: "node.add", id: "" });
    await waitFor(() => expect(toasts.items).toHaveLength(1));
    expect(toasts.items[0]).toMatchObject({ tone: "unknown", title: "Add node: outcome unknown." });
  });

  it("pauses without a recording and shows the latest values on resume", () => {
    // The pause freezes the diagram with its two nodes, although one of them is then removed.
    app.dispatch({ type: "toggle-pause" });
    const { now } = app.view();
    sendSnapshot("diagram", buildDiagram([node(0)]), 2);
    sendSnapshot("workload", { state: "creating" });
    expect(Object.keys(app.view().diagram?.nodes ?? {})).toHaveLength(2);
    expect(app.view()).toMatchObject({ now, frozen: true, playback: { playing: false } });
    // The workload had no value when the page was paused, so its first value is displayed.
    expect(store.value("workload")).toEqual({ state: "creating" });
    expect(getClockIntervalMs(app.view()), "the diagram's clock must stop").toBe(0);
    app.dispatch({ type: "toggle-pause" });
    expect(Object.keys(app.view().diagram?.nodes ?? {})).toHaveLength(1);
    expect(app.view().playback).toBeNull();
  });

  it("disables actions during time travel but still reports the live status", () => {
    services.permissions.paths = permissionsFromNames(["znode.set", "znode.create"]);
    app.dispatch({ type: "toggle-pause" });
    sendSnapshot("status", { state: "no-quorum", since: Date.now(), cluster: "demo", epoch: 1 }, 2);
    expect(app.view()).toMatchObject({
      connection: { state: "LIVE" },
      playback: { liveStatus: { state: "NO QUORUM" } },
    });
    expect(app.view().permissions.size).toBe(0);
    expect(services.znodeActions.available(["/config"])).toEqual([]);
    app.dispatch({ type: "run-action", method: "node.pause", id: "node-2" });
    expect(restRequests).toEqual([]);
    app.dispatch({ type: "escape" });
    expect(app.view()).toMatchObject({ playback: null, connection: { state: "NO QUORUM" } });
    expect(services.znodeActions.available(["/config"])).not.toEqual([]);
  });

  it("writes the displayed time to the URL and reads it back", async () => {
    await loadRecording();
    const at = Date.now() - 3_600_000;
    app.dispatch({ type: "seek", at });
    await waitFor(() => expect(location.search).toBe(`?at=${at}`));
    app.dispatch({ type: "navigate", page: "znodes" });
    expect(location.search).toBe(`?at=${at}`);
    app.dispatch({ type: "go-live" });
    expect(location.search).toBe("");
    app.openRoute({ page: "overview", selection: null, at });
    expect(location.search).toBe(`?at=${at}`);
    await waitFor(() => expect(app.view().now).toBe(at));
    expect(location.search).toBe(`?at=${at}`);
  });

  it("follows the lecturer's playback and stops with it", async () => {
    sendHello({ role: "viewer", permissions: [], lab: true });
    await loadRecording();
    app.dispatch({ type: "follow-class", on: true });
    const at = Date.now() - 3_600_000;
    // The lecturer started to play from `at` 10 s ago, at 10x speed.
    const elapsedMs = 10_000;
    const speed = 10;
    const lecturerTime = at + elapsedMs * speed;
    sendSnapshot("classroom", { admission: "open", follow_url: `/?at=${at}&play=${Date.now() - elapsedMs},${speed}` });
    await waitFor(() => expect(app.view()).toMatchObject({ playback: { playing: true } }));
    // The follower joins at the lecturer's time and keeps playing. The two margins are arbitrary.
    await waitFor(() => expect(app.view().now).toBeGreaterThan(lecturerTime + 300));
    expect(app.view().now).toBeLessThan(lecturerTime + 100_000);
    // The lecturer pauses at `at`.
    sendSnapshot("classroom", { admission: "open", follow_url: `/?at=${at}` }, 2);
    await waitFor(() => expect(app.view()).toMatchObject({ now: at, playback: { playing: false } }));
  });

  it("shares the lecturer's URL with the students once when playback starts and once when it stops", async () => {
    const sharedUrls: string[] = [];
    vi.spyOn(services.api, "runClassroomAction").mockImplementation((_, body) => {
      sharedUrls.push((body as { url: string }).url);
      return new Promise(() => {});
    });
    sendHello({ lab: true });
    await loadRecording();
    const at = Date.now() - 3_600_000;
    app.dispatch({ type: "lead-class", on: true });
    app.dispatch({ type: "seek", at });
    await waitFor(() => expect(sharedUrls).toEqual(["/", `/?at=${at}`]));
    // Start the playback. The URL gains "play=START_TIME,SPEED".
    app.dispatch({ type: "toggle-pause" });
    await waitFor(() => expect(sharedUrls.at(-1)).toMatch(/^\/\?at=\d+&play=\d+,1$/));
    await waitFor(() => expect(app.view().now).toBeGreaterThan(at + 500));
    app.dispatch({ type: "toggle-pause" });
    await waitFor(() => expect(sharedUrls.at(-1)).toBe(`/?at=${Math.ceil(app.view().now)}`));
    expect(sharedUrls).toHaveLength(4);
  });

  it("queues rapid steps to previous events", async () => {
    for (let i = 0; i < 3; i += 1) app.dispatch({ type: "step-event", direction: -1 });
    // The sample recording has events 19, 12.5, 8.1 and 2 hours ago.
    const thirdLastEventAt = Date.now() - 12.5 * 3_600_000;
    await waitFor(() => expect(Math.abs(app.view().now - thirdLastEventAt)).toBeLessThan(60_000));
  });

  it("shows the main group at a time before the open group existed", async () => {
    const at = Date.now() - 3_600_000;
    frames.push({
      at: at - 1_000,
      topic: "diagram",
      data: JSON.parse(JSON.stringify({ ...buildDiagram([node(0)]), group: "/election" })),
    });
    app.dispatch({ type: "open-group", path: "/class" });
    app.dispatch({ type: "seek", at });
    await waitFor(() => expect(app.view().diagram?.group).toBe("/election"));
    expect(app.view().group).toBe("/class");
  });

  it("explains an invalid or future time and shows the live view", async () => {
    app.openRoute({ page: "overview", selection: null, at: NaN });
    expect(toasts.items.at(-1)?.title).toBe("The URL has an invalid timestamp.");
    expect(app.view().playback).toBeNull();
    app.openRoute({ page: "overview", selection: null, at: Date.now() + 3_600_000 });
    await waitFor(() => expect(toasts.items.at(-1)?.title).toContain("is in the future."));
    expect(app.view().playback).toBeNull();
    expect(location.search).toBe("");
    expect(toasts.items, "the second notice must replace the first").toHaveLength(1);
    app.dispatch({ type: "go-live" });
    expect(toasts.items, "returning to the live view must dismiss the notice").toEqual([]);
  });

  it("stops the displayed time when no data arrives", () => {
    // The time stops only if the data was once current. Reading the view while it is live records that it was.
    app.view();
    const lastHeartbeatAt = Date.now() - 60_000;
    sendHeartbeat(lastHeartbeatAt);
    expect(app.view().connection).toMatchObject({ state: "STALE", stale: true });
    // `serverNow` keeps running, while `now` stays at the last heartbeat, 60 s earlier.
    const toleranceMs = 10_000;
    expect(app.view().serverNow - app.view().now).toBeGreaterThan(60_000 - toleranceMs);
  });

  it("is not live after a reconnect until the status and the diagram have been received again", () => {
    socketState = { kind: "waiting", since: Date.now(), retryAt: Date.now() + 300, reason: "Gone." };
    app.connection.handleClose();
    expect(app.view().connection.state).toBe("OFFLINE");
    socketState = { kind: "open", since: Date.now() };
    store.opened();
    sendHeartbeat();
    expect(app.view().connection.state).toBe("CONNECTING");
    sendSnapshot("status", { state: "live", since: 0, cluster: "demo", epoch: 2 });
    expect(app.view().connection).toMatchObject({ state: "CONNECTING", stale: true });
    sendSnapshot("diagram", buildDiagram([node(0)]));
    expect(app.view().connection).toMatchObject({ state: "LIVE", stale: false });
  });

  it("is not live after a bridge restart until the new bridge reports that it is", () => {
    app.connection.handleFrame({ type: "heartbeat", at: Date.now(), bridge: "down", since: Date.now() });
    expect(app.view().connection.state).toBe("BRIDGE DOWN");
    sendHello({ run: "r2", role: "operator", permissions: PERMISSIONS });
    sendHeartbeat();
    expect(app.view().connection).toMatchObject({ state: "CONNECTING", stale: true });
    sendSnapshot("diagram", buildDiagram([node(0)]));
    expect(app.view().connection.state).toBe("CONNECTING");
    sendSnapshot("status", { state: "connecting", since: Date.now(), cluster: "demo", epoch: 0 });
    expect(app.view().connection.state).toBe("CONNECTING");
    sendSnapshot("status", { state: "live", since: Date.now(), cluster: "demo", epoch: 1 }, 2);
    expect(app.view().connection.state).toBe("LIVE");
  });

  it("is not live after a bridge outage until the status and the diagram have been received again", () => {
    app.connection.handleFrame({ type: "heartbeat", at: Date.now(), bridge: "down", since: Date.now() });
    sendHeartbeat();
    expect(app.view().connection.state).toBe("CONNECTING");
    sendSnapshot("status", { state: "live", since: Date.now(), cluster: "demo", epoch: 1 });
    sendSnapshot("diagram", buildDiagram([node(0)]));
    expect(app.view().connection.state).toBe("LIVE");
  });

  it("stays live when only the permissions change", () => {
    sendHello({ role: "viewer", user: "bob", read_only: true });
    expect(app.view()).toMatchObject({ role: "viewer", user: "bob", readOnly: true, connection: { state: "LIVE" } });
  });

  it("keeps the selection in the URL", () => {
    app.dispatch({ type: "select", selection: { kind: "node", id: "node-2" } });
    expect(location.search).toBe("?node=node-2");
    app.dispatch({ type: "navigate", page: "znodes" });
    expect(location.pathname + location.search).toBe("/znodes");
    app.dispatch({ type: "navigate", page: "overview" });
    expect(app.view().selection).toEqual({ kind: "node", id: "node-2" });
    app.dispatch({ type: "escape" });
    expect(location.search).toBe("");
  });

  it("switches the diagram to another group", () => {
    app.dispatch({ type: "open-group", path: "/app/lock" });
    expect(topicRequests.slice(-2)).toEqual(["unsubscribe diagram", "subscribe diagram?group=%2Fapp%2Flock"]);
    expect(app.view().diagram).toBeNull();
  });
});

describe("keyboard shortcuts", () => {
  /** Presses a key on `target`, and returns whether that counts as a shortcut. */
  const press = (key: string, target: Element, eventOptions: KeyboardEventInit = {}) => {
    let isShortcut = false;
    const listen = (event: Event) => (isShortcut = isShortcutEvent(event as KeyboardEvent));
    window.addEventListener("keydown", listen, { once: true });
    target.dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true, cancelable: true, ...eventOptions }));
    window.removeEventListener("keydown", listen);
    return isShortcut;
  };

  it("ignore typing, button presses and modifier keys", () => {
    document.body.innerHTML = "<input><button></button><dialog><p></p></dialog><div></div>";
    const input = document.querySelector("input")!;
    const button = document.querySelector("button")!;
    const inDialog = document.querySelector("dialog p")!;
    const plainElement = document.querySelector("div")!;
    expect(press("p", input)).toBe(false);
    expect(press("Escape", input)).toBe(true);
    expect(press(" ", button)).toBe(false);
    expect(press("p", button)).toBe(true);
    expect(press(" ", plainElement)).toBe(true);
    expect(press("p", plainElement, { ctrlKey: true })).toBe(false);
    // While a dialog is open, Escape belongs to the dialog.
    document.querySelector("dialog")?.setAttribute("open", "");
    expect(press("Escape", inDialog)).toBe(false);
    expect(press("Escape", document.body)).toBe(false);
  });

  it("map keys to commands", () => {
    const view = app.view();
    expect(getCommandForKey(" ", view)).toEqual({ type: "toggle-pause" });
    expect(getCommandForKey("/", view)).toEqual({ type: "focus-search" });
    // "[" goes to the previous entry of the summary, but no summary has been received.
    expect(getCommandForKey("[", view)).toBeNull();
    expect(getCommandForKey("?", view)).toEqual({ type: "open-dialog", name: "keys" });
    expect(getCommandForKey("x", view)).toBeNull();
  });

  it("are listed only if the user can use them", () => {
    const listed = (): string[] =>
      getShortcutSections(app.view()).flatMap(({ shortcuts }) => shortcuts.map((item) => item.keys[0] ?? ""));
    // "a" adds a node.
    expect(listed()).toContain("a");
    sendHello({ role: "viewer", permissions: [] });
    expect(listed()).not.toContain("a");
    // These keys change znodes.
    for (const key of ["n", "e", "m", "F2", "Del", "Insert"]) expect(listed()).not.toContain(key);
  });

  /** Returns the titles of the sections of the shortcut list that include a key. */
  const getSectionTitles = (key: string) =>
    getShortcutSections(app.view())
      .filter(({ shortcuts }) => shortcuts.some((item) => item.keys[0] === key))
      .map(({ title }) => title);

  it("do not list letter keys as znode actions in the tree", () => {
    // In the tree, typing letters ("a…z") jumps to a name. So "m" (move) does not work there, but F2 does.
    services.permissions.paths = permissionsFromNames(["znode.set", "subtree.move", "znode.create"]);
    expect(getSectionTitles("m")).toEqual(["For the selected znode"]);
    expect(getSectionTitles("F2")).toEqual(["For the selected znode", "In the tree"]);
    expect(getSectionTitles("a…z")).toEqual(["In the tree"]);
  });

  it("list the edit key only once an editor is available", () => {
    services.permissions.paths = permissionsFromNames(["znode.set", "subtree.move", "znode.create"]);
    expect(getSectionTitles("e")).toEqual([]);
    services.editor.open = () => {};
    expect(getSectionTitles("e")).toEqual(["For the selected znode"]);
  });
});

describe("the diagram's clock interval", () => {
  it("is short only while a node's session counts down to its expiry", () => {
    expect(getClockIntervalMs(app.view())).toBe(1_000);
    sendSnapshot("diagram", buildDiagram([node(0, { state: "paused", expires_at: Date.now() + 3_000 })]), 2);
    expect(getClockIntervalMs(app.view())).toBe(100);
  });
});

describe("change notifications", () => {
  /**
   * Starts a new app. The returned function gives the view state as of the app's last `onChange` call, so it returns
   * the same object until there is another call.
   */
  function trackView(): () => ViewState {
    let view: ViewState;
    app = new App({ ...options, onChange: () => (view = app.view()) });
    app.start();
    sendHeartbeat();
    return () => view;
  }

  it("reports stale data when heartbeats stop, and live data when they resume", () => {
    const getView = trackView();
    // A heartbeat that arrives before the timeout restarts it.
    vi.advanceTimersByTime(HEARTBEAT_TIMEOUT_MS - 1_000);
    const lastHeartbeatAt = Date.now();
    sendHeartbeat();
    vi.advanceTimersByTime(HEARTBEAT_TIMEOUT_MS);
    expect(getView().connection.state).toBe("LIVE");
    // The app checks for missing heartbeats shortly after the timeout.
    vi.advanceTimersByTime(100);
    expect(getView()).toMatchObject({ connection: { state: "STALE" }, now: lastHeartbeatAt });
    sendHeartbeat();
    expect(getView().connection.state).toBe("LIVE");
  });

  it("reports a new summary at once on the overview, and within a second on other pages", () => {
    const getView = trackView();
    sendSnapshot("summary", { entries: {}, order: [] });
    expect(getView().summary).not.toBeNull();
    app.dispatch({ type: "navigate", page: "znodes" });
    const view = getView();
    sendSnapshot("summary", { entries: {}, order: [] }, 2);
    expect(getView()).toBe(view);
    vi.advanceTimersByTime(1_000);
    expect(getView()).not.toBe(view);
  });

  it("reports a heartbeat only if its content has changed", () => {
    const getView = trackView();
    const view = getView();
    sendHeartbeat();
    expect(getView()).toBe(view);
    app.connection.handleFrame({ type: "heartbeat", at: Date.now(), viewers: 5 });
    expect(getView().viewers).toBe(5);
  });

  it("reports a new zxid within a second", () => {
    const getView = trackView();
    for (const seq of [2, 3])
      sendSnapshot("status", { state: "live", since: 0, cluster: "demo", zxid: `0x${seq}` }, seq);
    vi.advanceTimersByTime(1_000);
    expect(getView().status?.zxid).toBe("0x3");
  });
});

describe("the open group", () => {
  const group = (path: string) => ({ path, kind: "election", layout: "course", members: [], leader: "" });
  const sendGroups = (seq: number, ...paths: string[]) =>
    sendSnapshot("groups", { groups: Object.fromEntries(paths.map((path) => [path, group(path)])) }, seq);

  it("falls back to the main group when it is deleted", () => {
    sendGroups(1, "/election", "/election_herd");
    app.dispatch({ type: "open-group", path: "/election_herd" });
    expect(topicRequests.at(-1)).toBe("subscribe diagram?group=%2Felection_herd");
    sendSnapshot("diagram?group=%2Felection_herd", { ...buildDiagram([]), group: "/election_herd" });
    sendGroups(2, "/election");
    expect(topicRequests.at(-1)).toBe("subscribe diagram");
    expect(toasts.items.at(-1)).toMatchObject({ title: "/election_herd no longer exists." });
    sendSnapshot("diagram", buildDiagram([node(0), node(1)]), 2);
    expect(app.view().diagram?.group).toBe("/election");
    expect(location.search).toBe("");
  });

  it("is replaced by the main group when a scenario starts, and can be reopened during the scenario", () => {
    const sendScenario = (seq: number, startedAt: number) =>
      sendSnapshot(
        "scenario",
        {
          available: {},
          order: [],
          current: {
            name: "kill-leader",
            title: "Kill the leader",
            user: "ann",
            started_at: startedAt,
            state: "running",
          },
        },
        seq,
      );
    const openGroupRequest = "subscribe diagram?group=%2Fstudents%2Felection";
    sendHello({ role: "operator", permissions: PERMISSIONS, lab: true });
    sendGroups(1, "/election", "/students/election");
    app.dispatch({ type: "open-group", path: "/students/election" });
    sendScenario(1, 100);
    expect(topicRequests.at(-1), "a scenario that was already running must not switch the group").toBe(
      openGroupRequest,
    );
    // A later start time means that a new scenario has started.
    sendScenario(2, 200);
    expect(topicRequests.at(-1)).toBe("subscribe diagram");
    expect(location.search).toBe("");
    app.dispatch({ type: "open-group", path: "/students/election" });
    sendScenario(3, 200);
    expect(topicRequests.at(-1)).toBe(openGroupRequest);
  });

  it("is written to the URL and restored from it", () => {
    sendGroups(1, "/election", "/service_registry");
    app.dispatch({ type: "open-group", path: "/service_registry" });
    expect(location.search).toBe("?group=%2Fservice_registry");
    app.dispatch({ type: "select", selection: { kind: "server", id: "1" } });
    expect(location.search).toBe("?group=%2Fservice_registry&server=1");
    app.openRoute({ page: "overview", selection: null });
    expect(topicRequests.at(-1)).toBe("subscribe diagram");
    app.openRoute({ page: "overview", selection: null, group: "/service_registry" });
    expect(topicRequests.at(-1)).toBe("subscribe diagram?group=%2Fservice_registry");
  });
});
