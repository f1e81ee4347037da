import type { TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import { ApiClient } from "../../api/client";
import { webSocketUrl } from "../../api/urls";
import { describeConnectionLoss } from "../../live/connection_status";
import type { Heartbeat } from "../../live/protocol";
import { ServerClock } from "../../live/server_clock";
import { LiveSocket } from "../../live/socket";
import { TopicStore } from "../../live/store";
import { Clock, ClockController } from "../../ui/clock";
import { Component } from "../../ui/component";
import { renderPhonePage } from "./phone_page";
import { PhoneSession } from "./phone_session";

const VIBRATION_PATTERN_MS = [120, 60, 120];

/** The root of the page on a student's phone. It has its own connection, because that page lacks the dashboard. */
@customElement("zs-phone-app")
export class PhoneApp extends Component {
  /** The state of the bridge, which is the backend process that talks to ZooKeeper. */
  @state() private bridge: Heartbeat["bridge"];
  @state() private wakeLock: WakeLockSentinel | undefined;
  private readonly serverClock = new ServerClock();
  readonly services = {
    api: new ApiClient(() => this.requestUpdate()),
    store: new TopicStore((op, topic): void => void this.socket.send({ op, topic })),
    clock: new Clock(() => {
      const serverNow = Date.now() + this.serverClock.offset;
      return { now: serverNow, serverNow };
    }),
  };
  private readonly socket: LiveSocket = new LiveSocket(webSocketUrl(), {
    opened: () => this.services.store.opened(),
    closed: () => this.services.store.closed(),
    changed: () => this.requestUpdate(),
    frame: (frame) => {
      if (frame.type === "heartbeat") {
        this.bridge = frame.bridge;
        this.session.handleHeartbeat();
      }
      if (frame.type === "hello" || frame.type === "heartbeat") this.serverClock.addSample(frame.at, Date.now());
      else this.services.store.handleFrame(frame);
    },
  });
  private readonly session: PhoneSession;
  private unsubscribe: (() => void) | undefined;

  constructor({ isNewUser = false } = {}) {
    super();
    const { api } = this.services;
    this.session = new PhoneSession({
      // `request` is typed per endpoint, and only this one takes a body.
      post: (path, body) =>
        path === "/api/phones/answer" ? api.request("POST", path, { body: body! }) : api.request("POST", path),
      read: () => api.request("GET", "/api/phones"),
      isNewUser,
      onChange: () => this.requestUpdate(),
      onWatchFired: () => void navigator.vibrate?.(VIBRATION_PATTERN_MS),
      schedule: (callback, delayMs) => void setTimeout(callback, delayMs),
    });
    // The clock advances the countdown, and reveals a connection whose frames have stopped.
    new ClockController(this);
  }

  override connectedCallback(): void {
    super.connectedCallback();
    this.unsubscribe = this.services.store.subscribe("classroom", (classroom) => {
      if (classroom) this.session.update(classroom);
      this.requestUpdate();
    });
    this.socket.start();
    document.addEventListener("visibilitychange", this.keepScreenOn);
    // Safari grants the lock only after a tap.
    document.addEventListener("click", this.keepScreenOn);
    void this.keepScreenOn();
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback();
    this.unsubscribe?.();
    this.socket.stop();
    document.removeEventListener("visibilitychange", this.keepScreenOn);
    document.removeEventListener("click", this.keepScreenOn);
  }

  /**
   * Requests a screen wake lock, because a sleeping phone loses its session. Browsers offer the lock only over HTTPS or
   * on localhost, can refuse it to save power, and release it whenever the page is hidden.
   */
  private readonly keepScreenOn = async (): Promise<void> => {
    if (this.wakeLock) return;
    this.wakeLock = await navigator.wakeLock?.request("screen").catch(() => undefined);
    this.wakeLock?.addEventListener("release", () => (this.wakeLock = undefined));
  };

  protected override render(): TemplateResult {
    const { session, socket } = this;
    const { api, clock, store } = this.services;
    const classroom = store.value("classroom");
    const questionId = classroom?.question?.id;
    const isIdentityPending = classroom?.admission && !session.name && session.identity !== "known";
    return renderPhonePage({
      classroom: isIdentityPending ? null : classroom,
      name: session.name,
      offlineReason: describeConnectionLoss(socket.state, socket.lastFrameAt, Date.now(), this.bridge),
      error: session.error,
      isBusy: session.isBusy,
      wantsSession: session.wantsSession,
      answer: session.ballot.getAnswer(questionId),
      keepsScreenOn: this.wakeLock !== undefined,
      now: clock.read().serverNow,
      onAction: (action) => void session.run(action),
      onAnswer: (optionId) => void session.submitAnswer(questionId ?? "", optionId),
      onFollow: () => {
        // The student is leaving for the dashboard to follow the lecturer. The dashboard takes a while to load, so
        // renew the student's session first by joining again. `keepalive` lets the request outlive this page.
        if (session.wantsSession) void api.request("POST", "/api/phones", { keepalive: true });
      },
    });
  }
}
