// Renders the whole application from sample data, without a backend, so that its design can be reviewed.
//
// Query parameters choose what is shown. Comments that start with "&" describe them, here and in shell_features.ts
// and shell_interactions.ts.
// Example: ?sample=failover&theme=dark&dialog=keys&page=znodes&presentation
import "../src/ui/styles/buttons.css";
import "../src/ui/styles/base.css";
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
import type { Command, Selection, ViewState } from "../src/live/view";
import { focusTreeSearch } from "../src/features/tree";
import { currentTargets } from "../src/features/znodes";
import { previewExpiry } from "./expiry_preview";
import { querySessions } from "./session_query";
import { sampleSessions } from "./sessions";
import { watchesHandler } from "./watches";
import { createSampleTree } from "./sample_tree";
import { reconfigPreviewHandler } from "./reconfig_preview";
import { ZNODE_PERMISSIONS } from "./fake_api";
import { createSampleApi } from "./sample_api";
import { sampleRecording } from "./recording";
import { NOW, sample, SAMPLES } from "./samples";
import { ALERTS, feedAlerts } from "./alerts";
import { type ChartSample, feedCharts } from "./charts";
import { INVITE_URL } from "./invite_url";
import { addOptionalFeatures } from "./shell_features";
import { replayInteractions, replayWriteInteractions } from "./shell_interactions";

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

// The fake backend.
const tree = createSampleTree(() => NOW);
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
if (query.has("plots")) {
  feedCharts(store, Number(query.get("servers") ?? 3), query.get("plots") as ChartSample);
  feedAlerts(store, ALERTS[query.get("alerts") ?? "quiet"]!);
}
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

// The page.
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

view = addOptionalFeatures(view, query, () => requestAnimationFrame(draw));
replayInteractions(query, dispatch, toasts);
draw();
if (query.has("may")) void enableWrites();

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

/** &may grants the permissions to change znodes and the ensemble. */
async function enableWrites(): Promise<void> {
  await services.permissions.load(ZNODE_PERMISSIONS);
  const ensemblePermissions = ["ensemble.reconfig", "server.add", "server.remove", "server.wipe"];
  view = {
    ...view,
    pathPermissions: services.permissions.paths,
    permissions: new Set([...view.permissions, ...ensemblePermissions]),
  };
  api.handlers.unshift(reconfigPreviewHandler(query.get("refuse") ?? ""));
  replayWriteInteractions(query, view, services);
  requestAnimationFrame(draw);
}
