import type { PrefetchScheduler } from "./prefetch_scheduler";

/** Nobody can read a row that is moving, so data changes are applied less often during scrolling. */
const SCROLLING_UPDATE_INTERVAL_MS = 250;
/** During fast scrolling, changes are applied even less often, because applying them can repaint every row. */
const FAST_SCROLLING_UPDATE_INTERVAL_MS = 1_000;

/**
 * Decides when the znode tree rebuilds its layout, which is the mapping from line numbers to znodes.
 *
 * The tree reads `isDue` whenever it renders. If that is true, it rebuilds the layout and calls `markBuilt`.
 */
export class LayoutScheduler {
  /** Whether any rendered row is still waiting for its data. Rebuilds are then not throttled. */
  hasPlaceholders = false;
  /**
   * The layout is "stale" after a data change, which can wait while the user scrolls. It is "invalid" after a user
   * action, which the next render must show.
   */
  private state: "current" | "stale" | "invalid" = "invalid";
  private builtAt = -Infinity;
  private isFrameRequested = false;

  constructor(
    private readonly scrollSpeed: Pick<PrefetchScheduler, "isScrolling" | "isFast">,
    private readonly tree: { canRender(): boolean; render(): void },
  ) {}

  /** Whether to rebuild the layout now. */
  get isDue(): boolean {
    if (this.state === "current") return false;
    if (this.state === "invalid") return true;
    const now = performance.now();
    const intervalMs = this.scrollSpeed.isFast(now) ? FAST_SCROLLING_UPDATE_INTERVAL_MS : SCROLLING_UPDATE_INTERVAL_MS;
    const isThrottled = this.scrollSpeed.isScrolling(now) && now - this.builtAt < intervalMs;
    return this.hasPlaceholders || !isThrottled;
  }

  /** Makes the next render rebuild the layout, even during scrolling. */
  invalidate(): void {
    this.state = "invalid";
  }

  markBuilt(): void {
    this.state = "current";
    this.builtAt = performance.now();
  }

  /** Marks the layout as stale, and renders the tree in the first animation frame in which `isDue` is true. */
  schedule(): void {
    if (this.state === "current") this.state = "stale";
    if (this.isFrameRequested || !this.tree.canRender()) return;
    this.isFrameRequested = true;
    requestAnimationFrame(this.renderIfDue);
  }

  private readonly renderIfDue = (): void => {
    if (this.isDue) {
      this.isFrameRequested = false;
      this.tree.render();
    } else if (this.state === "stale" && this.tree.canRender()) {
      // The rebuild is throttled, so try again in the next frame.
      requestAnimationFrame(this.renderIfDue);
    } else {
      // Another render has already rebuilt the layout, or the tree has been removed from the page.
      this.isFrameRequested = false;
    }
  };
}
