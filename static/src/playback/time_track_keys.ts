import type { ViewState } from "../live/view";
import type { TimeBarModel } from "./time_bar_model";

// Zooming multiplies the visible duration by a factor.
const ZOOM_IN_FACTOR = 0.5;
const ZOOM_OUT_FACTOR = 2;
/** Shift with an arrow key moves the handle by this fraction of the visible time range. */
const SMALL_STEP_FRACTION = 1 / 120;
/** Page Up and Page Down move the handle by this fraction of the visible time range. */
const PAGE_STEP_FRACTION = 0.1;

/** Handles the keys of the time travel slider, which seek, zoom, or pause and resume. */
export function handleTrackKey(event: KeyboardEvent, model: TimeBarModel, view: ViewState): void {
  const visibleRange = model.getWindow(view.serverNow);
  // `handleAt` is the selected time, or null in the live view.
  const position = model.handleAt ?? view.serverNow;
  const seekBy = (fraction: number): void =>
    view.dispatch({ type: "seek", at: position + (visibleRange.to - visibleRange.from) * fraction });
  // Without Shift, an arrow key goes to the previous or next event.
  const step = (direction: -1 | 1): void =>
    event.shiftKey ? seekBy(direction * SMALL_STEP_FRACTION) : view.dispatch({ type: "step-event", direction });
  const handlers: Record<string, () => void> = {
    ArrowLeft: () => step(-1),
    ArrowRight: () => step(1),
    PageUp: () => seekBy(-PAGE_STEP_FRACTION),
    PageDown: () => seekBy(PAGE_STEP_FRACTION),
    Home: () => view.dispatch({ type: "seek", at: model.overview!.first }),
    End: () => view.dispatch({ type: "go-live" }),
    "+": () => model.zoom(view, ZOOM_IN_FACTOR, position),
    "-": () => model.zoom(view, ZOOM_OUT_FACTOR, position),
    " ": () => view.dispatch({ type: "toggle-pause" }),
  };
  const handler = handlers[event.key];
  if (!handler || event.ctrlKey || event.metaKey || event.altKey) return;
  event.preventDefault();
  event.stopPropagation();
  handler();
}
