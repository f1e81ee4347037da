// Renders the whole application from sample data, without a backend, so that its design can be reviewed.
//
// Query parameters choose what is shown. The comments below that start with "&" describe them.
// Example: ?sample=failover&theme=dark&dialog=keys&page=znodes&presentation
import "../src/ui/styles/buttons.css";
import "../src/ui/styles/tokens.css";
import type { ActionMethod } from "../src/api/actions";
import { ConfirmDialog } from "../src/app/confirm_dialog";
import { loadLab } from "../src/app/lab_loader";
import { ShareDialog } from "../src/app/share_dialog";
import { ShortcutsDialog } from "../src/app/shortcuts_dialog";
import { NO_TABS, updateTabs } from "../src/app/inspector_tabs";
import { listenForShortcuts } from "../src/app/keyboard";
import { findAction } from "../src/features/overview";
import { PAGES } from "../src/app/pages";
import { Player } from "../src/playback/player";
import { Shell } from "../src/app/shell";
import { TimeBarModel } from "../src/playback/time_bar_model";
import { Router } from "../src/app/router";
import { createServices, provideServices } from "../src/app/services";
import type { Workload } from "../src/live/protocol";
import type { ZnodeActionId, Command, Selection, ViewState } from "../src/live/view";
import { focusTreeSearch } from "../src/features/tree";
import { currentTargets } from "../src/features/znodes";
import { ReconfigDialog } from "../src/features/ensemble";
import { sampleSessions, previewExpiry, querySessions, watchesHandler } from "./sessions";
import { classroom } from "./classroom";
import { FakeTree } from "./fake_tree";
import { reconfigPreviewHandler } from "./reconfig_preview";
import { ZNODE_PERMISSIONS } from "./fake_api";
import { JobDialog } from "../src/features/jobs";
import { createSampleApi } from "./sample_api";
import { sampleRecording } from "./recording";
import { NOW, sample, SAMPLES, workload } from "./samples";
import { ALERTS, feedChartsAndAlerts, type ChartSample } from "./charts_and_alerts";
import { feedHealth, HEALTH_SAMPLES } from "./health";
import { SCENARIOS } from "./scenarios";

await loadLab();

const query = new URLSearchParams(location.search);
const { dataset } = document.documentElement;
dataset["theme"] = query.get("theme") ?? "light";

const root = document.getElementById("app") as HTMLElement;
const sampleView = sample(query.get("sample") ?? Object.keys(SAMPLES)[0] ?? "", {
  width: innerWidth,
  height: innerHeight,
});
const page = PAGES.find(({ name }) => name === query.get("page"))?.name ?? "overview";
const tree = FakeTree.sample(() => NOW);
// &sessions=40 sets the number of sessions, and &no-admin-server simulates a cluster without AdminServer.
const hasAdminServer = !query.has("no-admin-server");
const sessions = sampleSessions(Number(query.get("sessions") ?? 3), { hasAdminServer });
tree.getOtherTopic = (name, params) => {
  if (name === "sessions") return querySessions(sessions, params, { hasAdminServer });
  if (name === "session") return previewExpiry(sessions, params.get("id") ?? "");
  return null;
};
// A store holds topics, the values that components subscribe to. These three pages need the sample's store. The other
// pages use the store of the fake znode tree.
const store = page === "servers" || page === "alerts" || page === "lab" ? sampleView.store : tree.store;
// &plots=full|gaps|young|empty|problem|average&servers=7&alerts=quiet|firing&span=24h fills the charts and alerts.
if (query.has("plots"))
  feedChartsAndAlerts(
    store,
    Number(query.get("servers") ?? 3),
    query.get("plots") as ChartSample,
    ALERTS[query.get("alerts") ?? "quiet"]!,
  );
// &refuse=CODE makes every write fail with that problem code.
const api = createSampleApi(query.get("refuse"));
api.handlers.unshift(watchesHandler);
const services = createServices({
  store,
  query: new Router(window, () => {}),
  fetch: api.fetch,
  readClock: () => ({ now: view.now, serverNow: view.serverNow }),
  dispatch,
  onChange: () => requestAnimationFrame(draw),
});
const { toasts, dialogs, znodeActions, znodeSelection } = services;
// &group=/kafka opens an application.
let view: ViewState = {
  ...sampleView,
  group: query.get("group") ?? "",
  store,
  dispatch,
  page,
  presentationMode: query.has("presentation"),
};
// &clusters=production,staging fills the cluster switcher. The first is the current cluster.
const clusterNames = query.get("clusters")?.split(",") ?? [];
view = {
  ...view,
  clusters: clusterNames.map((name, index) => ({
    name,
    title: name,
    label: "",
    state: "LIVE",
    isCurrent: index === 0,
  })),
};
// &health=healthy|scanning|failing fills the Health page, the banner and the findings in the inspector.
if (query.has("health")) {
  feedHealth(store, HEALTH_SAMPLES[query.get("health") as keyof typeof HEALTH_SAMPLES]);
  view = { ...view, permissions: new Set([...view.permissions, "health.scan", "health.security", "health.silence"]) };
}
// &scenario=running shows a scenario run, on the lab page and next to the diagram.
const scenario = SCENARIOS[query.get("scenario") ?? ""];
if (scenario) {
  store.subscribe("scenario", () => {});
  store.handleFrame({ type: "snapshot", topic: "scenario", epoch: 1, seq: 1, data: { ...scenario() } });
  view = { ...view, permissions: new Set([...view.permissions, "scenario.run"]) };
}
// &page=classroom&phones=200 shows a class of 200 students. These parameters can be added:
// - &asked=open|closed|answered adds a question.
// - &own=maple names the user's own phone.
// - &lecturer makes the user the lecturer.
// - &follow shows that the lecturer is presenting.
if (query.has("phones")) {
  const participation = {
    phone: query.get("own") ?? "",
    question: "",
    answer: "",
    address: "http://192.168.1.20:8000/invite/3vT0cZxk2Qy8mB5nR7wJ4hLp6sDf1aGe",
  };
  view = {
    ...view,
    classroom: classroom(NOW, Number(query.get("phones")), query.get("asked")),
    participation,
    following: {
      isLeading: query.has("lecturer") && query.has("follow"),
      isFollowing: false,
      url: query.has("follow") ? "/classroom" : "",
    },
    permissions: new Set(query.has("lecturer") ? ["scenario.run"] : []),
    status: { ...view.status!, lab: true },
  };
}
let tabs = updateTabs(NO_TABS, view.selection);

const publishView = provideServices(root, services);
const recording = sampleRecording(NOW);
const timeBar = new TimeBarModel(
  recording,
  new Player({
    store,
    recording,
    getServerNow: () => NOW,
    onChange: () => requestAnimationFrame(draw),
    onReachedLive: () => {},
    onError: () => {},
  }),
  () => requestAnimationFrame(draw),
);

const shell = new Shell(timeBar);

/** Reports an unknown outcome, because the gallery has no cluster to run the action on. */
function showUnknownOutcome(method: string, id: string): void {
  toasts.add(
    "unknown",
    `${method} ${id}: outcome unknown.`,
    "No response from the server. The action may or may not have been applied. Check before you retry.",
  );
}

/** A simplified stand-in for `App.dispatch`, which applies a command to `view`. */
function dispatch(command: Command): void {
  if (command.type === "select" || command.type === "close-inspector") {
    const selection = command.type === "select" ? command.selection : null;
    tabs = updateTabs(tabs, selection);
    view = { ...view, selection };
  } else if (command.type === "open-group") view = { ...view, group: command.path };
  else if (command.type === "show-event-chain") view = { ...view, eventChainId: command.id };
  else if (command.type === "navigate") view = { ...view, page: command.page };
  else if (command.type === "toggle-presentation") view = { ...view, presentationMode: !view.presentationMode };
  else if (command.type === "toggle-theme") dataset["theme"] = dataset["theme"] === "dark" ? "light" : "dark";
  else if (command.type === "toggle-pause" || command.type === "seek")
    view = {
      ...view,
      playback: { playing: false, liveStatus: view.connection },
      now: command.type === "seek" ? command.at : view.now,
    };
  else if (command.type === "focus-search") focusTreeSearch();
  else if (command.type === "escape" && !znodeActions.closeMenu()) dispatch({ type: "close-inspector" });
  else if (command.type === "go-live") view = { ...view, playback: null, now: view.serverNow };
  else if (command.type === "open-dialog")
    dialogs.open(
      command.name === "keys"
        ? new ShortcutsDialog()
        : new ShareDialog(() =>
            Promise.resolve({ url: "http://192.168.1.20:8000/invite/3vT0cZxk2Qy8mB5nR7wJ4hLp6sDf1aGe", problem: null }),
          ),
    );
  else if (command.type === "znode-action")
    znodeActions.run(command.action, currentTargets(view, znodeSelection), view);
  else if (command.type === "run-action" && findAction(command.method)?.needsConfirmation)
    dialogs.open(new ConfirmDialog(command, () => showUnknownOutcome(command.method, command.id)));
  requestAnimationFrame(draw);
}

function draw(): void {
  // Time travel becomes available once the time bar has loaded its overview of the recording.
  view = { ...view, recording: timeBar.overview && recording };
  shell.tabs = tabs;
  publishView(view);
  if (!shell.isConnected) root.append(shell);
}

listenForShortcuts(() => view);
window.addEventListener("resize", () => {
  view = { ...view, width: innerWidth, height: innerHeight };
  draw();
});

// &workload shows a running workload, &workload=wrong one that fails its check, and &workload=done a finished one.
const workloadVariant = query.get("workload");
if (workloadVariant !== null) {
  view = {
    ...view,
    permissions: new Set([...view.permissions, "workload.run"]),
    status: { ...view.status!, lab: true },
  };
  const value = buildWorkload(workloadVariant);
  store.subscribe("workload", () => requestAnimationFrame(draw));
  // The delay lets the fake tree respond to its subscriptions first.
  setTimeout(() => store.handleFrame({ type: "snapshot", topic: "workload", epoch: 1, seq: 9, data: value }), 50);
}
// &select=/config, &select=1 and &select=node-3 select a znode, a server and a client process, respectively.
const selectedId = query.get("select");
if (selectedId) dispatch({ type: "select", selection: parseSelection(selectedId) });
// &dialog=keys|share opens that dialog.
if (query.get("dialog") === "keys" || query.get("dialog") === "share")
  dispatch({ type: "open-dialog", name: query.get("dialog") as "keys" | "share" });
// &act=server.kill+1 opens the confirmation dialog for an action, given as its method and its target.
const actionParts = query.get("act")?.split(" ");
if (actionParts) dispatch({ type: "run-action", method: actionParts[0] as ActionMethod, id: actionParts[1] ?? "" });
// &toast shows an error notification.
if (query.has("toast"))
  toasts.add(
    "problem",
    "Kill server 1: failed.",
    "Without server 1, only 1 of 3 servers would be up, and a quorum needs 2. Writes would fail until a " +
      "server is restarted. Start another server first, or confirm to proceed anyway.",
  );
draw();

// &may grants write permissions. These parameters can be added:
// - &action=create&on=/a,/b opens the dialog of that action for those znodes.
// - &action=menu|reconfig|tray opens the context menu, the reconfiguration dialog or the list of jobs.
// - &job=1 opens the dialog of the job at that index.
if (query.has("may")) void showZnodeActions();

function buildWorkload(variant: string): Workload {
  if (variant === "") return workload(view.diagram);
  if (variant === "wrong")
    return workload(view.diagram, { violation_count: 1, violations: [{ task: 741, kind: "twice", at: NOW }] });
  return workload(null, { state: "done", created: 5_000, done: 5_000, checked: 5_000, waiting: 0, rate: 0 });
}

/** Parses a znode's path, a server's ID or the name of a node (a client process). */
function parseSelection(id: string): Selection {
  if (id.startsWith("/")) return { kind: "znode", path: id };
  return /^\d/.test(id) ? { kind: "server", id } : { kind: "node", id };
}

async function showZnodeActions(): Promise<void> {
  await services.permissions.load(ZNODE_PERMISSIONS);
  view = { ...view, pathPermissions: services.permissions.paths };
  const paths = (query.get("on") ?? "/config").split(",");
  const targets = paths.map((path) => ({
    path,
    children: path === "/config" ? 5 : 0,
    ephemeral: false,
    unreadable: false,
  }));
  const action = query.get("action");
  view = {
    ...view,
    permissions: new Set([...view.permissions, "ensemble.reconfig", "server.add", "server.remove", "server.wipe"]),
  };
  api.handlers.unshift(reconfigPreviewHandler(query.get("refuse") ?? ""));
  if (paths.length > 1)
    for (const path of paths) znodeSelection.toggle({ path, version: 0, czxid: "0x1", children: 0 });
  if (action === "menu") znodeActions.openMenu(view, targets, { x: Number(query.get("x") ?? 300), y: 320 }, null);
  else if (action === "reconfig") services.dialogs.open(new ReconfigDialog());
  else if (action === "tray") services.jobs.setTrayOpen(true);
  else if (action) znodeActions.run(action as ZnodeActionId, targets, view);
  // Without &job, the index is NaN, which matches no job.
  const job = services.jobs.all[Number(query.get("job") ?? NaN)];
  if (job) dialogs.open(new JobDialog(job.id, { isNew: false }));
  requestAnimationFrame(draw);
}
