// A topic is a value that the browser subscribes to. The server sends a snapshot of the whole value, followed by
// deltas that patch it. Each delta must have the snapshot's `epoch` and the next sequence number, `seq`.
import { beforeEach, describe, expect, it, vi } from "vitest";
import { TopicStore } from "../../src/live/store";
import type { Delta, Snapshot } from "../../src/live/protocol";

let requests: string[];
let store: TopicStore;
const receivedValues: unknown[] = [];
const listener = (value: unknown) => void receivedValues.push(value);

const snapshot = (data: object, { seq = 1, epoch = 1, topic = "diagram" } = {}): Snapshot => ({
  type: "snapshot",
  topic,
  epoch,
  seq,
  data,
});
const delta = (patch: object, { seq, epoch = 1 }: { seq: number; epoch?: number }): Delta => ({
  type: "delta",
  topic: "diagram",
  epoch,
  seq,
  patch,
});

beforeEach(() => {
  requests = [];
  receivedValues.length = 0;
  store = new TopicStore((op, topic) => requests.push(`${op} ${topic}`));
  store.opened();
});

describe("TopicStore", () => {
  it("shares one subscription among listeners and ends it with the last", () => {
    const unsubscribeFirst = store.subscribe("diagram", listener);
    const unsubscribeSecond = store.subscribe("diagram", listener);
    expect(requests).toEqual(["subscribe diagram"]);
    unsubscribeFirst();
    unsubscribeFirst(); // A repeated call has no effect.
    expect(requests).toHaveLength(1);
    unsubscribeSecond();
    expect(requests).toEqual(["subscribe diagram", "unsubscribe diagram"]);
    expect(store.value("diagram")).toBeNull();
  });

  it("applies deltas in order and notifies listeners", () => {
    store.subscribe("diagram", listener);
    store.handleFrame(snapshot({ a: 1 }));
    store.handleFrame(delta({ b: 2 }, { seq: 2 }));
    expect(store.value("diagram")).toEqual({ a: 1, b: 2 });
    expect(receivedValues).toEqual([{ a: 1 }, { a: 1, b: 2 }]);
  });

  it("does not notify listeners if only a constantly changing measurement such as last_seen_at changes", () => {
    store.subscribe("diagram", listener);
    store.handleFrame(snapshot({ nodes: { a: { last_seen_at: 1 } } }));
    store.handleFrame(delta({ nodes: { a: { last_seen_at: 2 } } }, { seq: 2 }));
    expect(receivedValues).toHaveLength(1);
    expect(store.value("diagram")).toEqual({ nodes: { a: { last_seen_at: 2 } } });
    // Here, "last_seen_at" is the ID of a node rather than a measurement. Adding and removing that node both notify.
    store.handleFrame(delta({ nodes: { last_seen_at: { slot: 1 } } }, { seq: 3 }));
    store.handleFrame(delta({ nodes: { last_seen_at: null } }, { seq: 4 }));
    expect(receivedValues).toHaveLength(3);
  });

  it("gives a new listener the current value at once", () => {
    store.subscribe("diagram", () => {});
    store.handleFrame(snapshot({ a: 1 }));
    store.subscribe("diagram", listener);
    expect(receivedValues).toEqual([{ a: 1 }]);
  });

  it.each([
    ["a skipped sequence number", delta({ a: 3 }, { seq: 3 })],
    ["a repeated sequence number", delta({ a: 3 }, { seq: 1 })],
    ["another epoch", delta({ a: 3 }, { seq: 2, epoch: 2 })],
  ])("requests one snapshot after %s, and ignores deltas until it arrives", (_, unexpectedDelta) => {
    store.subscribe("diagram", listener);
    store.handleFrame(snapshot({ a: 1 }));
    store.handleFrame(unexpectedDelta);
    store.handleFrame(delta({ a: 4 }, { seq: 4 }));
    expect(requests).toEqual(["subscribe diagram", "subscribe diagram"]);
    expect(store.value("diagram")).toEqual({ a: 1 });
    store.handleFrame(snapshot({ a: 9 }, { seq: 7, epoch: 2 }));
    store.handleFrame(delta({ b: 1 }, { seq: 8, epoch: 2 }));
    expect(store.value("diagram")).toEqual({ a: 9, b: 1 });
  });

  it("drops deltas before the first snapshot without resubscribing", () => {
    store.subscribe("diagram", listener);
    store.handleFrame(delta({ a: 3 }, { seq: 12 }));
    expect(requests).toEqual(["subscribe diagram"]);
    expect(receivedValues).toEqual([]);
  });

  it("drops frames of topics without listeners", () => {
    store.handleFrame(snapshot({ a: 1 }));
    store.handleFrame(delta({ a: 3 }, { seq: 12 }));
    expect(requests).toEqual([]);
  });

  it("resubscribes on a new connection, and values are not fresh until their snapshots arrive", () => {
    store.subscribe("diagram", listener);
    store.subscribe("summary", () => {});
    store.handleFrame(snapshot({ a: 1 }));
    expect(store.isFresh("diagram")).toBe(true);
    store.closed();
    expect(store.isFresh("diagram")).toBe(false);
    requests = [];
    store.opened();
    expect(requests).toEqual(["subscribe diagram", "subscribe summary"]);
    expect(store.value("diagram")).toEqual({ a: 1 });
    expect(store.isFresh("diagram")).toBe(false);
    store.handleFrame(snapshot({ a: 2 }, { seq: 1, epoch: 5 }));
    expect(store.isFresh("diagram")).toBe(true);
  });

  it("sends nothing while disconnected", () => {
    store.closed();
    const unsubscribe = store.subscribe("diagram", listener);
    unsubscribe();
    expect(requests).toEqual([]);
  });

  it("keeps a topic's error until a snapshot arrives", () => {
    store.subscribe("diagram", listener);
    store.handleFrame({ type: "error", topic: "diagram", problem: { code: "bad-topic", message: "No." } });
    expect(store.problem("diagram")?.message).toBe("No.");
    store.handleFrame(snapshot({}));
    expect(store.problem("diagram")).toBeNull();
  });

  it("clears a topic that the server ends because of its subscription limit, and resubscribes later", () => {
    store.subscribe("diagram", listener);
    store.handleFrame(snapshot({ a: 1 }));
    store.handleFrame({
      type: "error",
      topic: "diagram",
      problem: { code: "too-many", message: "The server has reached its subscription limit." },
    });
    expect(store.value("diagram")).toBeNull();
    expect(receivedValues).toEqual([{ a: 1 }, null]);
    store.handleFrame(delta({ a: 2 }, { seq: 2 }));
    expect(store.value("diagram")).toBeNull();
    expect(requests).toHaveLength(1);
    // The store retries once, after 30 s. Waiting twice as long shows that no second retry follows.
    vi.advanceTimersByTime(60_000);
    expect(requests).toEqual(["subscribe diagram", "subscribe diagram"]);
    store.handleFrame(snapshot({ a: 3 }));
    expect(store.value("diagram")).toEqual({ a: 3 });
  });

  it("keeps the displayed value while frozen and shows the latest afterward", () => {
    store.subscribe("diagram", listener);
    store.handleFrame(snapshot({ a: 1 }));
    store.freeze();
    store.handleFrame(delta({ a: 2 }, { seq: 2 }));
    store.handleFrame(delta({ a: 3 }, { seq: 3 }));
    expect(store.value("diagram")).toEqual({ a: 1 });
    expect(store.latest("diagram")).toEqual({ a: 3 });
    expect(receivedValues).toEqual([{ a: 1 }]);
    store.unfreeze();
    expect(store.value("diagram")).toEqual({ a: 3 });
    expect(receivedValues).toEqual([{ a: 1 }, { a: 3 }]);
    expect(requests).toEqual(["subscribe diagram"]);
  });

  it("keeps the first value of a topic that is subscribed to while frozen", () => {
    store.freeze();
    store.subscribe("diagram", listener);
    store.handleFrame(snapshot({ a: 1 }));
    store.handleFrame(delta({ a: 2 }, { seq: 2 }));
    expect(store.value("diagram")).toEqual({ a: 1 });
    expect(receivedValues).toEqual([{ a: 1 }]);
  });

  // During playback, the store is frozen, and `pin` sets the past value that a topic displays.
  it("shows pinned values while frozen and gives live listeners the latest", () => {
    const liveValues: unknown[] = [];
    store.subscribe("diagram", listener);
    store.live.subscribe("diagram", (value) => liveValues.push(value));
    store.handleFrame(snapshot({ a: 3 }));
    store.freeze();
    store.pin("diagram", { a: 1 }, /* problem */ null, { isJump: true });
    store.pin("diagram", { a: 2 }, /* problem */ null, { isJump: false });
    store.handleFrame(delta({ a: 4 }, { seq: 2 }));
    expect(store.value("diagram")).toEqual({ a: 2 });
    store.unfreeze({ isJump: true });
    expect(receivedValues).toEqual([
      { a: 3 }, // The snapshot.
      null, // Null announces a jump in time.
      { a: 1 }, // The first pinned value.
      { a: 2 }, // The second pinned value, which is not a jump.
      null, // Unfreezing is another jump.
      { a: 4 }, // The latest value.
    ]);
    expect(liveValues).toEqual([{ a: 3 }, { a: 4 }]);
  });

  it("lets the freeze callback pin a value for a topic that is first subscribed to while frozen", () => {
    store.subscribe("diagram", () => {});
    const newTopics: string[] = [];
    store.freeze((topic) => {
      newTopics.push(topic);
      store.pin(topic, { of: topic }, /* problem */ null, { isJump: true });
    });
    store.subscribe("summary", listener);
    // A topic with only live listeners needs no pinned value, so it is in neither list below.
    store.live.subscribe("groups", () => {});
    expect(newTopics).toEqual(["summary"]);
    expect(store.topics).toEqual(["diagram", "summary"]);
    store.unfreeze({ isJump: true });
    expect(receivedValues).toEqual([
      { of: "summary" }, // The value that the callback pinned before the listener was added.
      null, // After unfreezing, "summary" has no value, because no snapshot has arrived.
    ]);
  });

  it("ignores a snapshot that is not an object", () => {
    store.subscribe("diagram", listener);
    store.handleFrame({ ...snapshot({}), data: [1] });
    expect(store.value("diagram")).toBeNull();
  });

  it("treats values as outdated after a backend restart until every topic has a new snapshot", () => {
    store.subscribe("diagram", listener);
    store.subscribe("status", () => {});
    store.handleFrame(snapshot({ a: 1 }));
    store.handleFrame(snapshot({ s: 1 }, { topic: "status" }));
    expect(store.outdated).toBe(false);
    store.markOutdated();
    expect([store.isFresh("diagram"), store.isFresh("status"), store.outdated]).toEqual([false, false, true]);
    expect(store.value("diagram")).toEqual({ a: 1 });
    store.handleFrame(delta({ a: 2 }, { seq: 2 }));
    expect(store.value("diagram")).toEqual({ a: 1 });
    store.handleFrame(snapshot({ s: 2 }, { topic: "status" }));
    expect([store.isFresh("status"), store.outdated]).toEqual([true, true]);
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
    store.subscribe("groups", () => {});
    store.handleFrame({ type: "error", topic: "diagram", problem: { code: "too-many", message: "Too many." } });
    expect(store.outdated).toBe(false);
  });
});
