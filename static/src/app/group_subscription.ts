import type { TopicStore } from "../live/store";
import type { TopicKey } from "../live/topics";

type GroupTopic = "diagram" | "timeline";

/**
 * Subscribes to the data for the diagram and the timeline of one group. A group is a znode whose children form an
 * election, a lock or a list of members.
 */
export class GroupSubscription {
  /** The group's path, or "" for the group that the backend shows by default. */
  path = "";
  private isTimelineVisible = false;
  private readonly unsubscribers = new Map<GroupTopic, () => void>();

  constructor(
    private readonly store: TopicStore,
    private readonly onChange: () => void,
  ) {}

  /** Whether the group has been deleted, as happens at the end of a demo scenario. */
  get isDeleted(): boolean {
    const { groups = {}, omitted_count = 0 } = this.store.latest("groups") ?? {};
    if (!this.path || groups[this.path]) return false;
    // A group that is missing from a truncated, empty or outdated list may still exist.
    if (omitted_count > 0 || !Object.keys(groups).length) return false;
    return this.store.isFresh("groups") && this.store.latest("status")?.state === "live";
  }

  value<Name extends GroupTopic>(name: Name) {
    return this.store.value(this.topicKey(name));
  }

  switchTo(path: string): void {
    this.path = path;
    this.resubscribe("timeline");
    this.resubscribe("diagram");
  }

  /**
   * Starts or ends the timeline subscription. The timeline lists every write, which is expensive on a busy cluster, so
   * it is loaded only while it is visible.
   */
  setTimelineVisible(isVisible: boolean): void {
    if (isVisible === this.isTimelineVisible) return;
    this.isTimelineVisible = isVisible;
    this.resubscribe("timeline");
  }

  private resubscribe(name: GroupTopic): void {
    this.unsubscribers.get(name)?.();
    if (name === "timeline" && !this.isTimelineVisible) this.unsubscribers.delete(name);
    else this.unsubscribers.set(name, this.store.subscribe(this.topicKey(name), this.onChange));
  }

  private topicKey<Name extends GroupTopic>(name: Name): TopicKey<Name> {
    return this.path ? `${name}?group=${encodeURIComponent(this.path)}` : name;
  }
}
