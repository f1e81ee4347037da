// The entry point of the page that students open on their phones to join a class.
import { render } from "lit";
import { ApiClient } from "../api/client";
import { saveCsrfToken } from "../api/csrf";
import { clusterUrl, webSocketUrl } from "../api/urls";
import { renderPhonePage } from "../features/classroom/phone_page";
import { PhoneSession } from "../features/classroom/phone_session";
import { describeConnectionLoss } from "../live/connection_status";
import type { Heartbeat } from "../live/protocol";
import { ServerClock } from "../live/server_clock";
import { LiveSocket } from "../live/socket";
import { TopicStore } from "../live/store";

const COUNTDOWN_INTERVAL_MS = 1_000;
const VIBRATION_PATTERN_MS = [120, 60, 120];

const appElement = document.querySelector<HTMLElement>("#app");
if (appElement) startPhonePage(appElement);

function startPhonePage(root: HTMLElement): void {
  const { csrfToken } = root.dataset;
  if (csrfToken) {
    saveCsrfToken(csrfToken);
    // The server includes a CSRF token only when the student has just signed in through the invite URL. That URL is a
    // secret that anyone could use, so remove it from the address bar.
    history.replaceState(null, "", clusterUrl("/phone"));
  }

  /** The ID of the pending animation frame, or 0 if no render is scheduled. */
  let frameRequest = 0;
  /** The state of the bridge, which is the backend process that talks to ZooKeeper. */
  let bridge: Heartbeat["bridge"];
  const clock = new ServerClock();
  // The API client, the session and the socket all schedule a render when their state changes.
  const api = new ApiClient(scheduleRender);
  const session = new PhoneSession({
    post: (path, body) =>
      path === "/api/phones/answer" ? api.request("POST", path, { body: body! }) : api.request("POST", path),
    onChange: scheduleRender,
    onWatchFired: () => void navigator.vibrate?.(VIBRATION_PATTERN_MS),
    schedule: (callback, delayMs) => void setTimeout(callback, delayMs),
  });
  const store = new TopicStore((op, topic) => socket.send({ op, topic }));
  const socket = new LiveSocket(webSocketUrl(), {
    opened: () => store.opened(),
    closed: () => store.closed(),
    changed: scheduleRender,
    frame: (frame) => {
      if (frame.type === "heartbeat") bridge = frame.bridge;
      if (frame.type === "hello" || frame.type === "heartbeat") clock.addSample(frame.at, Date.now());
      else store.handleFrame(frame);
    },
  });

  store.subscribe("classroom", (classroom) => {
    if (classroom) session.update(classroom);
    scheduleRender();
  });
  socket.start();
  setInterval(scheduleRender, COUNTDOWN_INTERVAL_MS);
  scheduleRender();

  function scheduleRender(): void {
    frameRequest ||= requestAnimationFrame(renderPage);
  }

  function renderPage(): void {
    frameRequest = 0;
    const classroom = store.value("classroom");
    const questionId = classroom?.question?.id;
    const page = renderPhonePage({
      classroom,
      name: session.name,
      offlineReason: describeConnectionLoss(socket.state, socket.lastFrameAt, Date.now(), bridge),
      problem: session.problem,
      isBusy: session.isBusy,
      wantsSession: session.wantsSession,
      answer: session.getAnswer(questionId),
      now: Date.now() + clock.offset,
      onAction: (action) => void session.run(action),
      onAnswer: (optionId) => void session.submitAnswer(questionId ?? "", optionId),
      onFollow: () => {
        // The student is leaving for the dashboard to follow the lecturer. The dashboard takes a while to load, so
        // renew the student's session first. `keepalive` lets the request outlive this page.
        if (session.wantsSession) void api.request("POST", "/api/phones", { keepalive: true });
      },
    });
    render(page, root);
  }
}
