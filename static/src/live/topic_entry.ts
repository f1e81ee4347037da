// What the store keeps for each subscribed topic. A topic is a JSON value that the server keeps up to date, by sending
// a snapshot and then deltas.
import type { JsonObject } from "./merge_patch";
import type { ErrorInfo } from "./protocol";

export type Listener = (value: unknown) => void;

export interface TopicEntry {
  /** The latest value from the server. */
  latest: JsonObject | null;
  /**
   * While the page is paused or shows an earlier time, the store is frozen, and this is displayed instead of `latest`.
   * It is undefined in the live view, and in a frozen store until the topic has something to display.
   */
  pinned: { value: JsonObject | null; problem: ErrorInfo | null } | undefined;
  /** The version of `latest`. A delta applies only if it has the same `epoch` and the sequence number `seq + 1`. */
  epoch: number;
  seq: number;
  /** While a snapshot is pending, the value is outdated and deltas are ignored. */
  awaitingSnapshot: boolean;
  /** The error that the server has reported since the last snapshot, if any. */
  problem: ErrorInfo | null;
  /** Listeners that receive the displayed value. */
  listeners: Set<Listener>;
  /** Listeners that receive the latest value even while the store is frozen. */
  liveListeners: Set<Listener>;
}

export function createEntry(): TopicEntry {
  return {
    latest: null,
    pinned: undefined,
    epoch: 0,
    seq: 0,
    awaitingSnapshot: true,
    problem: null,
    listeners: new Set(),
    liveListeners: new Set(),
  };
}

export function displayedValue(entry: TopicEntry): JsonObject | null {
  return entry.pinned ? entry.pinned.value : entry.latest;
}

export function pinLatestValue(entry: TopicEntry): void {
  entry.pinned = { value: entry.latest, problem: entry.problem };
}

/** Notifies the listeners that the server has sent a new value or an error. */
export function notifyOfLatestValue(entry: TopicEntry, store: { readonly frozen: boolean }): void {
  callListeners(entry.liveListeners, entry.latest);
  // Read `frozen` only now, because a live listener may have frozen or unfrozen the store.
  if (!store.frozen) {
    callListeners(entry.listeners, entry.latest);
  } else if (!entry.pinned) {
    // A frozen store normally ignores updates, but this topic has nothing to display yet. Keep its first value.
    pinLatestValue(entry);
    callListeners(entry.listeners, entry.latest);
  }
}

/**
 * Passes `value` to each listener.
 *
 * `isJump` means that the page has jumped to another time. Each listener then receives null first, so that it does not
 * mistake the differences from the previous value for events.
 */
export function callListeners(listeners: ReadonlySet<Listener>, value: JsonObject | null, isJump = false): void {
  // Iterate over a copy, because a listener may subscribe or unsubscribe.
  for (const listener of Array.from(listeners)) {
    if (isJump && value) listener(null);
    listener(value);
  }
}
