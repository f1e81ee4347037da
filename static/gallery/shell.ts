// Renders the whole application from sample data, without a backend, so that its design can be reviewed.
//
// Query parameters choose what is shown. The comments below that start with "&" describe them. The file first creates
// the fake backend and the page, and then calls one `show…` function for each optional feature.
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

const INVITE_URL = "http://192.168.1.20:8000/invite/3vT0cZxk2Qy8mB5nR7wJ4hLp6sDf1aGe";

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
// &clusters=production,staging fills the cluster switcher. The first is the current cluster.
const clusterNames = query.get("clusters")?.split(",") ?? [];
/** The state that the page renders. The functions below replace it, and `draw` publishes it to the components. */
let view: ViewState = {
  ...sampleView,
  group: query.get("group") ?? "",
  store,
  dispatch,
  page,
  presentationMode: query.has("presentation"),
  clusters: clusterNames.map((name, index) => ({
    name,
    title: name,
    label: "",
    state: "LIVE",
    isCurrent: index === 0,
  })),
};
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

if (query.has("health")) showHealth();
if (query.has("scenario")) showScenario();
if (query.has("phones")) showClassroom();
if (query.has("workload")) showWorkload();
replayInteractions();
draw();
if (query.has("may")) void showWriteActions();

listenForShortcuts(() => view);
window.addEventListener("resize", () => {
  view = { ...view, width: innerWidth, height: innerHeight };
  draw();
});

function draw(): void {
  // Time travel becomes available once the time bar has loaded its overview of the recording.
  view = { ...view, recording: timeBar.overview && recording };
  shell.tabs = tabs;
  publishView(view);
  if (!shell.isConnected) root.append(shell);
}

/** A simplified stand-in for `App.dispatch`, which applies a command to `view`. */
function dispatch(command: Command): void {
  switch (command.type) {
    case "select":
      select(command.selection);
      break;
    case "close-inspector":
      select(null);
      break;
    case "escape": {
      const wasMenuOpen = znodeActions.closeMenu();
      if (!wasMenuOpen) select(null);
      break;
    }
    case "open-group":
      view = { ...view, group: command.path };
      break;
    case "show-event-chain":
      view = { ...view, eventChainId: command.id };
      break;
    case "navigate":
      view = { ...view, page: command.page };
      break;
    case "toggle-presentation":
      view = { ...view, presentationMode: !view.presentationMode };
      break;
    case "toggle-theme":
      dataset["theme"] = dataset["theme"] === "dark" ? "light" : "dark";
      break;
    case "toggle-pause":
      pauseAt(view.now);
      break;
    case "seek":
      pauseAt(command.at);
      break;
    case "go-live":
      view = { ...view, playback: null, now: view.serverNow };
      break;
    case "focus-search":
      focusTreeSearch();
      break;
    case "open-dialog":
      dialogs.open(command.name === "keys" ? new ShortcutsDialog() : new ShareDialog(fetchSampleInvite));
      break;
    case "znode-action":
      znodeActions.run(command.action, currentTargets(view, znodeSelection), view);
      break;
    case "run-action":
      if (findAction(command.method)?.needsConfirmation)
        dialogs.open(new ConfirmDialog(command, () => showUnknownOutcome(command.method, command.id)));
      break;
  }
  requestAnimationFrame(draw);
}

function select(selection: Selection): void {
  tabs = updateTabs(tabs, selection);
  view = { ...view, selection };
}

function pauseAt(time: number): void {
  view = { ...view, playback: { playing: false, liveStatus: view.connection }, now: time };
}

function fetchSampleInvite(): Promise<{ url: string; problem: null }> {
  return Promise.resolve({ url: INVITE_URL, problem: null });
}

/** Reports an unknown outcome, because the gallery has no cluster to run the action on. */
function showUnknownOutcome(method: string, id: string): void {
  toasts.add(
    "unknown",
    `${method} ${id}: outcome unknown.`,
    "No response from the server. The action may or may not have been applied. Check before you retry.",
  );
}

function grantPermissions(...permissions: string[]): void {
  view = { ...view, permissions: new Set([...view.permissions, ...permissions]) };
}

/** &health=healthy|scanning|failing fills the Health page, the banner and the findings in the inspector. */
function showHealth(): void {
  feedHealth(store, HEALTH_SAMPLES[query.get("health") as keyof typeof HEALTH_SAMPLES]);
  grantPermissions("health.scan", "health.security", "health.silence");
}

/** &scenario=running shows a run of a scenario (a scripted experiment), on the lab page and next to the diagram. */
function showScenario(): void {
  const buildScenarios = SCENARIOS[query.get("scenario") ?? ""];
  if (!buildScenarios) return;
  store.subscribe("scenario", () => {});
  store.handleFrame({ type: "snapshot", topic: "scenario", epoch: 1, seq: 1, data: { ...buildScenarios() } });
  grantPermissions("scenario.run");
}

/**
 * &page=classroom&phones=200 shows a class of 200 students. These parameters can be added:
 *
 * - &asked=open|closed|answered adds a question.
 * - &own=maple names the user's own phone.
 * - &lecturer makes the user the lecturer.
 * - &follow shows that the lecturer is presenting.
 */
function showClassroom(): void {
  const isLecturer = query.has("lecturer");
  const isPresenting = query.has("follow");
  view = {
    ...view,
    classroom: classroom(NOW, Number(query.get("phones")), query.get("asked")),
    participation: { phone: query.get("own") ?? "", question: "", answer: "", address: INVITE_URL },
    following: { isLeading: isLecturer && isPresenting, isFollowing: false, url: isPresenting ? "/classroom" : "" },
    permissions: new Set(isLecturer ? ["scenario.run"] : []),
    status: { ...view.status!, lab: true },
  };
}

/** &workload shows a running workload, &workload=wrong one that fails its check, and &workload=done a finished one. */
function showWorkload(): void {
  grantPermissions("workload.run");
  view = { ...view, status: { ...view.status!, lab: true } };
  const data = buildWorkload(query.get("workload") ?? "");
  store.subscribe("workload", () => requestAnimationFrame(draw));
  // The delay lets the fake tree respond to its subscriptions first.
  setTimeout(() => store.handleFrame({ type: "snapshot", topic: "workload", epoch: 1, seq: 9, data }), 50);
}

function buildWorkload(variant: string): Workload {
  if (variant === "") return workload(view.diagram);
  if (variant === "wrong")
    return workload(view.diagram, { violation_count: 1, violations: [{ task: 741, kind: "twice", at: NOW }] });
  return workload(null, { state: "done", created: 5_000, done: 5_000, checked: 5_000, waiting: 0, rate: 0 });
}

/** Shows the states that a user would reach by clicking. */
function replayInteractions(): void {
  // &select=/config, &select=1 and &select=node-3 select a znode, a server and a client process, respectively.
  const selectedId = query.get("select");
  if (selectedId) dispatch({ type: "select", selection: parseSelection(selectedId) });
  // &dialog=keys|share opens that dialog.
  const dialogName = query.get("dialog");
  if (dialogName === "keys" || dialogName === "share") dispatch({ type: "open-dialog", name: dialogName });
  // &act=server.kill+1 opens the confirmation dialog for an action, given as its method and its target.
  const [method, targetId = ""] = (query.get("act") ?? "").split(" ");
  if (method) dispatch({ type: "run-action", method: method as ActionMethod, id: targetId });
  // &toast shows an error notification.
  if (query.has("toast"))
    toasts.add(
      "problem",
      "Kill server 1: failed.",
      "Without server 1, only 1 of 3 servers would be up, and a quorum needs 2. Writes would fail until a " +
        "server is restarted. Start another server first, or confirm to proceed anyway.",
    );
}

/** Parses a znode's path, a server's ID or the name of a node (a client process). */
function parseSelection(id: string): Selection {
  if (id.startsWith("/")) return { kind: "znode", path: id };
  return /^\d/.test(id) ? { kind: "server", id } : { kind: "node", id };
}

/**
 * &may grants write permissions. These parameters can be added:
 *
 * - &action=create&on=/a,/b opens the dialog of that action for those znodes.
 * - &action=menu|reconfig|tray opens the context menu, the reconfiguration dialog or the list of jobs.
 * - &x=300 sets the horizontal position of the context menu.
 * - &job=1 opens the dialog of the job at that index.
 */
async function showWriteActions(): Promise<void> {
  await services.permissions.load(ZNODE_PERMISSIONS);
  view = { ...view, pathPermissions: services.permissions.paths };
  grantPermissions("ensemble.reconfig", "server.add", "server.remove", "server.wipe");
  api.handlers.unshift(reconfigPreviewHandler(query.get("refuse") ?? ""));

  const paths = (query.get("on") ?? "/config").split(",");
  const isMultiSelection = paths.length > 1;
  if (isMultiSelection)
    for (const path of paths) znodeSelection.toggle({ path, version: 0, czxid: "0x1", children: 0 });
  const action = query.get("action");
  if (action) openAction(action, paths);

  const job = query.has("job") ? services.jobs.all[Number(query.get("job"))] : undefined;
  if (job) dialogs.open(new JobDialog(job.id, { isNew: false }));
  requestAnimationFrame(draw);
}

function openAction(action: string, paths: readonly string[]): void {
  const targets = paths.map((path) => ({
    path,
    children: path === "/config" ? 5 : 0,
    ephemeral: false,
    unreadable: false,
  }));
  if (action === "menu") znodeActions.openMenu(view, targets, { x: Number(query.get("x") ?? 300), y: 320 }, null);
  else if (action === "reconfig") dialogs.open(new ReconfigDialog());
  else if (action === "tray") services.jobs.setTrayOpen(true);
  else znodeActions.run(action as ZnodeActionId, targets, view);
}
