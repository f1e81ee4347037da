import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { backoffDelayMs, LiveSocket } from "../../src/live/socket";

const CLOSE_ABNORMAL = 1006;
const CLOSE_SERVICE_RESTART = 1012;
const CLOSE_UNAUTHENTICATED = 4401;
const CLOSE_BAD_ORIGIN = 4403;

/**
 * Replaces the browser's WebSocket. Tests play the server with `open`, `receive` and `drop`. A connection counts as
 * successful only once the server has sent a "hello" frame.
 */
class FakeSocket {
  static readonly OPEN = 1;
  /** Every socket that was created, one per connection attempt. */
  static all: FakeSocket[] = [];
  readyState = 0;
  sent: unknown[] = [];
  onopen: (() => void) | null = null;
  onmessage: ((message: { data: string }) => void) | null = null;
  onclose: ((event: { code: number; reason: string }) => void) | null = null;
  constructor(readonly url: string) {
    FakeSocket.all.push(this);
  }
  send(text: string) {
    this.sent.push(JSON.parse(text));
  }
  close() {
    this.readyState = 3;
  }
  open() {
    this.readyState = 1;
    this.onopen?.();
  }
  receive(frame: object) {
    this.onmessage?.({ data: JSON.stringify(frame) });
  }
  drop(code = CLOSE_ABNORMAL) {
    this.readyState = 3;
    this.onclose?.({ code, reason: "" });
  }
}

const events = { opened: vi.fn(), closed: vi.fn(), frame: vi.fn(), changed: vi.fn() };
let socket: LiveSocket;
const latestSocket = () => FakeSocket.all.at(-1) as FakeSocket;

beforeEach(() => {
  vi.setSystemTime(1_000_000);
  vi.stubGlobal("WebSocket", FakeSocket);
  FakeSocket.all = [];
  socket = new LiveSocket("ws://zoo.test/live", events);
  socket.start();
});
afterEach(() => {
  socket.stop();
  vi.unstubAllGlobals();
  vi.clearAllMocks();
});

describe("LiveSocket", () => {
  it("backs off from 0.3 to 10 s with jitter", () => {
    // The arguments are the attempt and a random number from 0 to 1. The delay is 300 ms * 2^attempt, capped at 10 s.
    // The random number scales it to between 50% and 100%, but never below 300 ms.
    expect(backoffDelayMs(0, 0)).toBe(300);
    expect(backoffDelayMs(3, 1)).toBe(2_400);
    expect(backoffDelayMs(3, 0)).toBe(1_200);
    expect(backoffDelayMs(50, 1)).toBe(10_000);
  });

  it("acknowledges at once after 16 frames", () => {
    latestSocket().open();
    for (let i = 0; i < 15; i++) latestSocket().receive({ type: "heartbeat", at: 0 });
    expect(latestSocket().sent).toEqual([]);
    latestSocket().receive({ type: "heartbeat", at: 0 });
    expect(latestSocket().sent).toEqual([{ op: "ack", n: 16 }]);
  });

  it("acknowledges fewer frames within half a second, and only once", () => {
    latestSocket().open();
    latestSocket().receive({ type: "heartbeat", at: 0 });
    vi.advanceTimersByTime(500);
    expect(latestSocket().sent).toEqual([{ op: "ack", n: 1 }]);
    vi.advanceTimersByTime(2_000);
    expect(latestSocket().sent).toHaveLength(1);
  });

  it("reconnects and restarts the frame count", () => {
    latestSocket().open();
    latestSocket().receive({ type: "hello", run: "a", cluster: "demo", at: 0 });
    latestSocket().drop();
    expect(events.closed).toHaveBeenCalledOnce();
    // `since` is the start of the outage, and does not change while reconnecting.
    expect(socket.state).toMatchObject({ kind: "waiting", since: 1_000_000 });
    vi.advanceTimersByTime(300);
    expect(FakeSocket.all).toHaveLength(2);
    expect(socket.state).toMatchObject({ kind: "connecting", isReconnect: true, since: 1_000_000 });
    latestSocket().open();
    latestSocket().receive({ type: "heartbeat", at: 0 });
    vi.advanceTimersByTime(500);
    expect(latestSocket().sent).toEqual([{ op: "ack", n: 1 }]);
    expect(events.opened).toHaveBeenCalledTimes(2);
  });

  it("staggers reconnects after a web process restart", () => {
    // The delay is 300 ms, plus a random share of 5 s.
    for (const [random, delay] of [
      [0, 300],
      [0.5, 2_800],
      [1, 5_300],
    ] as const) {
      vi.spyOn(Math, "random").mockReturnValue(random);
      latestSocket().open();
      latestSocket().receive({ type: "hello", run: "a", cluster: "demo", at: 0 });
      latestSocket().drop(CLOSE_SERVICE_RESTART);
      expect(socket.state).toMatchObject({ kind: "waiting", retryAt: Date.now() + delay });
      vi.advanceTimersByTime(delay);
    }
  });

  it("keeps backing off if the server accepts but sends nothing", () => {
    vi.spyOn(Math, "random").mockReturnValue(1);
    for (const delay of [300, 600, 1_200]) {
      latestSocket().open();
      latestSocket().drop();
      const before = FakeSocket.all.length;
      vi.advanceTimersByTime(delay - 1);
      expect(FakeSocket.all).toHaveLength(before);
      vi.advanceTimersByTime(1);
      expect(FakeSocket.all).toHaveLength(before + 1);
    }
  });

  it("closes a connection that is idle for 12 s", () => {
    latestSocket().open();
    // The timeout is checked only every 500 ms.
    vi.advanceTimersByTime(12_600);
    expect(events.closed).toHaveBeenCalledOnce();
    expect(socket.state.kind).not.toBe("open");
  });

  it("does not retry when unauthenticated, and shows the server's reason", () => {
    latestSocket().open();
    latestSocket().receive({
      type: "error",
      problem: {
        code: "not-authenticated",
        message: "Your session has ended.",
        hint: "Sign in or open an invite link.",
      },
    });
    latestSocket().drop(CLOSE_UNAUTHENTICATED);
    expect(socket.state).toMatchObject({
      kind: "refused",
      reason: "Your session has ended. Sign in or open an invite link.",
    });
    vi.advanceTimersByTime(60_000);
    expect(FakeSocket.all).toHaveLength(1);
  });

  it("does not retry when the origin is rejected, and shows the server's reason", () => {
    latestSocket().open();
    latestSocket().receive({
      type: "error",
      problem: { code: "bad-request", message: "The origin is not allowed.", hint: "See ZOOSCOPE_ORIGINS." },
    });
    latestSocket().drop(CLOSE_BAD_ORIGIN);
    expect(socket.state).toMatchObject({ kind: "refused", reason: "The origin is not allowed. See ZOOSCOPE_ORIGINS." });
  });

  it("suspects a proxy unless a connection has succeeded before", () => {
    latestSocket().drop();
    expect(socket.state).toMatchObject({ reason: expect.stringContaining("a proxy may block WebSockets") });
    vi.advanceTimersByTime(300);
    latestSocket().open();
    latestSocket().receive({ type: "hello", run: "a", cluster: "c", at: 0 });
    latestSocket().drop();
    expect(socket.state).toMatchObject({ reason: "Zooscope cannot be reached." });
  });

  it("retries once, after 1 s, if an authenticated connection is rejected", () => {
    // A password change ends the session, but the browser may already have the cookie of a new one.
    latestSocket().open();
    latestSocket().receive({ type: "hello", run: "a", cluster: "c", at: 0 });
    const rejectAsUnauthenticated = () => {
      latestSocket().receive({
        type: "error",
        problem: { code: "not-authenticated", message: "Your session has ended.", hint: "" },
      });
      latestSocket().drop(CLOSE_UNAUTHENTICATED);
    };
    rejectAsUnauthenticated();
    expect(socket.state).toMatchObject({ kind: "waiting", reason: "Your session has ended." });
    vi.advanceTimersByTime(1_000);
    expect(FakeSocket.all).toHaveLength(2);
    latestSocket().open();
    rejectAsUnauthenticated();
    expect(socket.state).toMatchObject({ kind: "refused", reason: "Your session has ended." });
    vi.advanceTimersByTime(60_000);
    expect(FakeSocket.all).toHaveLength(2);
  });

  it("reconnects at once when the network returns", () => {
    // Fail often enough to reach the longest backoff.
    for (let i = 0; i < 6; i++) {
      latestSocket().drop();
      vi.advanceTimersByTime(10_000);
    }
    latestSocket().drop();
    const before = FakeSocket.all.length;
    window.dispatchEvent(new Event("online"));
    expect(FakeSocket.all).toHaveLength(before + 1);
  });

  it("delivers frames and ignores invalid JSON", () => {
    latestSocket().open();
    latestSocket().onmessage?.({ data: "{" });
    latestSocket().receive({ type: "heartbeat", at: 5 });
    expect(events.frame.mock.calls).toEqual([[{ type: "heartbeat", at: 5 }]]);
  });
});
