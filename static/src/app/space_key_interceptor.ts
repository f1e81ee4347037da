/**
 * The elements on which Space is intercepted. Tree rows, sliders and options are excluded, because they have their own
 * use for Space.
 */
const BUTTONS = "button, a[href], summary, [role=button], [role=tab]";

/**
 * Keeps Space from pressing a button that has the focus only because it was clicked.
 *
 * Space is the shortcut that pauses live updates, and it should still do so after a click on a button. Space presses a
 * button only if the user has moved the focus there with the keyboard.
 */
export class SpaceKeyInterceptor {
  private clickedButton: Element | null = null;
  /** Whether to intercept the next `keyup` too, because that is the event on which browsers press the button. */
  private interceptKeyUp = false;

  constructor(
    private readonly window: Window,
    /** Returns whether it has handled the key. */
    private readonly onSpace: (event: KeyboardEvent) => boolean,
  ) {}

  start(): void {
    const options = { capture: true };
    this.window.addEventListener("pointerdown", this.handlePointerDown, options);
    this.window.addEventListener("focusin", this.handleFocusIn, options);
    this.window.addEventListener("keydown", this.handleKeyDown, options);
    this.window.addEventListener("keyup", this.handleKeyUp, options);
  }

  private readonly handlePointerDown = ({ target }: PointerEvent): void => {
    this.clickedButton = target instanceof Element ? target.closest(BUTTONS) : null;
  };

  private readonly handleFocusIn = ({ target }: FocusEvent): void => {
    if (target !== this.clickedButton) this.clickedButton = null;
  };

  private readonly handleKeyDown = (event: KeyboardEvent): void => {
    const hasModifier = event.ctrlKey || event.metaKey || event.altKey || event.shiftKey;
    if (event.key !== " " || hasModifier || event.isComposing) return;
    if (event.target !== this.clickedButton) return;
    const wasHandled = this.onSpace(event);
    if (!wasHandled) return;
    this.interceptKeyUp = true;
    event.preventDefault();
    event.stopPropagation();
  };

  private readonly handleKeyUp = (event: KeyboardEvent): void => {
    if (event.key !== " " || !this.interceptKeyUp) return;
    this.interceptKeyUp = false;
    event.preventDefault();
    event.stopPropagation();
  };
}
