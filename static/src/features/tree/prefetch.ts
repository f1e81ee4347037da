// The tree loads its rows in pages, with one WebSocket subscription per page. It also loads a margin of rows above and
// below the viewport, which grows in the direction of scrolling.
import { ROOT } from "../../format/paths";
import type { ChildList } from "./child_list";
import type { ChildRange, TreeLayout } from "./layout";

const STEP_LINES = 50;

/**
 * Returns the ranges of children that the znode tree should load: those on the visible lines (`from` to `to`), and
 * those within a margin of lines `above` and `below`.
 *
 * The number of subscriptions is limited, so the visible ranges come first, and the others follow outward in steps.
 */
export function getPrefetchRanges(
  layout: TreeLayout,
  listsByParent: ReadonlyMap<string, ChildList>,
  { from, to }: { from: number; to: number },
  { above, below }: { above: number; below: number },
): ChildRange[] {
  // Returns the children that would be visible after scrolling down by `lineCount`, or up if that is negative.
  const getRangesAfterScroll = (lineCount: number): ChildRange[] =>
    layout.getRangesByParent(from + lineCount, to + lineCount);

  const ranges = layout.getRangesByParent(from, to);
  for (let distance = 0; distance < below; distance += STEP_LINES)
    ranges.push(...getRangesAfterScroll(Math.min(distance + STEP_LINES, below)));
  for (let distance = 0; distance < above; distance += STEP_LINES)
    ranges.push(...getRangesAfterScroll(-Math.min(distance + STEP_LINES, above)));

  // An expanded parent with no known children has no child lines, so no range includes it. Request its first child if
  // the parent is near the viewport. The root always counts as near.
  for (const [parent, list] of listsByParent) {
    if (list.total > 0) continue;
    const lineNumber = parent === ROOT ? from : layout.find(parent);
    const isNearViewport = lineNumber !== undefined && lineNumber >= from - above && lineNumber < to + below;
    if (isNearViewport) ranges.push({ parent, from: 0, to: 1 });
  }
  return ranges;
}

/**
 * The minimum time between subscription updates. Dragging the scroll bar passes hundreds of pages, but the server
 * accepts only 20 WebSocket messages per second from a browser.
 */
const MIN_LOAD_INTERVAL_MS = 200;
const MIN_MARGIN_LINES = 40;
/** Rows are requested this long before the viewport reaches them. */
const LOOKAHEAD_MS = 450;
/** If the margin would exceed this, scrolling is too fast for rows to arrive in time, so the minimum margin is used. */
const MAX_LOOKAHEAD_LINES = 600;
const SCROLL_END_DELAY_MS = 150;
/** Scrolling counts as fast above this speed, about 2,000 px/s. A row then crosses the viewport in about 300 ms. */
const FAST_LINES_PER_MS = 0.07;

/** Throttles page requests, and decides from the scroll speed how far ahead to load. */
export class PrefetchScheduler {
  private lastLoadAt = -Infinity;
  private timer: ReturnType<typeof setTimeout> | undefined;
  private lastScroll = { line: 0, at: -Infinity };
  /** The scroll speed. It is positive when scrolling down. */
  private linesPerMs = 0;

  /** `load` updates the subscriptions, and returns whether that sent any message. */
  constructor(private readonly load: (now: number) => boolean) {}

  /** Loads at once, or as soon as the throttle allows. */
  schedule(): void {
    if (this.timer !== undefined) return;
    const delayMs = this.lastLoadAt + MIN_LOAD_INTERVAL_MS - performance.now();
    if (delayMs <= 0) return this.loadNow();
    this.timer = setTimeout(() => {
      this.timer = undefined;
      this.loadNow();
    }, delayMs);
  }

  loadNow(): void {
    const now = performance.now();
    const didLoad = this.load(now);
    if (didLoad) this.lastLoadAt = now;
  }

  cancel(): void {
    clearTimeout(this.timer);
    this.timer = undefined;
  }

  /** Updates the scroll speed, which is a moving average that restarts after each pause. */
  recordScroll(line: number): void {
    const now = performance.now();
    const elapsedMs = now - this.lastScroll.at;
    if (elapsedMs > SCROLL_END_DELAY_MS) this.linesPerMs = 0;
    else if (elapsedMs > 0) this.linesPerMs = (this.linesPerMs + (line - this.lastScroll.line) / elapsedMs) / 2;
    this.lastScroll = { line, at: now };
  }

  isScrolling(now: number, endDelayMs = SCROLL_END_DELAY_MS): boolean {
    return now - this.lastScroll.at <= endDelayMs;
  }

  isFast(now: number): boolean {
    return this.isScrolling(now) && Math.abs(this.linesPerMs) > FAST_LINES_PER_MS;
  }

  /** Returns the number of lines to load on each side of the viewport. */
  getMargins(now: number): { above: number; below: number } {
    const signedLookahead = this.isScrolling(now) ? this.linesPerMs * LOOKAHEAD_MS : 0;
    const lookahead = Math.ceil(Math.abs(signedLookahead));
    const leadingMargin = lookahead > MAX_LOOKAHEAD_LINES ? MIN_MARGIN_LINES : Math.max(MIN_MARGIN_LINES, lookahead);
    return {
      above: signedLookahead < 0 ? leadingMargin : MIN_MARGIN_LINES,
      below: signedLookahead > 0 ? leadingMargin : MIN_MARGIN_LINES,
    };
  }
}
