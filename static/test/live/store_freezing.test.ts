// A topic is a value that the browser subscribes to. When the user pauses the page, the store of topics is frozen: it
// keeps receiving updates, but displays the values from before.
import { beforeEach, describe, expect, it } from "vitest";
import { TopicStore } from "../../src/live/store";
import { delta, snapshot } from "./frames";

/** The requests that the store has sent to the server, such as "subscribe diagram". */
let requests: string[];
let store: TopicStore;
const receivedValues: unknown[] = [];
const listener = (value: unknown) => void receivedValues.push(value);

beforeEach(() => {
  requests = [];
  receivedValues.length = 0;
  store = new TopicStore((op, topic) => requests.push(`${op} ${topic}`));
  store.opened();
});

// `snapshot` and `delta` build the frames in which the server sets and patches the topic "diagram". `seq` numbers the
// frames, and the snapshot is number 1.
describe("a frozen TopicStore", () => {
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

  it("displays the latest value if a listener unfreezes the store while a frame is being handled", () => {
    store.subscribe("diagram", listener);
    store.freeze();
    // Listeners that subscribe through `store.live` are called even while the store is frozen.
    store.live.subscribe("diagram", () => {
      if (store.frozen) store.unfreeze();
    });
    store.handleFrame(snapshot({ a: 1 })); // Calls the live listener, which unfreezes the store.
    store.handleFrame(delta({ a: 2 }, { seq: 2 }));
    expect(store.value("diagram")).toEqual({ a: 2 });
  });
});

// During playback, the store is frozen, and `pin` sets the past value that a topic displays.
describe("pinned values", () => {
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

  it("clears the pinned value with a single null if the store unfreezes before the first snapshot", () => {
    store.subscribe("diagram", listener);
    store.freeze();
    store.pin("diagram", { a: 1 }, /* problem */ null, { isJump: false });
    store.unfreeze({ isJump: true });
    expect(receivedValues).toEqual([
      { a: 1 }, // The pinned value.
      null, // The jump. Nothing follows, because there is no latest value yet.
    ]);
  });
});

// Playback passes a callback to `freeze`, in order to pin past values for topics that are subscribed to later.
describe("the callback of `freeze`", () => {
  it("is called for each topic that is first displayed while the store is frozen", () => {
    const newTopics: string[] = [];
    store.subscribe("diagram", () => {}); // Already displayed before the freeze.
    store.freeze((topic) => newTopics.push(topic));
    store.subscribe("summary", () => {});
    store.live.subscribe("groups", () => {}); // A live listener gets the latest value, not the displayed one.
    expect(newTopics).toEqual(["summary"]);
    const displayedTopics = store.topics;
    expect(displayedTopics).toEqual(["diagram", "summary"]);
  });

  it("can pin the first value that the new listener receives", () => {
    store.freeze((topic) => store.pin(topic, { pinnedFor: topic }, /* problem */ null, { isJump: true }));
    store.subscribe("summary", listener);
    // The callback ran before the listener was added, so no null has announced the jump.
    expect(receivedValues).toEqual([{ pinnedFor: "summary" }]);
  });
});
