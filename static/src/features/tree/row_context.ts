// Extracts what the rows of the tree need from the view state, such as the steps of the summary that they highlight.
import { nameOf, parentOf, ROOT } from "../../format/paths";
import { getLeaderQualifier } from "../../live/nodes";
import { getLeaderNames } from "../../live/overview";
import type { ViewState } from "../../live/view";
import type { Services } from "../../ui/services";
import type { PrefetchScheduler } from "./prefetch";
import type { RowContext } from "./row_element";

/** The parts of the view state that change how rows look. */
export interface ViewHighlights {
  selectedPath: string | null;
  /** The ephemeral znodes of the client that is selected in the diagram. */
  ownedPaths: string[];
  /**
   * The znodes that the summary's steps mention. The tree shows the step's number on the znode's row. If the znode has
   * been deleted, the tree keeps a struck-through row for it. `at` is the time of the step. `step` is its number, or
   * null while the summary is not on screen.
   */
  summaryZnodes: { path: string; at: number; step: number | null }[];
}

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
    private readonly services: Pick<Services, "store" | "permissions" | "znodeSelection">,
    private readonly tree: Pick<RowContext, "isExpanded"> & { markedLine: number },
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
    this.viewFingerprint = JSON.stringify([
      this.highlights,
      playbackSecond,
      getLeaderQualifier(view),
      getLockHolders(view),
      getLabFacts(view),
      this.services.store.frozen,
    ]);
    return this.viewFingerprint !== previousFingerprint;
  }

  build(): Omit<RowContext, "table"> {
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
      leaderQualifier: this.view ? getLeaderQualifier(this.view) : "",
      lockHolders: new Set(this.view ? getLockHolders(this.view) : []),
      lab: this.view && getLabFacts(this.view),
      isExpanded: tree.isExpanded,
      activeLine: tree.markedLine,
      // Null hides the checkboxes, which are useless to a user who can only read.
      checkedPaths: permissions.paths.canDoMoreThanRead ? znodeSelection : null,
    };
  }

  /** Returns the time of the displayed state. `view.now` does not advance by itself, so this adds the view's age. */
  private getDisplayedTime(): number {
    const { view } = this;
    // The view is frozen by the user, or while the live data is stale.
    const viewAgeMs = view?.frozen ? 0 : performance.now() - this.viewReceivedAt;
    return (view?.now ?? 0) + viewAgeMs;
  }
}

function getLabFacts(view: ViewState): NonNullable<RowContext["lab"]> | null {
  if (!view.status?.lab) return null;
  const registries = Object.values(view.groups?.groups ?? {}).filter(({ kind }) => kind === "registry");
  return { registries: registries.map(({ path }) => path), leaderNames: getLeaderNames(view) };
}

function getViewHighlights(view: ViewState, isSummaryVisible: boolean): ViewHighlights {
  const { selection, summary, diagram } = view;
  // Unless the user has chosen a chain of events, the summary shows the latest one.
  const eventChainId = view.eventChainId ?? summary?.order.at(-1);
  const steps = summary?.entries[eventChainId ?? ""]?.markers ?? [];
  return {
    selectedPath: selection?.kind === "znode" ? selection.path : null,
    ownedPaths: (selection?.kind === "node" && diagram?.nodes[selection.id]?.ephemerals) || [],
    summaryZnodes: steps.flatMap(({ path, at, number: step }) =>
      path && path !== ROOT ? [{ path, at, step: isSummaryVisible ? step : null }] : [],
    ),
  };
}

/** Returns the children of `parent` that the summary mentions, as a map from the child's name to the step's time. */
export function getSummaryChildren({ summaryZnodes }: ViewHighlights, parent: string): Map<string, number> {
  return new Map(
    summaryZnodes.filter(({ path }) => parentOf(path) === parent).map(({ path, at }) => [nameOf(path), at]),
  );
}

function getStepsByPath({ summaryZnodes }: ViewHighlights): Map<string, number[]> {
  const stepsByPath = new Map<string, number[]>();
  for (const { path, step } of summaryZnodes)
    if (step !== null) stepsByPath.set(path, [...(stepsByPath.get(path) ?? []), step]);
  return stepsByPath;
}

function getLockHolders({ groups }: ViewState): string[] {
  return Object.values(groups?.groups ?? {}).flatMap(({ kind, leader }) => (kind === "lock" && leader ? [leader] : []));
}
