// The controllers with which components subscribe to topics.
import type { ReactiveController } from "lit";
import { getUnreadReason } from "../live/on_demand";
import type { ErrorInfo, Znode } from "../live/protocol";
import { type TopicKey, type TopicValue, znodeTopic } from "../live/topics";
import type { AppComponent } from "./app_component";

/**
 * Returns a function that schedules `callback` for the next animation frame, merging repeated calls. Browsers run no
 * frames in a hidden page, so the callback then waits until the page is visible again.
 */
export function oncePerFrame(callback: () => void): () => void {
  let isScheduled = false;
  return () => {
    if (isScheduled) return;
    isScheduled = true;
    requestAnimationFrame(() => {
      isScheduled = false;
      callback();
    });
  };
}

interface TopicOptions<Key extends TopicKey> {
  /** Follow the latest value even while the page shows the past. Dialogs need this, as they change the live cluster. */
  live?: boolean;
  /** Called with each value as it arrives, before the render. On a jump in time, it first receives null. */
  onValue?: (value: TopicValue<Key> | null) => void;
}

/** Subscribes to a topic while the host is connected. Updates re-render the host at most once per animation frame. */
export class TopicController<Key extends TopicKey> implements ReactiveController {
  private topic: Key | null = null;
  private unsubscribe: (() => void) | undefined;
  private readonly scheduleUpdate = oncePerFrame(() => this.host.requestUpdate());

  /** `getTopic` is evaluated before each render, so it can depend on properties. It returns null for no topic. */
  constructor(
    private readonly host: AppComponent,
    private readonly getTopic: () => Key | null,
    private readonly options: TopicOptions<Key> = {},
  ) {
    host.addController(this);
  }

  /** The topic's value, or null while it has none. */
  get value(): TopicValue<Key> | null {
    const topic = this.getTopic();
    return topic === null ? null : this.source.value(topic);
  }

  /** The error that explains a missing value. */
  get error(): ErrorInfo | null {
    const topic = this.getTopic();
    return topic === null ? null : this.host.services.store.error(topic);
  }

  hostConnected(): void {
    this.host.requestUpdate();
  }

  hostUpdate(): void {
    this.subscribeTo(this.host.isConnected ? this.getTopic() : null);
  }

  hostDisconnected(): void {
    this.subscribeTo(null);
  }

  private get source() {
    const { store } = this.host.services;
    return this.options.live ? store.live : store;
  }

  private subscribeTo(topic: Key | null): void {
    if (topic === this.topic) return;
    this.topic = topic;
    this.unsubscribe?.();
    this.unsubscribe = topic === null ? undefined : this.source.subscribe(topic, this.handleValue);
  }

  private readonly handleValue = (value: TopicValue<Key> | null): void => {
    this.options.onValue?.(value);
    this.scheduleUpdate();
  };
}

const DEBOUNCE_MS = 250;

/** Follows the current state of a znode for a dialog, even while the page shows a past state (time travel). */
export class ZnodeSubscription implements ReactiveController {
  private readonly topic: TopicController<ReturnType<typeof znodeTopic>>;
  private debouncedPath = "";
  private pendingPath = "";
  private timer: ReturnType<typeof setTimeout> | undefined;

  /** `getPath` returns "" for no znode. Set `debounce` if the user types the path. */
  constructor(
    private readonly host: AppComponent,
    private readonly getPath: () => string,
    private readonly options: { debounce?: boolean } = {},
  ) {
    host.addController(this);
    this.topic = new TopicController(host, () => this.getTopic(), { live: true });
  }

  /** Null until the state of the current path is known. */
  get value(): Znode | null {
    return this.error ? null : this.topic.value;
  }

  /** Why the znode could not be read. */
  get error(): ErrorInfo | null {
    return getUnreadReason(this.topic.value);
  }

  get exists(): boolean | null {
    return this.value?.exists ?? null;
  }

  hostUpdate(): void {
    const path = this.getPath();
    if (!this.options.debounce || path === this.pendingPath) return;
    this.pendingPath = path;
    clearTimeout(this.timer);
    this.timer = setTimeout(() => {
      this.debouncedPath = path;
      this.host.requestUpdate();
    }, DEBOUNCE_MS);
  }

  private getTopic() {
    const path = this.getPath();
    const isSettled = !this.options.debounce || path === this.debouncedPath;
    return path && isSettled ? znodeTopic(path) : null;
  }
}
