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
