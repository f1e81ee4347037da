import type { TopicSource } from "../../live/store";
import type { TopicKey, TopicValue } from "../../live/topics";

const DEFAULT_TIMEOUT_MS = 5_000;

interface WaitOptions<Value> {
  /** Keeps waiting until a value satisfies this condition. By default, the first value is accepted. */
  until?: (value: Value) => boolean;
  /** How long to wait, or null to wait indefinitely. */
  timeoutMs?: number | null;
}

/** Reads topics through promises. A topic is a value that the browser subscribes to, such as a znode. */
export class TopicWaiter {
  private pendingWaitCount = 0;

  constructor(private readonly topics: TopicSource) {}

  get isWaiting(): boolean {
    return this.pendingWaitCount > 0;
  }

  /** Resolves to the first matching value of a topic, or to null on an error, a timeout or cancellation. */
  waitFor<Key extends TopicKey>(
    topic: Key,
    signal: AbortSignal,
    { until = () => true, timeoutMs = DEFAULT_TIMEOUT_MS }: WaitOptions<TopicValue<Key>> = {},
  ): Promise<TopicValue<Key> | null> {
    return new Promise<TopicValue<Key> | null>((resolve) => {
      if (signal.aborted) return resolve(null);
      let unsubscribe: (() => void) | null = null;
      let isSettled = false;
      const settle = (value: TopicValue<Key> | null): void => {
        if (isSettled) return;
        isSettled = true;
        this.pendingWaitCount -= 1;
        clearTimeout(timer);
        unsubscribe?.();
        resolve(value);
      };
      const timer = timeoutMs === null ? undefined : setTimeout(() => settle(null), timeoutMs);
      this.pendingWaitCount += 1;
      signal.addEventListener("abort", () => settle(null));
      unsubscribe = this.topics.subscribe(topic, (value) => {
        // The value is null if the subscription has failed.
        if (value === null || until(value)) settle(value);
      });
      // The listener runs synchronously if the value is already known.
      if (isSettled) unsubscribe();
    });
  }
}
