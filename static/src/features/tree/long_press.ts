const LONG_PRESS_MS = 500;
const LONG_PRESS_TOLERANCE_PX = 10;

/**
 * Calls `onLongPress` if the pointer stays down and in place after the `pointerdown` event `start`. Abort the returned
 * controller to stop waiting.
 */
export function detectLongPress(start: PointerEvent, onLongPress: () => void): AbortController {
  const controller = new AbortController();
  const { signal } = controller;
  const stop = (): void => controller.abort();
  const timer = setTimeout(() => {
    stop();
    onLongPress();
  }, LONG_PRESS_MS);
  const handleMove = ({ clientX, clientY }: PointerEvent): void => {
    if (Math.hypot(clientX - start.clientX, clientY - start.clientY) > LONG_PRESS_TOLERANCE_PX) stop();
  };
  signal.addEventListener("abort", () => clearTimeout(timer));
  addEventListener("pointermove", handleMove, { signal });
  addEventListener("pointerup", stop, { signal });
  addEventListener("pointercancel", stop, { signal });
  return controller;
}
