// Tests when `App` calls `onChange`, which makes the page render.
import { expect, it, vi } from "vitest";
import { HEARTBEAT_TIMEOUT_MS } from "../../src/live/connection_status";
import { startApp } from "./app_fixture";

/** Starts a connected app on the overview page. `getReportedView` returns the view as of the last `onChange` call. */
function startTrackingApp() {
  const onChange = vi.fn<() => void>();
  const { app, backend } = startApp({ onChange });
  let reportedView = app.view();
  onChange.mockImplementation(() => {
    reportedView = app.view();
  });
  return { app, backend, getReportedView: () => reportedView };
}

it("reports stale data when heartbeats stop, and live data when they resume", () => {
  const { backend, getReportedView } = startTrackingApp();
  vi.spyOn(getReportedView().store, "waitingSince", "get").mockReturnValue(Infinity);
  // A heartbeat that arrives before the timeout restarts it.
  vi.advanceTimersByTime(HEARTBEAT_TIMEOUT_MS - 1_000);
  const lastHeartbeatAt = Date.now();
  backend.sendHeartbeat();
  vi.advanceTimersByTime(HEARTBEAT_TIMEOUT_MS);
  expect(getReportedView().connection.state).toBe("LIVE");
  // The app checks for missing heartbeats 50 ms after the timeout. The view's clock then stops at the last heartbeat.
  vi.advanceTimersByTime(100);
  expect(getReportedView()).toMatchObject({ connection: { state: "STALE" }, now: lastHeartbeatAt });
  backend.sendHeartbeat();
  expect(getReportedView().connection.state).toBe("LIVE");
});

it("says that it is catching up once it has waited five seconds for a topic", () => {
  const { backend, getReportedView } = startTrackingApp();
  const states = [2_000, 2_000, 1_000].map((ms) => {
    vi.advanceTimersByTime(ms);
    backend.sendHeartbeat();
    return getReportedView().connection.state;
  });
  expect(states).toEqual(["LIVE", "LIVE", "CATCHING UP"]);
});

it("reports a new summary at once on the overview, and within a second on other pages", () => {
  const { app, backend, getReportedView } = startTrackingApp();
  backend.sendSnapshot("summary", { entries: {}, order: [] });
  expect(getReportedView().summary).not.toBeNull();
  app.dispatch({ type: "navigate", page: "znodes" });
  const view = getReportedView();
  backend.sendSnapshot("summary", { entries: {}, order: [] }, { seq: 2 });
  // Each report has a new view object, so the same object means that nothing was reported.
  expect(getReportedView()).toBe(view);
  vi.advanceTimersByTime(1_000);
  expect(getReportedView()).not.toBe(view);
});

it("reports a heartbeat only if its content has changed", () => {
  const { backend, getReportedView } = startTrackingApp();
  backend.sendHeartbeat({ viewers: 4 });
  const view = getReportedView();
  backend.sendHeartbeat({ viewers: 4 });
  expect(getReportedView()).toBe(view);
  backend.sendHeartbeat({ viewers: 5 });
  expect(getReportedView().viewers).toBe(5);
});

it("reports a new zxid within a second", () => {
  const { backend, getReportedView } = startTrackingApp();
  const status = { state: "live", since: 0, cluster: "demo" };
  backend.sendSnapshot("status", { ...status, zxid: "0x2" }, { seq: 2 });
  backend.sendSnapshot("status", { ...status, zxid: "0x3" }, { seq: 3 });
  vi.advanceTimersByTime(1_000);
  expect(getReportedView().status?.zxid).toBe("0x3");
});
