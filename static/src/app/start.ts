import "../ui/styles/buttons.css";
import type { DiffRenderer, EarlierValue, FieldLoader, ViewerLoader } from "../ui/editor_launcher";
import type { Services } from "../ui/services";
import type { LiveSocket, SocketEvents } from "../live/socket";
import type { ServerClock } from "../live/server_clock";
import { Recording } from "../playback/recording";
import { TopicStore } from "../live/store";
import { App } from "./app";
import { listenForShortcuts } from "./keyboard";
import { Router } from "./router";
import { Shell } from "./shell";
import { oncePerFrame } from "../ui/topic_controller";
import { ignoreRepeatedClicks } from "../ui/double_click";
import { ThemeSwitcher } from "../ui/theme";
import { createServices, provideServices } from "./services";
import type { ViewState } from "../live/view";
import "../ui/styles/base.css";

/** The parts of the application that differ between the live page and a recording that was saved as an HTML file. */
export interface DataSource {
  socket(events: SocketEvents): Pick<LiveSocket, "send" | "start" | "state">;
  clock: Pick<ServerClock, "addSample" | "offset">;
  /** Loads and opens the data editor. A recording file has no editor. */
  edit?(services: Services, path: string, value?: EarlierValue): Promise<void>;
  /** Renders a diff of two znode values. The renderer is part of the editor, so a recording file lacks it too. */
  renderSideBySideDiff?: DiffRenderer;
  /** Without it, values are shown as plain text. */
  loadViewer?: ViewerLoader;
  loadField?: FieldLoader;
  fetch?: typeof fetch;
  /** The point in the recording that a recording file shows first. */
  recordingStartAt?: number;
}

/**
 * Checks for the newest features that the application needs: `AbortSignal.any` (Safari 17.4, Chrome 116) and
 * `@property` (Firefox 128). An older browser should keep the page's placeholder, which names these versions.
 */
export const isBrowserSupported = (): boolean => "any" in AbortSignal && "registerProperty" in CSS;

/** Creates the application and connects it to its data source. */
export function start(root: HTMLElement, source: DataSource): void {
  const theme = new ThemeSwitcher(document.documentElement);
  theme.start();
  // The objects below depend on each other, so some callbacks refer to constants that are declared further down. Those
  // callbacks do not run until everything has been created.
  const scheduleRender = oncePerFrame(() => {
    shell.tabs = app.navigation.tabs;
    publishView(app.view());
  });
  const store = new TopicStore((op, topic) => socket.send({ op, topic }));
  const socket = source.socket({
    opened: () => app.connection.handleOpen(),
    closed: () => app.connection.handleClose(),
    frame: (frame) => app.connection.handleFrame(frame),
    changed: scheduleRender,
  });
  const router = new Router(window, (route) => app.openRoute(route));
  const services = createServices({
    store,
    query: router,
    fetch: source.fetch,
    readClock: () => app.readClock(),
    dispatch: (command) => app.dispatch(command),
    onChange: scheduleRender,
  });
  const { api, editor } = services;
  const { edit } = source;
  if (edit) editor.open = (path, value) => void edit(services, path, value);
  editor.renderSideBySideDiff = source.renderSideBySideDiff ?? null;
  editor.loadViewer = source.loadViewer ?? null;
  editor.loadField = source.loadField ?? null;
  const app: App = new App({
    services,
    router,
    recording: new Recording(api),
    theme,
    clock: source.clock,
    getSocketState: () => socket.state,
    onChange: scheduleRender,
    role: (root.dataset["role"] ?? "") as ViewState["role"],
    label: root.dataset["label"] ?? "",
    recordingStartAt: source.recordingStartAt,
  });
  const publishView = provideServices(root, services);
  const shell = new Shell(app.timeTravel.timeBar);

  ignoreRepeatedClicks();
  listenForShortcuts(() => app.view());
  window.addEventListener("resize", scheduleRender);
  app.start();
  socket.start();
  publishView(app.view());
  root.replaceChildren(shell);
  // Help on the server-rendered pages links here.
  if (location.hash === "#shortcuts") app.dispatch({ type: "open-dialog", name: "keys" });
  scheduleRender();
}
