import { customElement } from "lit/decorators.js";
import "./tooltip.css";

const SHOW_DELAY_MS = 400;
const ANCHOR_GAP_PX = 6;
const VIEWPORT_MARGIN_PX = 8;
const CONTROLS = "a[href], button, summary, label, [role=button], [role=tab], [role=treeitem]";

/**
 * The page's only tooltip. It shows the `data-tooltip` attribute of any element.
 *
 * It opens on hover, on keyboard focus, on a tap on plain text, and on a long press on a control. With the
 * attribute `data-tooltip-if-cut`, it opens only if the element is too narrow for its content.
 */
@customElement("zs-tooltip")
export class Tooltip extends HTMLElement {
  /** The element whose tooltip is open or about to open. */
  private anchor: Element | null = null;
  private timer: ReturnType<typeof setTimeout> | undefined;
  private listeners: AbortController | undefined;
  /** The anchor can change or disappear at any time, because the page is live. */
  private readonly observer = new MutationObserver(() => this.refresh());

  connectedCallback(): void {
    this.id = "tooltip";
    this.setAttribute("role", "tooltip");
    // As a popover, it is in the top layer and so above modal dialogs.
    this.setAttribute("popover", "manual");
    this.listeners = new AbortController();
    const options = { capture: true, passive: true, signal: this.listeners.signal };
    document.addEventListener("pointerover", this.handlePointerOver, options);
    document.addEventListener("pointerout", this.handlePointerOut, options);
    document.addEventListener("pointerdown", this.handlePointerDown, options);
    // Lifting the finger cancels a long press.
    document.addEventListener("pointerup", () => clearTimeout(this.timer), options);
    document.addEventListener("focusin", this.handleFocusIn, options);
    document.addEventListener("focusout", ({ target }) => target === this.anchor && this.hide(), options);
    document.addEventListener("scroll", this.handleScroll, options);
    for (const type of ["keydown", "pointercancel"]) document.addEventListener(type, () => this.hide(), options);
  }

  disconnectedCallback(): void {
    this.listeners?.abort();
    this.hide();
  }

  private readonly handlePointerOver = ({ pointerType, target }: PointerEvent): void => {
    if (pointerType !== "touch") this.show(findAnchor(target), SHOW_DELAY_MS);
  };

  private readonly handlePointerOut = ({ pointerType, relatedTarget }: PointerEvent): void => {
    if (pointerType !== "touch" && findAnchor(relatedTarget) !== this.anchor) this.hide();
  };

  private readonly handlePointerDown = ({ pointerType, target }: PointerEvent): void => {
    this.hide();
    const anchor = findAnchor(target);
    // On a control, a tap is a click, so only a long press opens the tooltip.
    if (pointerType === "touch") this.show(anchor, anchor?.closest(CONTROLS) ? SHOW_DELAY_MS : 0);
  };

  private readonly handleFocusIn = ({ target }: FocusEvent): void => {
    if (target instanceof Element && target.matches("[data-tooltip]:focus-visible")) this.show(target, SHOW_DELAY_MS);
  };

  /**
   * Hides the tooltip when its anchor scrolls away from the pointer. If the anchor has the keyboard focus, the browser
   * is scrolling it into view, so the tooltip moves with it instead.
   */
  private readonly handleScroll = ({ target }: Event): void => {
    if (this.anchor === document.activeElement) this.refresh();
    else if (target instanceof Node && target.contains(this.anchor)) this.hide();
  };

  private show(anchor: Element | null, delayMs: number): void {
    if (anchor === this.anchor) return;
    this.hide();
    // The tooltip would cover what an open <summary> has revealed, such as a menu.
    if (!anchor || anchor.matches("details[open] > summary")) return;
    this.anchor = anchor;
    const open = (): void => {
      if (anchor.hasAttribute("data-tooltip-if-cut") && !isCut(anchor as HTMLElement)) return;
      this.observer.observe(document.body, { subtree: true, childList: true, attributeFilter: ["data-tooltip"] });
      if (!anchor.hasAttribute("aria-describedby")) anchor.setAttribute("aria-describedby", this.id);
      this.toggleAttribute("open", true);
      // Browsers without the Popover API fall back to the z-index.
      this.showPopover?.();
      this.refresh();
    };
    if (delayMs > 0) this.timer = setTimeout(open, delayMs);
    else open();
  }

  private hide(): void {
    clearTimeout(this.timer);
    if (this.anchor?.getAttribute("aria-describedby") === this.id) this.anchor.removeAttribute("aria-describedby");
    this.anchor = null;
    if (!this.hasAttribute("open")) return;
    this.observer.disconnect();
    this.removeAttribute("open");
    this.hidePopover?.();
    this.textContent = "";
  }

  /** Updates the text, and places the tooltip below its anchor, or above it if there is no room. */
  private refresh(): void {
    if (!this.anchor || !this.hasAttribute("open")) return;
    const text = this.anchor.isConnected && this.anchor.getAttribute("data-tooltip");
    if (!text) return this.hide();
    if (this.textContent !== text) this.textContent = text;
    const anchorBox = this.anchor.getBoundingClientRect();
    const { width, height } = this.getBoundingClientRect();
    const left = Math.min(anchorBox.left + (anchorBox.width - width) / 2, innerWidth - width - VIEWPORT_MARGIN_PX);
    const fitsBelow = anchorBox.bottom + ANCHOR_GAP_PX + height <= innerHeight - VIEWPORT_MARGIN_PX;
    const top = fitsBelow ? anchorBox.bottom + ANCHOR_GAP_PX : anchorBox.top - ANCHOR_GAP_PX - height;
    this.style.left = `${Math.max(left, VIEWPORT_MARGIN_PX)}px`;
    this.style.top = `${Math.max(top, VIEWPORT_MARGIN_PX)}px`;
  }
}

function findAnchor(target: EventTarget | null): Element | null {
  return target instanceof Element ? target.closest('[data-tooltip]:not([data-tooltip=""])') : null;
}

/** `scrollWidth` cannot tell, because a name that is truncated in the middle shrinks instead of overflowing. */
function isCut(element: HTMLElement): boolean {
  const { offsetWidth } = element;
  element.style.minWidth = "max-content";
  const isWider = element.offsetWidth > offsetWidth;
  element.style.minWidth = "";
  return isWider;
}
