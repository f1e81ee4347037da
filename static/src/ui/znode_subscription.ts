import type { ReactiveController } from "lit";
import type { Znode } from "../live/protocol";
import { znodeTopic } from "../live/topics";
import type { AppComponent } from "./app_component";
import { TopicController } from "./topic_controller";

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
    return this.topic.value;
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
