// Makes a double click act once. Its first click can put another control under the pointer, such as a confirmation.

/** Safari does not count taps, so two count as a double tap if they are this close. */
const DOUBLE_TAP_MS = 350;
const DOUBLE_TAP_PX = 30;
/** In a text field, a double click selects a word. */
const REPEATABLE =
  "[data-repeatable], [data-expander], textarea, input:not([type=checkbox], [type=radio], [type=file])";
/** A page that is still there after this long has had its submission canceled. */
const SUBMISSION_TIMEOUT_MS = 15_000;

/**
 * Drops every click after the first of a double click, until `signal` is aborted. A button that users press in quick
 * succession, such as "Next event", opts out with `data-repeatable`. The event `dblclick` is not affected.
 */
export function ignoreRepeatedClicks(signal?: AbortSignal): void {
  let isTouch = false;
  let previous: { event: MouseEvent; control: Element } | null = null;

  const isDropped = (event: MouseEvent): boolean => {
    const control = findControl(event);
    if (control === previous?.control && control.matches(REPEATABLE)) return false;
    return event.detail > 1 || (isTouch && previous !== null && isDoubleTap(previous.event, previous.control, event));
  };
  const handleClick = (event: MouseEvent): void => {
    // `detail` is 0 if the keyboard has pressed the control. A label passes its own click on to its field.
    const isForwarded =
      previous?.control instanceof HTMLLabelElement &&
      previous.event.timeStamp === event.timeStamp &&
      previous.event.target !== event.target;
    if (event.detail === 0 || isForwarded) return;
    if (isDropped(event)) {
      event.preventDefault();
      event.stopPropagation();
    } else {
      previous = { event, control: findControl(event) };
    }
  };
  // The second press would take the focus from a dialog's first field, or open a menu that has just appeared.
  const handleMouseDown = (event: MouseEvent): void => {
    if (previous?.control.matches("button, a") && isDropped(event)) event.preventDefault();
  };
  const options = { capture: true, ...(signal && { signal }) };
  addEventListener("pointerdown", ({ pointerType }) => (isTouch = pointerType === "touch"), options);
  addEventListener("mousedown", handleMouseDown, options);
  addEventListener("click", handleClick, options);
}

function findControl({ target }: Event): Element {
  return (target as Element).closest(`button, a, label, ${REPEATABLE}`) ?? (target as Element);
}

/** A quick tap on a neighbor is deliberate, unless the first tap has removed its own control or opened a dialog. */
function isDoubleTap(first: MouseEvent, firstControl: Element, second: MouseEvent): boolean {
  const control = findControl(second);
  const isNew = !firstControl.isConnected || control.closest("dialog") !== firstControl.closest("dialog");
  const distancePx = Math.hypot(second.clientX - first.clientX, second.clientY - first.clientY);
  const isClose = second.timeStamp - first.timeStamp < DOUBLE_TAP_MS && distancePx < DOUBLE_TAP_PX;
  return isClose && (isNew || control === firstControl);
}

/** Sends a form of a server-rendered page once. The browser would drop the first response, with a new token in it. */
export function ignoreRepeatedSubmissions(): void {
  const release = (): void => document.querySelectorAll("form").forEach((form) => form.removeAttribute("aria-busy"));
  addEventListener("submit", (event) => {
    const form = event.target as HTMLFormElement;
    if (event.defaultPrevented || form.method !== "post") return;
    if (form.hasAttribute("aria-busy")) return event.preventDefault();
    form.setAttribute("aria-busy", "true");
    setTimeout(release, SUBMISSION_TIMEOUT_MS);
  });
  // The Back button can restore the page as it was. Newer browsers also report the Stop button.
  addEventListener("pageshow", release);
  (window as { navigation?: EventTarget }).navigation?.addEventListener("navigateerror", release);
}
