import type { TreeLayout } from "./layout";

export const ROW_HEIGHT_PX = 28;

/** Browsers limit the height of an element (Firefox to 17.8 million pixels). */
const MAX_CANVAS_HEIGHT_PX = 12_000_000;

/**
 * Converts between the scroll offset and the position in the full list.
 *
 * The "canvas" is the content element of the scroll container, and is normally as tall as the list. If the list exceeds
 * the maximum height, the canvas is compressed: scrolling by one pixel moves the list by more than one pixel.
 */
export class ScrollScale {
  readonly canvasHeight: number;
  /** The number of pixels that the list moves for each scrolled pixel. */
  private readonly ratio: number;

  constructor(lineCount: number, viewportHeight: number) {
    const listHeight = lineCount * ROW_HEIGHT_PX;
    this.canvasHeight = Math.min(listHeight, MAX_CANVAS_HEIGHT_PX);
    this.ratio =
      listHeight > MAX_CANVAS_HEIGHT_PX ? (listHeight - viewportHeight) / (MAX_CANVAS_HEIGHT_PX - viewportHeight) : 1;
  }

  get isCompressed(): boolean {
    return this.ratio !== 1;
  }

  toListTop(scrollTop: number): number {
    return scrollTop * this.ratio;
  }

  toScrollTop(listTop: number): number {
    return listTop / this.ratio;
  }
}

/**
 * An anchor is a visible znode that should stay in place on screen when lines above it come and go. There are several,
 * because an update can delete the first one.
 */
const ANCHOR_COUNT = 6;

/**
 * The visible part of the tree. All lengths are in pixels.
 *
 * The tree is a list of lines, and the lines in view are rendered as rows on the canvas, which is the element that
 * scrolls. The viewport tracks two positions: `top` in the list, and `scrollTop` on the canvas. They are usually equal.
 * If the list is taller than browsers allow the canvas to be, it is compressed, and `scale` converts between the two.
 *
 * When lines are inserted or removed above the viewport, the visible rows should stay in place on screen. Moving all
 * rows on the canvas and scrolling by the same distance would repaint them on every update. Instead, only `top`
 * changes, and the rows are drawn with an offset, `shift`. `top` then differs from the position that `scale`
 * gives for `scrollTop`. That difference is called drift, and `syncScrollTop` removes it later.
 */
export class Viewport {
  height = 0;
  /** The position in the full list that is at the top of the viewport. */
  top = 0;
  scrollTop = 0;
  private lineCount = 0;
  private scale = new ScrollScale(0, 0);
  private anchors: { path: string; lineNumber: number }[] = [];

  get canvasHeight(): number {
    return this.scale.canvasHeight;
  }

  /** The distance from a line's position in the list to its position on the canvas, due to drift and compression. */
  get shift(): number {
    return this.scrollTop - this.top;
  }

  /** If true, scrolling the canvas by one pixel moves the list by more, so every scroll event changes `shift`. */
  get isCompressed(): boolean {
    return this.scale.isCompressed;
  }

  get hasDrift(): boolean {
    return Math.abs(this.scale.toScrollTop(this.top) - this.scrollTop) >= 1;
  }

  /** Whether the drift must be corrected now, because it could make an end of the list unreachable. */
  get needsSync(): boolean {
    const isNearStart = Math.min(this.top, this.scrollTop) < this.height;
    const isNearEnd = Math.max(this.top, this.scrollTop) > this.maxTop - this.height;
    return this.hasDrift && (this.isCompressed || isNearStart || isNearEnd);
  }

  private get maxTop(): number {
    return this.lineCount * ROW_HEIGHT_PX - this.height;
  }

  setLineCount(lineCount: number): void {
    this.lineCount = lineCount;
    this.scale = new ScrollScale(lineCount, this.height);
    this.top = this.clamp(this.top);
  }

  /** Follows the element's scroll offset. Returns false if it has not changed. */
  handleScroll(scrollTop: number): boolean {
    if (Math.abs(scrollTop - this.scrollTop) < 1) return false;
    // Discard the drift at either end, so that the ends of the scroll bar match the ends of the list. Anywhere else,
    // keep the drift, because discarding it could move the rows against the direction of scrolling.
    const isAtEitherEnd = scrollTop <= 0 || scrollTop >= this.canvasHeight - this.height;
    const drift = isAtEitherEnd ? 0 : this.top - this.scale.toListTop(this.scrollTop);
    this.scrollTop = scrollTop;
    this.top = this.clamp(this.scale.toListTop(scrollTop) + drift);
    return true;
  }

  moveTo(top: number): void {
    this.top = this.clamp(top);
    this.anchors = [];
    this.syncScrollTop();
  }

  syncScrollTop(): void {
    this.scrollTop = this.scale.toScrollTop(this.top);
  }

  /**
   * Saves the first visible znodes as anchors. At the top of the list none is saved, so that new lines appear in view.
   */
  saveAnchors(layout: TreeLayout): void {
    this.anchors = [];
    const first = Math.ceil(this.top / ROW_HEIGHT_PX);
    if (first === 0) return;
    for (let lineNumber = first; lineNumber < first + ANCHOR_COUNT; lineNumber += 1) {
      const line = layout.at(lineNumber);
      if (line?.kind === "znode" && line.path !== null) this.anchors.push({ path: line.path, lineNumber });
    }
  }

  /** Moves the viewport so that the first remaining anchor stays in the same position on screen. */
  followAnchors(layout: TreeLayout): void {
    const moved = this.anchors.flatMap(({ path, lineNumber: previous }) => {
      const lineNumber = layout.find(path);
      return lineNumber === undefined ? [] : [{ path, lineNumber, distance: lineNumber - previous }];
    });
    if (!moved[0]) return;
    this.top += moved[0].distance * ROW_HEIGHT_PX;
    // Save the new line numbers. Otherwise, a second layout change before the next render would repeat this move.
    this.anchors = moved;
  }

  /** Returns the visible lines, plus `margin` lines on each side. `to` is exclusive. */
  getLineRange(margin = 0): { from: number; to: number } {
    const from = Math.max(0, Math.floor(this.top / ROW_HEIGHT_PX) - margin);
    return { from, to: Math.min(this.lineCount, Math.ceil((this.top + this.height) / ROW_HEIGHT_PX) + margin) };
  }

  private clamp(top: number): number {
    return Math.max(0, Math.min(top, this.maxTop));
  }
}
