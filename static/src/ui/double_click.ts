// Makes a double click act once. Its first click can put another control under the pointer, such as a confirmation.

/** Safari does not count taps, so two count as a double tap if they are this close. */
const DOUBLE_TAP_MS = 350;
const DOUBLE_TAP_PX = 30;
/** A page that is still there after this long has had its submission canceled. */
const SUBMISSION_TIMEOUT_MS = 15_000;

/**
 * Drops every click after the first of a double click, until `signal` is aborted. A button that users press in quick
 * succession, such as "Next event", opts out with `data-repeatable`. The event `dblclick` is not affected.
 */
export function ignoreRepeatedClicks(signal?: AbortSignal): void {
  let isTouch = false;
  let previous: { event: MouseEvent; control: Element | null } | null = null;

  const handleClick = (event: MouseEvent): void => {
    // A key has the click count 0, and a label passes its own click on to its field.
    const isForwarded = previous?.control instanceof HTMLLabelElement && previous.event.timeStamp === event.timeStamp;
    if (event.detail === 0 || isForwarded) return;
    const control = (event.target as Element).closest("button, a, label");
    const isRepeated = event.detail > 1 || (isTouch && previous !== null && isDoubleTap(previous.event, event));
    const isRepeatable = control === previous?.control && control?.hasAttribute("data-repeatable");
    if (isRepeated && !isRepeatable) {
      event.preventDefault();
      event.stopPropagation();
    } else {
      previous = { event, control };
    }
  };
  // The second press would take the focus from a dialog's first field, or open a menu that has just appeared.
  const handleMouseDown = (event: MouseEvent): void => {
    if (event.detail > 1 && previous?.control) event.preventDefault();
  };
  const options = { capture: true, ...(signal && { signal }) };
  addEventListener("pointerdown", ({ pointerType }) => (isTouch = pointerType === "touch"), options);
  addEventListener("mousedown", handleMouseDown, options);
  addEventListener("click", handleClick, options);
}

function isDoubleTap(first: MouseEvent, second: MouseEvent): boolean {
  const distancePx = Math.hypot(second.clientX - first.clientX, second.clientY - first.clientY);
  return second.timeStamp - first.timeStamp < DOUBLE_TAP_MS && distancePx < DOUBLE_TAP_PX;
}

/** Sends only one form of a server-rendered page. The browser would drop the first response, with a new token in it. */
export function ignoreRepeatedSubmissions(): void {
  let submittedAt = -Infinity;
  addEventListener("submit", (event) => {
    if (event.defaultPrevented || (event.target as HTMLFormElement).method !== "post") return;
    if (performance.now() - submittedAt < SUBMISSION_TIMEOUT_MS) event.preventDefault();
    else submittedAt = performance.now();
  });
  // The Back button can restore the page as it was.
  addEventListener("pageshow", () => (submittedAt = -Infinity));
}
