const PRIMARY_BUTTON = 0;

/**
 * Returns a click handler that calls `navigate` instead of following a link. A click with Ctrl, Meta or Shift, or with
 * another mouse button, keeps its default action, such as opening a new tab.
 */
export function onPlainClick(navigate: () => void): (event: MouseEvent) => void {
  return (event) => {
    if (event.ctrlKey || event.metaKey || event.shiftKey || event.button !== PRIMARY_BUTTON) return;
    event.preventDefault();
    navigate();
  };
}
