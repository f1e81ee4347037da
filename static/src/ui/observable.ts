/** Base class for state that outlives components. A component subscribes to it with `Component.observe`. */
export class Observable {
  private readonly listeners = new Set<() => void>();

  /** Calls `listener` after each change. Returns a function that unsubscribes. */
  subscribe(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  protected notify(): void {
    for (const listener of this.listeners) listener();
  }
}
