// Renders the whole application from sample data, without a backend, so that its design can be reviewed.
//
// Query parameters choose what is shown. Comments that start with "&" describe them, here and in the other shell_*.ts
// files.
// Example: ?sample=failover&theme=dark&dialog=keys&page=znodes&presentation
import "../src/ui/styles/buttons.css";
import "../src/ui/styles/base.css";
import { ConfirmDialog } from "../src/app/confirm_dialog";
import { loadLab } from "../src/app/lab_loader";
import { ShareDialog } from "../src/app/share_dialog";
import { ShortcutsDialog } from "../src/app/shortcuts";
import { NO_TABS, updateTabs } from "../src/app/navigation";
import { listenForShortcuts } from "../src/app/keyboard";
import { findAction } from "../src/features/actions/actions";
import { PAGES } from "../src/app/pages";
import { Player } from "../src/playback/player";
import { Shell } from "../src/app/shell";
import { TimeBarModel } from "../src/playback/time_bar_model";
import { Router } from "../src/app/router";
import { createServices, provideServices } from "../src/app/services";
import type { Command, Selection, ViewState } from "../src/live/view";
import { focusTreeSearch } from "../src/features/tree";
import { currentTargets } from "../src/features/znodes";
import { reconfigPreviewHandler } from "./reconfig_preview";
import { ZNODE_PERMISSIONS } from "./fake_api";
import { sampleRecording } from "./recording";
import { NOW, sample, SAMPLES } from "./samples";
import { createSampleBackend } from "./shell_backend";
import { addOptionalFeatures } from "./shell_features";
import { replayInteractions, replayWriteInteractions } from "./shell_interactions";

await loadLab();

const urlParams = new URLSearchParams(location.search);
const { dataset } = document.documentElement;
dataset["theme"] = urlParams.get("theme") ?? "light";

const root = document.getElementById("app") as HTMLElement;
// &sample=failover chooses the state of the cluster. The default is the first sample.
const sampleName = urlParams.get("sample") ?? Object.keys(SAMPLES)[0] ?? "";
const sampleView = sample(sampleName, { width: innerWidth, height: innerHeight });
// &page=znodes chooses the page.
const page = PAGES.find(({ name }) => name === urlParams.get("page"))?.name ?? "overview";

// `store` holds the values that the backend would push over the WebSocket. `api` answers HTTP requests.
const { store, api } = createSampleBackend(urlParams, page, sampleView.store);

// &group=/kafka opens an application.
// &clusters=production,staging fills the cluster switcher. The first is the current cluster.
const clusterNames = urlParams.get("clusters")?.split(",") ?? [];
/** The state that the page renders. The functions below replace it, and `draw` publishes it to the components. */
let view: ViewState = {
  ...sampleView,
  group: urlParams.get("group") ?? "",
  store,
  dispatch,
  page,
  presentationMode: urlParams.has("presentation"),
  clusters: clusterNames.map((name, index) => ({
    name,
    title: name,
    label: "",
    health: "healthy",
    isCurrent: index === 0,
  })),
};
/** The tabs of the inspector, the panel that shows the selected znode, server or client. */
let tabs = updateTabs(NO_TABS, view.selection);

const services = createServices({
  store,
  // Components read and write their URL query parameters through the router.
  query: new Router(window, () => {}),
  fetch: api.fetch,
  readClock: () => ({ now: view.now, serverNow: view.serverNow }),
  dispatch,
  onChange: scheduleDraw,
});
const { toasts, dialogs, znodeActions, znodeSelection } = services;
services.editor.loadField = async () => (await import("../src/features/editor/code_editor")).CodeEditor;

const publishView = provideServices(root, services);

// The time bar lets the user travel through a recording of past states.
const recording = sampleRecording(NOW);
const timeBar = new TimeBarModel(
  recording,
  new Player({
    store,
    recording,
    getServerNow: () => NOW,
    onChange: scheduleDraw,
    onReachedLive: () => {},
    onError: () => {},
  }),
  scheduleDraw,
);

const shell = new Shell(timeBar);

view = addOptionalFeatures(view, urlParams, scheduleDraw);
replayInteractions(urlParams, dispatch, toasts);
draw();
// &may grants the permissions to change znodes and the ensemble.
if (urlParams.has("may")) void enableWrites();

listenForShortcuts(() => view);
window.addEventListener("resize", () => {
  view = { ...view, width: innerWidth, height: innerHeight };
  draw();
});

function scheduleDraw(): void {
  requestAnimationFrame(draw);
}

function draw(): void {
  // Components offer time travel only if `view.recording` is set.
  const hasTimeBarLoaded = timeBar.overview !== null;
  view = { ...view, recording: hasTimeBarLoaded ? recording : null };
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
    case "toggle-freeze":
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
      dialogs.open(command.name === "keys" ? new ShortcutsDialog() : new ShareDialog());
      break;
    case "znode-action":
      znodeActions.run(command.action, currentTargets(view, znodeSelection), view);
      break;
    case "run-action":
      if (findAction(command.method)?.needsConfirmation)
        dialogs.open(new ConfirmDialog(command, () => showUnknownOutcome(command.method, command.id)));
      break;
  }
  scheduleDraw();
}

function select(selection: Selection): void {
  tabs = updateTabs(tabs, selection);
  view = { ...view, selection };
}

function pauseAt(time: number): void {
  view = { ...view, playback: { playing: false, liveStatus: view.connection }, now: time };
}

/** Reports an unknown outcome, because the gallery has no cluster to run the action on. */
function showUnknownOutcome(method: string, id: string): void {
  toasts.add(
    "unknown",
    `${method} ${id}: outcome unknown.`,
    "No response from the server. The action may or may not have been applied. Check before you retry.",
  );
}

async function enableWrites(): Promise<void> {
  await services.permissions.load(ZNODE_PERMISSIONS);
  const ensemblePermissions = ["ensemble.reconfig", "server.add", "server.remove", "server.wipe"];
  view = {
    ...view,
    pathPermissions: services.permissions.paths,
    permissions: new Set([...view.permissions, ...ensemblePermissions]),
  };
  // &refuse=CODE makes the preview of a reconfiguration report a refusal with that code.
  const refusalCode = urlParams.get("refuse") ?? "";
  api.handlers.unshift(reconfigPreviewHandler(refusalCode));
  replayWriteInteractions(urlParams, view, services);
  scheduleDraw();
}
