/**
 * Returns a function that schedules `callback` for the next animation frame, merging repeated calls. Browsers run no
 * frames in a hidden page, so the callback then waits until the page is visible again.
 */
export function oncePerFrame(callback: () => void): () => void {
  let isScheduled = false;
  return () => {
    if (isScheduled) return;
    isScheduled = true;
    requestAnimationFrame(() => {
      isScheduled = false;
      callback();
    });
  };
}
