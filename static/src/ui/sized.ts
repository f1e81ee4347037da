// Provides `sized()`, a Lit directive for content that depends on the size of its container, such as an SVG diagram.
import { nothing } from "lit";
import { AsyncDirective } from "lit/async-directive.js";
import { type ChildPart, directive, type PartInfo, PartType } from "lit/directive.js";

export interface Size {
  width: number;
  height: number;
}

/** UI state that outlives a render, such as a scroll position. */
export interface SizedState {
  /** Called when the content is removed from the page. */
  stop?(): void;
}

type SizedRenderer<State extends SizedState = SizedState> = (size: Size, state: State) => unknown;

class SizedDirective extends AsyncDirective {
  private size: Size = { width: 0, height: 0 };
  private state: SizedState | null = null;
  private renderContent: SizedRenderer = () => nothing;
  private container: Element | null = null;
  private observer: ResizeObserver | null = null;

  constructor(part: PartInfo) {
    super(part);
    if (part.type !== PartType.CHILD) throw new Error("sized() can only be used as the content of an element.");
  }

  /** Lit derives the directive's parameter types from this method. The rendering happens in `update`. */
  render(_initialSize: Size, _createState: () => SizedState, _renderContent: SizedRenderer): unknown {
    return nothing;
  }

  override update(part: ChildPart, [initialSize, createState, renderContent]: Parameters<this["render"]>): unknown {
    this.renderContent = renderContent;
    this.state ??= createState();
    const container = part.parentNode as Element;
    if (container !== this.container) {
      this.container = container;
      this.size = initialSize;
      // During the first render, the container is not in the document yet.
      queueMicrotask(() => this.observe());
    }
    return this.renderContent(this.size, this.state);
  }

  protected override disconnected(): void {
    this.observer?.disconnect();
    this.state?.stop?.();
  }

  protected override reconnected(): void {
    this.observe();
  }

  private observe(): void {
    if (!this.container || !this.isConnected || typeof ResizeObserver === "undefined") return;
    this.observer?.disconnect();
    this.observer = new ResizeObserver(() => this.measure());
    this.observer.observe(this.container);
    this.measure();
  }

  private measure(): void {
    const { clientWidth: width, clientHeight: height } = this.container!;
    // A width of 0 means that the container is hidden.
    if (width === 0 || (width === this.size.width && height === this.size.height)) return;
    this.size = { width, height };
    if (this.isConnected && this.state) this.setValue(this.renderContent(this.size, this.state));
  }
}

const sizedDirective = directive(SizedDirective);

/**
 * Calls `render` with the size of the parent element, and calls it again whenever that element is resized.
 *
 * `initialSize` is used until the element has been measured, which happens before the first paint. `createState` is
 * called once, and its result is passed to every call of `render`.
 */
export function sized<State extends SizedState>(
  initialSize: Size,
  createState: () => State,
  render: SizedRenderer<State>,
): unknown {
  return sizedDirective(initialSize, createState, render as SizedRenderer);
}
