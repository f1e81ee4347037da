// Listens for keyboard shortcuts, and decides whether a key belongs to the page or to the focused control.
import { hasPresenterKeys } from "../live/overview";
import type { ViewState } from "../live/view";
import { getKeyName, isCtrlLetter } from "../ui/key_name";
import { getCommandForKey } from "./shortcuts";

/**
 * The elements on which Space is intercepted. Tree rows, sliders and options are excluded, because they have their own
 * use for Space.
 */
const BUTTONS = "button, a[href], summary, [role=button], [role=tab]";

/**
 * Keeps Space from pressing a button that has the focus only because it was clicked.
 *
 * Space freezes the view or advances a scenario, and it should still do so after a click on a button. Space presses a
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
    if (event.key !== " " || hasModifier) return;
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

const TEXT_FIELDS = "input, textarea, select, [contenteditable]:not([aria-readonly])";
const ACTIVATED_BY_SPACE = "button, summary, [role=button], [role=tab], [role=slider], [role=treeitem], [role=option]";

/** Safari ends a composition before the `keydown` of its last key, which then has only this code to show for it. */
const INPUT_METHOD_KEY_CODE = 229;

/** Keeps a key that an input method is composing from every other listener, such as an Enter that picks a candidate. */
function stopComposedKey(event: KeyboardEvent): void {
  if (event.isComposing || event.keyCode === INPUT_METHOD_KEY_CODE) event.stopImmediatePropagation();
}

/** Dispatches the commands of the keyboard shortcuts. */
export function listenForShortcuts(getView: () => ViewState): void {
  window.addEventListener("keydown", stopComposedKey, { capture: true });
  window.addEventListener("keydown", (event) => {
    if (isSearchShortcut(event)) {
      event.preventDefault();
      return getView().dispatch({ type: "focus-search" });
    }
    if (!isShortcutEvent(event)) return;
    const view = getView();
    const command = getCommandForKey(getKeyName(event), view);
    // The main column scrolls instead of the document, and browsers scroll only what has the focus.
    if (!command && event.key === " " && document.activeElement?.matches("body, .nav a"))
      document.querySelector("main")?.focus({ preventScroll: true });
    if (!command) return;
    if (command.type === "escape") {
      const focused = document.activeElement;
      // In a text field, Escape only removes the focus.
      if (focused instanceof HTMLElement && focused.matches(TEXT_FIELDS)) focused.blur();
      else view.dispatch(command);
      return;
    }
    event.preventDefault();
    // While a key is held down, repeat only the command that steps to the previous or next group of events.
    if (!event.repeat || command.type === "show-event-chain") view.dispatch(command);
  });
  // Space is a shortcut even if a button still has the focus from a mouse click. The interceptor calls this function
  // in that case, and keeps Space from pressing the button if the function returns true.
  new SpaceKeyInterceptor(window, (event) => {
    const view = getView();
    if (!hasPresenterKeys(view) || document.querySelector("dialog[open]")) return false;
    const command = getCommandForKey(" ", view);
    if (command && !event.repeat) view.dispatch(command);
    return true;
  }).start();
}

/** Unlike the other shortcuts, Ctrl+K and Cmd+K also work in a text field. */
function isSearchShortcut(event: KeyboardEvent): boolean {
  return isCtrlLetter(event, "k") && !document.querySelector("dialog[open]");
}

/** Returns false if the key press belongs to a field, a dialog or the browser. */
export function isShortcutEvent(event: KeyboardEvent): boolean {
  if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey) return false;
  if (document.querySelector("dialog[open]")) return false;
  // If a popover other than a tooltip is open, leave Escape to the browser, which closes the popover.
  if (event.key === "Escape" && document.querySelector(":popover-open:not(zs-tooltip)")) return false;
  // `event.target` would conceal a field in a shadow root, such as the search field of a value.
  const [origin = event.target] = event.composedPath();
  const target = origin instanceof Element ? origin : null;
  if (target?.closest(TEXT_FIELDS)) return event.key === "Escape";
  const activatesControl = event.key === " " && target?.closest(ACTIVATED_BY_SPACE);
  return !activatesControl;
}
