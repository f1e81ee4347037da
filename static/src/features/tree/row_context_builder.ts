import type { ViewState } from "../../live/view";
import type { Services } from "../../ui/services";
import type { PrefetchScheduler } from "./prefetch_scheduler";
import type { RowContext } from "./row_element";
import { getStepsByPath, getViewHighlights, type ViewHighlights } from "./view_highlights";

/** Collects what the rows of the znode tree need besides their own data, such as the selection and the time. */
export class RowContextBuilder {
  /** The znodes that are selected, that the selected client owns, or that the overview's event summary mentions. */
  highlights: ViewHighlights = { selectedPath: null, ownedPaths: [], summaryZnodes: [] };

  private view: ViewState | null = null;
  /** When `view` arrived, according to `performance.now()`. */
  private viewReceivedAt = 0;
  /** The parts of `view` that affect the rows, as JSON for comparison. */
  private viewFingerprint = "";
  /** The time that the rows take as the present. A changed row is tinted, and the tint fades as this time advances. */
  private fadeTime = 0;

  constructor(
    private readonly services: Pick<Services, "permissions" | "znodeSelection">,
    private readonly tree: Pick<RowContext, "isExpanded" | "activeLine">,
    private readonly prefetcher: Pick<PrefetchScheduler, "isScrolling">,
  ) {}

  /** Stores the new view state. Returns whether it changes how the rows look. */
  update(view: ViewState, isSummaryVisible: boolean): boolean {
    this.view = view;
    this.viewReceivedAt = performance.now();
    this.highlights = getViewHighlights(view, isSummaryVisible);
    // While a recording is played back, tints fade with the playback time, so each new second counts as a change.
    const playbackSecond = view.playback ? Math.floor(view.now / 1000) : null;
    const previousFingerprint = this.viewFingerprint;
    this.viewFingerprint = JSON.stringify([this.highlights, playbackSecond]);
    return this.viewFingerprint !== previousFingerprint;
  }

  build(): RowContext {
    const { highlights, tree } = this;
    const { permissions, znodeSelection } = this.services;
    // Each step of the fade repaints the rows, so the fade pauses during scrolling.
    if (!this.prefetcher.isScrolling(performance.now())) this.fadeTime = this.getDisplayedTime();
    return {
      now: this.fadeTime,
      selectedPath: highlights.selectedPath,
      ownedPaths: new Set(highlights.ownedPaths),
      // The event summary numbers its steps, and a row shows the numbers of those that mention its znode.
      stepsByPath: getStepsByPath(highlights),
      isExpanded: tree.isExpanded,
      activeLine: tree.activeLine,
      // Null hides the checkboxes, which are useless to a user who can only read.
      checkedPaths: permissions.paths.canDoMoreThanRead ? znodeSelection : null,
    };
  }

  /** Returns the time of the displayed state. `view.now` does not advance by itself, so this adds the view's age. */
  private getDisplayedTime(): number {
    const { view } = this;
    // The view is frozen while playback is paused, or while the live data is stale.
    const viewAgeMs = view?.frozen ? 0 : performance.now() - this.viewReceivedAt;
    return (view?.now ?? 0) + viewAgeMs;
  }
}
