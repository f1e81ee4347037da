// Data passes from ZooKeeper through the bridge process and the web server to the browser.
import { describe, expect, it } from "vitest";
import { getConnectionStatus, type ConnectionInputs } from "../../src/live/connection_status";
import type { Heartbeat, Status } from "../../src/live/protocol";

const NOW = 1_000_000;

/** Returns the bridge's report on the state of the cluster. */
const createStatus = (state: Status["state"], overrides: Partial<Status> = {}): Status => ({
  state,
  since: NOW - 5_000,
  cluster: "demo",
  epoch: 1,
  ...overrides,
});

/** Returns the inputs for a healthy connection, with the given changes. */
const healthyInputs = (overrides: Partial<ConnectionInputs> = {}): ConnectionInputs => ({
  socket: { kind: "open", since: NOW - 60_000 },
  // The web server sends heartbeats regularly. They also report when the bridge is down.
  heartbeat: { frame: { type: "heartbeat", at: NOW }, received: NOW - 400 },
  status: createStatus("live"),
  isStatusFromThisConnection: true,
  hasOutdatedValues: false,
  waitingSince: Infinity,
  offset: 0, // The bridge's clock minus the browser's.
  now: NOW,
  ...overrides,
});

/** Returns the status of an otherwise healthy connection whose latest heartbeat reports on the bridge. */
const getStatusForBridge = (report: Partial<Heartbeat>) =>
  getConnectionStatus(
    healthyInputs({ heartbeat: { frame: { type: "heartbeat", at: NOW, ...report }, received: NOW } }),
  );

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
    const result = getConnectionStatus(healthyInputs({ status: createStatus(state, { since }) }));
    // The state STALE can mean that the bridge has lost ZooKeeper. The `stale` flag is different: it is set only if
    // the browser lacks current data from the bridge.
    expect(result).toMatchObject({ state: label, since, stale: false });
  });

  it.each(["live", "catching-up", "read-only"] as const)(
    "reports the status %s as CONNECTING while any value is outdated",
    (state) => {
      // The bridge restarted at this time, and has not yet resent every value on the page.
      const since = NOW - 300;
      const heartbeat = { frame: { type: "heartbeat" as const, at: NOW, since }, received: NOW - 100 };
      expect(
        getConnectionStatus(healthyInputs({ status: createStatus(state), hasOutdatedValues: true, heartbeat })),
      ).toMatchObject({
        state: "CONNECTING",
        since,
        stale: true,
      });
    },
  );

  it("reports a cluster problem even if other values are outdated", () => {
    const result = getConnectionStatus(healthyInputs({ status: createStatus("no-quorum"), hasOutdatedValues: true }));
    expect(result.state).toBe("NO QUORUM");
  });

  it("says whether a live cluster's changes come from the transaction stream or from watches", () => {
    const getReason = (status: Status) => getConnectionStatus(healthyInputs({ status })).reason;
    expect(getReason(createStatus("live", { has_transaction_stream: true }))).toMatch(/^Transaction stream\. /);
    expect(getReason(createStatus("live"))).toMatch(/^Watch mode\. .*do not identify the writer/);
  });

  it("gives the bridge's message as the reason for a lost quorum", () => {
    const error = { code: "no-quorum", message: "The ensemble has no quorum: it needs 2 of 3, has 1.", hint: "" };
    const { reason } = getConnectionStatus(healthyInputs({ status: createStatus("no-quorum", { problem: error }) }));
    expect(reason).toBe(error.message);
  });

  it("shows a problem as a warning only while the cluster is live", () => {
    const error = { code: "restored", message: "The ensemble has lost changes.", hint: "It was restored." };
    const result = getConnectionStatus(healthyInputs({ status: createStatus("live", { problem: error }) }));
    expect(result).toMatchObject({
      state: "LIVE",
      hasWarning: true,
      reason: "The ensemble has lost changes. It was restored.",
    });
    expect(getConnectionStatus(healthyInputs())).not.toHaveProperty("hasWarning");
    expect(
      getConnectionStatus(healthyInputs({ status: createStatus("stale", { problem: error }) })),
    ).not.toHaveProperty("hasWarning");
  });

  it("is stale after 3 s without a heartbeat", () => {
    const getStatusAfter = (silenceMs: number) =>
      getConnectionStatus(
        healthyInputs({ heartbeat: { frame: { type: "heartbeat", at: 0 }, received: NOW - silenceMs } }),
      );
    expect(getStatusAfter(3_000).state).toBe("LIVE");
    expect(getStatusAfter(3_001)).toMatchObject({ state: "STALE", since: NOW - 3_001, stale: true });
  });

  it("is stale if the socket has been open for more than 3 s and no heartbeat has arrived", () => {
    expect(
      getConnectionStatus(healthyInputs({ heartbeat: null, socket: { kind: "open", since: NOW - 4_000 } })).state,
    ).toBe("STALE");
  });

  it("never shows a status of an earlier connection as live", () => {
    expect(getConnectionStatus(healthyInputs({ isStatusFromThisConnection: false })).state).toBe("CONNECTING");
    expect(getConnectionStatus(healthyInputs({ status: null })).state).toBe("CONNECTING");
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
      healthyInputs({
        socket: { kind: "waiting", since: NOW - 2_000, retryAt: NOW + 2_500, reason: "Gone." },
        offset: 100,
      }),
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
      getConnectionStatus(healthyInputs({ socket: { kind: "connecting", since: NOW, isReconnect: false, reason: "" } }))
        .state,
    ).toBe("CONNECTING");
    expect(
      getConnectionStatus(
        healthyInputs({ socket: { kind: "connecting", since: NOW, isReconnect: true, reason: "Gone." } }),
      ).state,
    ).toBe("OFFLINE");
  });

  it("joins the problem's message and hint to form the reason", () => {
    const result = getConnectionStatus(
      healthyInputs({
        status: createStatus("stale", {
          problem: { code: "x", message: "Nothing is listening on zk1:2181.", hint: "Start it." },
        }),
      }),
    );
    expect(result.reason).toBe("Nothing is listening on zk1:2181. Start it.");
  });
});
