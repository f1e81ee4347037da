// The bridge is the backend process that talks to ZooKeeper. `status` is its report on the cluster. A heartbeat is a
// WebSocket frame that the web server sends regularly, and it says whether the bridge is up.
import { describe, expect, it } from "vitest";
import { getConnectionStatus, type ConnectionInputs, describeConnectionLoss } from "../../src/live/connection_status";
import type { Heartbeat, Status } from "../../src/live/protocol";

const NOW = 1_000_000;
const status = (state: Status["state"], overrides: Partial<Status> = {}): Status => ({
  state,
  since: NOW - 5_000,
  cluster: "demo",
  epoch: 1,
  ...overrides,
});
/** Returns the inputs for a healthy connection. `offset` is the bridge's clock minus the browser's. */
const inputs = (overrides: Partial<ConnectionInputs> = {}): ConnectionInputs => ({
  socket: { kind: "open", since: NOW - 60_000 },
  heartbeat: { frame: { type: "heartbeat", at: NOW }, received: NOW - 400 },
  status: status("live"),
  isStatusFromThisConnection: true,
  hasOutdatedValues: false,
  offset: 0,
  now: NOW,
  ...overrides,
});

/** Returns the status of an otherwise healthy connection whose latest heartbeat reports on the bridge. */
const getStatusForBridge = (report: Partial<Heartbeat>) =>
  getConnectionStatus(inputs({ heartbeat: { frame: { type: "heartbeat", at: NOW, ...report }, received: NOW } }));

/** Returns what is wrong with an open socket whose last frame arrived `silenceMs` ago, or "" if nothing is. */
const describeOpenSocket = ({ silenceMs = 0, bridge }: { silenceMs?: number; bridge?: Heartbeat["bridge"] }) =>
  describeConnectionLoss({ kind: "open", since: 0 }, NOW - silenceMs, NOW, bridge);

it("reports a lost connection 3 s after the last heartbeat, even if the socket is open", () => {
  expect(describeOpenSocket({ silenceMs: 2_900 })).toBe("");
  expect(describeOpenSocket({ silenceMs: 3_100 })).toBe("Zooscope is not sending data.");
});

it("gives the reason for a lost connection, but none during the first attempt to connect", () => {
  expect(describeOpenSocket({ bridge: "down" })).toBe("The bridge process, which monitors ZooKeeper, is unreachable.");
  const lastFrameAt = 0;
  const firstAttempt = { kind: "connecting", since: 0, isReconnect: false, reason: "" } as const;
  expect(describeConnectionLoss(firstAttempt, lastFrameAt, NOW)).toBe("");
  const waitingToRetry = { kind: "waiting", since: 0, retryAt: NOW, reason: "The connection timed out." } as const;
  expect(describeConnectionLoss(waitingToRetry, lastFrameAt, NOW)).toBe("The connection timed out.");
});

describe("getConnectionStatus", () => {
  it.each([
    ["live", "LIVE"],
    ["catching-up", "CATCHING UP"],
    ["stale", "STALE"],
    ["no-quorum", "NO QUORUM"],
    ["read-only", "READ-ONLY"],
    ["connecting", "CONNECTING"],
  ] as const)("maps the status %s to %s", (state, label) => {
    const since = NOW - 5_000;
    const result = getConnectionStatus(inputs({ status: status(state, { since }) }));
    // The `stale` flag is about the link from the bridge to the browser, which works in all of these cases.
    expect(result).toMatchObject({ state: label, since, stale: false });
  });

  it.each(["live", "catching-up", "read-only"] as const)(
    "reports the status %s as CONNECTING while any value is outdated",
    (state) => {
      // The bridge restarted at this time, and has not yet resent every value on the page.
      const since = NOW - 300;
      const heartbeat = { frame: { type: "heartbeat" as const, at: NOW, since }, received: NOW - 100 };
      expect(getConnectionStatus(inputs({ status: status(state), hasOutdatedValues: true, heartbeat }))).toMatchObject({
        state: "CONNECTING",
        since,
        stale: true,
      });
    },
  );

  it("reports a cluster problem even if other values are outdated", () => {
    const result = getConnectionStatus(inputs({ status: status("no-quorum"), hasOutdatedValues: true }));
    expect(result.state).toBe("NO QUORUM");
  });

  it("says whether a live cluster's changes come from the transaction stream or from watches", () => {
    expect(getConnectionStatus(inputs({ status: status("live", { transactions: true }) })).reason).toMatch(
      /^Transaction stream\. /,
    );
    expect(getConnectionStatus(inputs()).reason).toMatch(/^Watch mode\. .*do not identify the writer/);
  });

  it("does not repeat the name of the state in the reason for a lost quorum", () => {
    const problem = { code: "no-quorum", message: "The ensemble has no quorum: it needs 2 of 3, has 1.", hint: "" };
    const { reason } = getConnectionStatus(inputs({ status: status("no-quorum", { problem }) }));
    expect(reason).toBe("The ensemble needs 2 of 3, has 1.");
  });

  it("shows a problem as a warning only while the cluster is live", () => {
    const problem = { code: "restored", message: "The ensemble has lost changes.", hint: "It was restored." };
    const result = getConnectionStatus(inputs({ status: status("live", { problem }) }));
    expect(result).toMatchObject({
      state: "LIVE",
      hasWarning: true,
      reason: "The ensemble has lost changes. It was restored.",
    });
    expect(getConnectionStatus(inputs())).not.toHaveProperty("hasWarning");
    expect(getConnectionStatus(inputs({ status: status("stale", { problem }) }))).not.toHaveProperty("hasWarning");
  });

  it("is stale after 3 s without a heartbeat", () => {
    const getStatusAfter = (silenceMs: number) =>
      getConnectionStatus(inputs({ heartbeat: { frame: { type: "heartbeat", at: 0 }, received: NOW - silenceMs } }));
    expect(getStatusAfter(3_000).state).toBe("LIVE");
    expect(getStatusAfter(3_001)).toMatchObject({ state: "STALE", since: NOW - 3_001, stale: true });
  });

  it("is not live if no heartbeat ever arrived", () => {
    expect(getConnectionStatus(inputs({ heartbeat: null, socket: { kind: "open", since: NOW - 4_000 } })).state).toBe(
      "STALE",
    );
  });

  it("never shows a status of an earlier connection as live", () => {
    expect(getConnectionStatus(inputs({ isStatusFromThisConnection: false })).state).toBe("CONNECTING");
    expect(getConnectionStatus(inputs({ status: null })).state).toBe("CONNECTING");
  });

  it("reports when the bridge went down", () => {
    const result = getStatusForBridge({ bridge: "down", since: NOW - 9_000 });
    expect(result).toMatchObject({ state: "BRIDGE DOWN", since: NOW - 9_000, stale: true });
  });

  it("explains how to start a bridge that has never responded", () => {
    // The heartbeat includes a command only if the bridge has never responded.
    const getReason = (command: string) => getStatusForBridge({ bridge: "down", since: NOW, command }).reason;
    expect(getReason("zooscope bridge --cluster prod")).toMatch(
      /It has never responded\..*: zooscope bridge --cluster prod$/,
    );
    expect(getReason("")).not.toContain("never responded");
  });

  it("is stale if the bridge is unresponsive", () => {
    const result = getStatusForBridge({ bridge: "unresponsive", since: NOW - 9_000 });
    expect(result).toMatchObject({ state: "STALE", since: NOW - 9_000 });
  });

  it("is offline with the retry time on the bridge's clock", () => {
    const result = getConnectionStatus(
      inputs({ socket: { kind: "waiting", since: NOW - 2_000, retryAt: NOW + 2_500, reason: "Gone." }, offset: 100 }),
    );
    // The bridge's clock is 100 ms ahead, so both times are 100 ms later than the socket's.
    expect(result).toEqual({
      state: "OFFLINE",
      since: NOW - 1_900,
      retryAt: NOW + 2_600,
      reason: "Gone.",
      stale: true,
    });
  });

  it("is connecting only on the first attempt, and offline on later ones", () => {
    expect(
      getConnectionStatus(inputs({ socket: { kind: "connecting", since: NOW, isReconnect: false, reason: "" } })).state,
    ).toBe("CONNECTING");
    expect(
      getConnectionStatus(inputs({ socket: { kind: "connecting", since: NOW, isReconnect: true, reason: "Gone." } }))
        .state,
    ).toBe("OFFLINE");
  });

  it("uses the problem's message as the reason", () => {
    const result = getConnectionStatus(
      inputs({
        status: status("stale", {
          problem: { code: "x", message: "Nothing is listening on zk1:2181.", hint: "Start it." },
        }),
      }),
    );
    expect(result.reason).toBe("Nothing is listening on zk1:2181. Start it.");
  });
});
