// A topic is a value that the browser subscribes to. After an interruption, the store of topics keeps the old values,
// but they are not "fresh" until the server has sent new snapshots.
import { beforeEach, describe, expect, it } from "vitest";
import { TopicStore } from "../../src/live/store";
import { delta, snapshot } from "./frames";

/** The requests that the store has sent to the server, such as "subscribe diagram". */
let requests: string[];
let store: TopicStore;
const listener = () => {};

beforeEach(() => {
  requests = [];
  store = new TopicStore((op, topic) => requests.push(`${op} ${topic}`));
  store.opened();
});

// `snapshot` and `delta` build frames that set and patch the topic "diagram".
describe("a TopicStore whose WebSocket closes", () => {
  it("resubscribes on a new connection, and values are not fresh until their snapshots arrive", () => {
    store.subscribe("diagram", listener);
    store.subscribe("summary", listener);
    store.handleFrame(snapshot({ a: 1 }));
    expect(store.isFresh("diagram")).toBe(true);
    store.closed();
    expect(store.isFresh("diagram")).toBe(false);
    requests = [];
    store.opened();
    expect(requests).toEqual(["subscribe diagram", "subscribe summary"]);
    expect(store.value("diagram")).toEqual({ a: 1 });
    expect(store.isFresh("diagram")).toBe(false);
    store.handleFrame(snapshot({ a: 2 }));
    expect(store.isFresh("diagram")).toBe(true);
  });

  it("sends nothing while disconnected", () => {
    store.closed();
    const unsubscribe = store.subscribe("diagram", listener);
    unsubscribe();
    expect(requests).toEqual([]);
  });
});

// The app calls `markOutdated` when the backend has restarted.
describe("a TopicStore after a backend restart", () => {
  it("treats values as outdated after a backend restart until every topic has a new snapshot", () => {
    store.subscribe("diagram", listener);
    store.subscribe("status", listener);
    store.handleFrame(snapshot({ a: 1 }, { seq: 1 }));
    store.handleFrame(snapshot({ s: 1 }, { topic: "status" }));
    expect(store.outdated).toBe(false);

    store.markOutdated();
    expect(store.isFresh("diagram")).toBe(false);
    expect(store.isFresh("status")).toBe(false);
    expect(store.outdated).toBe(true);
    expect(store.value("diagram")).toEqual({ a: 1 });
    // A delta cannot update an outdated value, even if it has the next sequence number.
    store.handleFrame(delta({ a: 2 }, { seq: 2 }));
    expect(store.value("diagram")).toEqual({ a: 1 });

    store.handleFrame(snapshot({ s: 2 }, { topic: "status" }));
    expect(store.isFresh("status")).toBe(true);
    expect(store.outdated, "the diagram still has no new snapshot").toBe(true);
    store.handleFrame(snapshot({ a: 3 }));
    expect(store.outdated).toBe(false);
    // After a restart, the server sends new snapshots on its own, so the store must not subscribe again.
    expect(requests).toEqual(["subscribe diagram", "subscribe status"]);
  });

  it("does not count ended or empty topics as outdated", () => {
    store.subscribe("diagram", listener);
    store.handleFrame(snapshot({ a: 1 }));
    store.markOutdated();
    // "groups" has no value yet, and the error ends the subscription to "diagram".
    store.subscribe("groups", listener);
    store.handleFrame({ type: "error", topic: "diagram", problem: { code: "too-many", message: "Too many." } });
    expect(store.outdated).toBe(false);
  });
});
