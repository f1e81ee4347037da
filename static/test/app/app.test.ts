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
let topicRequests: string[];
let posts: string[];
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

function submitDialog(): void {
  const root = document.body.appendChild(document.createElement("div"));
  provideServices(root, services)(app.view());
  const dialog = root.appendChild(services.dialogs.current as ConfirmDialog);
  (dialog as unknown as { performUpdate(): void }).performUpdate();
  root.querySelector("form")!.dispatchEvent(new Event("submit", { cancelable: true }));
  root.remove();
}

const sendSnapshot = (topic: string, data: object, seq = 1) =>
  app.connection.handleFrame({ type: "snapshot", topic, epoch: 1, seq, data });
const sendHello = (fields: Partial<Hello>) =>
  app.connection.handleFrame({ type: "hello", run: "r", cluster: "demo", at: Date.now(), ...fields });
const sendHeartbeat = (received = Date.now()) =>
  app.connection.handleFrame({ type: "heartbeat", at: received, viewers: 4 }, received);

beforeEach(() => {
  history.replaceState(null, "", "/");
  topicRequests = [];
  posts = [];
  respond = () => Promise.resolve(new Response("{}", { status: 200 }));
  socketState = { kind: "open", since: Date.now() };
  store = new TopicStore((op, topic) => topicRequests.push(`${op} ${topic}`));
  store.opened();
  const router = new Router(window, (route) => app.openRoute(route));
  services = createServices({
    store,
    query: router,
    fetch: ((url: string, { method = "" }: RequestInit) => {
      posts.push(method === "POST" ? url : `${method} ${url}`);
      return respond();
    }) as typeof fetch,
    readClock: () => app.readClock(),
    dispatch: () => {},
    onChange: () => {},
  });
  ({ toasts } = services);
  options = {
    services,
    router,
    recording: sampleRecording(Date.now(), (frames = [])),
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

it("hides the successor while a question is open", () => {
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

  it("opens the application of a selected node, and closes it after the node", () => {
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
    await waitFor(() => expect(posts).toEqual(["/api/nodes/node-1/dismiss", "/api/nodes/node-2/dismiss"]));
    posts.length = 0;
    respond = () =>
      Promise.resolve(
        new Response(JSON.stringify({ problem: { code: "not-possible", message: "No.", hint: "" } }), { status: 409 }),
      );
    app.dispatch({ type: "dismiss-nodes", ids: ["node-3", "node-4"] });
    await waitFor(() => expect(toasts.items).toMatchObject([{ title: "Dismiss node-3: failed." }]));
    expect(posts).toEqual(["/api/nodes/node-3/dismiss"]);
  });

  it("dismisses nothing without permission", () => {
    app.dispatch({ type: "dismiss-nodes", ids: ["node-1"] });
    expect(posts).toEqual([]);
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
    app.dispatch({ type: "toggle-presentation" });
    expect(topicRequests).toEqual(["unsubscribe timeline", "subscribe timeline"]);
    app.dispatch({ type: "toggle-presentation" });
  });

  it("confirms killing a node but not pausing it", async () => {
    app.dispatch({ type: "run-action", method: "node.kill", id: "node-1" });
    expect(posts).toEqual([]);
    expect(services.dialogs.current).toMatchObject({ kind: "confirm", request: { method: "node.kill", id: "node-1" } });
    submitDialog();
    expect(services.dialogs.current).toBeNull();
    app.dispatch({ type: "run-action", method: "node.pause", id: "node-2" });
    expect(posts).toEqual(["/api/nodes/node-1/kill", "/api/nodes/node-2/pause"]);
  });

  describe("a partition that would lose the quorum", () => {
    const WARNING = "At most 1 of 3 servers could still reach each other, and a quorum needs 2.";
    const body = { from: "server-1", to: "ensemble", both: true, seconds: 30 };
    beforeEach(() => {
      sendHello({ role: "operator", lab: true, permissions: [...PERMISSIONS, "link.cut"] });
    });

    it("needs exactly one confirmation", () => {
      sendSnapshot("lab", {
        faults: {},
        links: {},
        processes: {},
        network: true,
        quorum_warnings: { "server-1>ensemble": WARNING },
      });
      app.dispatch({
        type: "run-action",
        method: "link.cut",
        id: "server-2>ensemble",
        body: { ...body, from: "server-2" },
      });
      expect(posts).toEqual(["/api/links/cut"]);
      app.dispatch({ type: "run-action", method: "link.cut", id: "server-1>ensemble", body });
      expect(services.dialogs.current).toMatchObject({
        kind: "confirm",
        request: {
          method: "link.cut",
          id: "server-1>ensemble",
          body,
          warning: WARNING,
        },
      });
      expect(posts).toHaveLength(1);
      expect(
        getConfirmation({ method: "link.cut", id: "server-1>ensemble", body, warning: WARNING }, app.view()),
      ).toMatchObject({
        title: "Partition the link between server 1 and the other servers?",
        losesQuorum: true,
      });
      submitDialog();
      expect(posts).toHaveLength(2);
    });

    it("is confirmed and resent with force if the bridge rejects it", async () => {
      respond = () =>
        Promise.resolve(
          new Response(JSON.stringify({ problem: { code: "would-lose-quorum", message: WARNING, hint: "" } }), {
            status: 409,
          }),
        );
      app.dispatch({ type: "run-action", method: "link.cut", id: "server-1>ensemble", body });
      await waitFor(() =>
        expect(services.dialogs.current).toMatchObject({
          kind: "confirm",
          request: {
            method: "link.cut",
            id: "server-1>ensemble",
            body,
            warning: WARNING,
          },
        }),
      );
      expect(toasts.items).toEqual([]);
      submitDialog();
      await waitFor(() => expect(toasts.items).toHaveLength(1));
      expect(services.dialogs.current).toBeNull();
    });
  });

  it("reports what was healed and what remains", async () => {
    sendHello({ role: "operator", lab: true, permissions: [...PERMISSIONS, "lab.heal"] });
    sendSnapshot("lab", { faults: {}, links: {}, processes: {}, ended: { "node-2": { at: 1, how: "killed" } } });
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
    expect(posts).toEqual([]);
  });

  it("dismisses an error when its cause ends or a retry succeeds", async () => {
    const respondWithProblem = (code: string) =>
      (respond = () =>
        Promise.resolve(
          new Response(JSON.stringify({ problem: { code, message: "Why.", hint: "" } }), { status: 503 }),
        ));
    const sendStatus = (seq: number, state: string) =>
      sendSnapshot("status", { state, since: Date.now(), cluster: "demo", epoch: 1, lab: true }, seq);
    respondWithProblem("not-possible");
    app.dispatch({ type: "run-action", method: "node.add", id: "" });
    await waitFor(() => expect(toasts.items).toHaveLength(1));
    sendStatus(2, "stale");
    respondWithProblem("not-live");
    sendHello({ role: "operator", permissions: [...PERMISSIONS, "node.dismiss"] });
    app.dispatch({ type: "dismiss-nodes", ids: ["node-3"] });
    await waitFor(() => expect(toasts.items).toHaveLength(2));
    sendStatus(3, "live");
    expect(toasts.items).toMatchObject([{ title: "Add node: failed." }]);
    respond = () => Promise.resolve(new Response("{}"));
    app.dispatch({ type: "run-action", method: "node.add", id: "" });
    await waitFor(() => expect(toasts.items).toEqual([]));
  });

  it("reports an unknown outcome as unknown", async () => {
    respond = () => Promise.reject(new TypeError("network"));
    app.dispatch({ type: "run-action", method: "node.add", id: "" });
    await waitFor(() => expect(toasts.items).toHaveLength(1));
    expect(toasts.items[0]).toMatchObject({ tone: "unknown", title: "Add node: outcome unknown." });
  });

  it("pauses without a recording and shows the latest values on resume", () => {
    app.dispatch({ type: "toggle-pause" });
    const { now } = app.view();
    sendSnapshot("diagram", buildDiagram([node(0)]), 2);
    sendSnapshot("workload", { state: "creating" });
    expect(Object.keys(app.view().diagram?.nodes ?? {})).toHaveLength(2);
    expect(app.view()).toMatchObject({ now, frozen: true, playback: { playing: false } });
    expect(store.value("workload")).toEqual({ state: "creating" });
    expect(getClockIntervalMs(app.view())).toBe(0);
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
    expect(posts).toEqual([]);
    app.dispatch({ type: "escape" });
    expect(app.view()).toMatchObject({ playback: null, connection: { state: "NO QUORUM" } });
    expect(services.znodeActions.available(["/config"])).not.toEqual([]);
  });

  it("writes the displayed time to the URL and reads it back", async () => {
    app.timeTravel.timeBar.update(app.view(), false);
    await waitFor(() => expect(app.view().recording).not.toBeNull());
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
    app.timeTravel.timeBar.update(app.view(), false);
    await waitFor(() => expect(app.view().recording).not.toBeNull());
    app.dispatch({ type: "follow-class", on: true });
    const at = Date.now() - 3_600_000;
    // The lecturer has been playing for 10 s at 10x speed.
    sendSnapshot("classroom", { admission: "open", follow_url: `/?at=${at}&play=${Date.now() - 10_000},10` });
    await waitFor(() => expect(app.view()).toMatchObject({ playback: { playing: true } }));
    await waitFor(() => expect(app.view().now).toBeGreaterThan(at + 100_300));
    expect(app.view().now).toBeLessThan(at + 200_000);
    sendSnapshot("classroom", { admission: "open", follow_url: `/?at=${at}` }, 2);
    await waitFor(() => expect(app.view()).toMatchObject({ now: at, playback: { playing: false } }));
  });

  it("notifies the class once when playback starts and once when it stops", async () => {
    const sharedUrls: string[] = [];
    vi.spyOn(services.api, "runClassroomAction").mockImplementation((_, body) => {
      sharedUrls.push((body as { url: string }).url);
      return new Promise(() => {});
    });
    sendHello({ lab: true });
    app.timeTravel.timeBar.update(app.view(), false);
    await waitFor(() => expect(app.view().recording).not.toBeNull());
    const at = Date.now() - 3_600_000;
    app.dispatch({ type: "lead-class", on: true });
    app.dispatch({ type: "seek", at });
    await waitFor(() => expect(sharedUrls).toEqual(["/", `/?at=${at}`]));
    app.dispatch({ type: "toggle-pause" });
    await waitFor(() => expect(sharedUrls.at(-1)).toMatch(/^\/\?at=\d+&play=\d+,1$/));
    await waitFor(() => expect(app.view().now).toBeGreaterThan(at + 500));
    app.dispatch({ type: "toggle-pause" });
    await waitFor(() => expect(sharedUrls.at(-1)).toBe(`/?at=${Math.ceil(app.view().now)}`));
    expect(sharedUrls).toHaveLength(4);
  });

  it("queues rapid steps to previous events", async () => {
    for (let i = 0; i < 3; i += 1) app.dispatch({ type: "step-event", direction: -1 });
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
    expect(toasts.items).toHaveLength(1);
    app.dispatch({ type: "go-live" });
    expect(toasts.items, "returning to the live view dismisses the notice").toEqual([]);
  });

  it("stops the displayed time when no data arrives", () => {
    app.view();
    const last = Date.now() - 60_000;
    sendHeartbeat(last);
    expect(app.view().connection).toMatchObject({ state: "STALE", stale: true });
    expect(app.view().now).toBeLessThan(app.view().serverNow - 50_000);
  });

  it("does not report live from a previous connection's status", () => {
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

  it("does not report live from a previous bridge run", () => {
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

  it("treats values from before a bridge outage as outdated", () => {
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
    const [input, button, inDialog, plainElement] = ["input", "button", "dialog p", "div"].map(
      (name) => document.querySelector(name) as Element,
    ) as [Element, Element, Element, Element];
    expect(press("p", input)).toBe(false);
    expect(press("Escape", input)).toBe(true);
    expect(press(" ", button)).toBe(false);
    expect(press("p", button)).toBe(true);
    expect(press(" ", plainElement)).toBe(true);
    expect(press("p", plainElement, { ctrlKey: true })).toBe(false);
    document.querySelector("dialog")?.setAttribute("open", "");
    expect(press("Escape", inDialog)).toBe(false);
    expect(press("Escape", document.body)).toBe(false);
  });

  it("map keys to commands", () => {
    const view = app.view();
    expect(getCommandForKey(" ", view)).toEqual({ type: "toggle-pause" });
    expect(getCommandForKey("/", view)).toEqual({ type: "focus-search" });
    expect(getCommandForKey("[", view)).toBeNull();
    expect(getCommandForKey("?", view)).toEqual({ type: "open-dialog", name: "keys" });
    expect(getCommandForKey("x", view)).toBeNull();
  });

  it("are listed only if the user can use them", () => {
    const listed = (): string[] =>
      getShortcutSections(app.view()).flatMap(({ shortcuts }) => shortcuts.map((item) => item.keys[0] ?? ""));
    expect(listed()).toContain("a");
    sendHello({ role: "viewer", permissions: [] });
    expect(listed()).not.toContain("a");
    for (const key of ["n", "e", "m", "F2", "Del", "Insert"]) expect(listed()).not.toContain(key);
  });

  it("do not list letter keys as znode actions in the tree", () => {
    services.permissions.paths = permissionsFromNames(["znode.set", "subtree.move", "znode.create"]);
    const getSectionTitles = (key: string) =>
      getShortcutSections(app.view())
        .filter(({ shortcuts }) => shortcuts.some((item) => item.keys[0] === key))
        .map(({ title }) => title);
    expect(getSectionTitles("m")).toEqual(["For the selected znode"]);
    expect(getSectionTitles("F2")).toEqual(["For the selected znode", "In the tree"]);
    expect(getSectionTitles("a…z")).toEqual(["In the tree"]);
    expect(getSectionTitles("e")).toEqual([]);
    services.editor.open = () => {};
    expect(getSectionTitles("e")).toEqual(getSectionTitles("m"));
  });
});

describe("the diagram's clock interval", () => {
  it("is short only during a countdown", () => {
    expect(getClockIntervalMs(app.view())).toBe(1_000);
    sendSnapshot("diagram", buildDiagram([node(0, { state: "paused", expires_at: Date.now() + 3_000 })]), 3);
    expect(getClockIntervalMs(app.view())).toBe(100);
  });
});

describe("change notifications", () => {
  /** Returns the view state as of the last notification. */
  function trackView(): () => ViewState {
    let view: ViewState;
    app = new App({ ...options, onChange: () => (view = app.view()) });
    app.start();
    sendHeartbeat();
    return () => view;
  }

  it("reports stale data when heartbeats stop, and live data when they resume", () => {
    const getView = trackView();
    const lastHeartbeatAt = Date.now() + 2_000;
    vi.advanceTimersByTime(2_000);
    sendHeartbeat();
    vi.advanceTimersByTime(HEARTBEAT_TIMEOUT_MS);
    expect(getView().connection.state).toBe("LIVE");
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

  it("switches to a new scenario's group and can be reopened", () => {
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
    expect(topicRequests.at(-1), "a run that had already started does not switch the group").toBe(openGroupRequest);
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
