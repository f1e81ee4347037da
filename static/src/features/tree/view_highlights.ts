// Extracts the parts of the view state that the znode tree highlights.
//
// The summary is the sentence at the top of the overview. It describes a chain of related events in numbered steps.
import { nameOf, parentOf, ROOT } from "../../format/paths";
import type { ViewState } from "../../live/view";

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

export function getViewHighlights(view: ViewState, isSummaryVisible: boolean): ViewHighlights {
  const { selection, summary, diagram } = view;
  // Unless the user has chosen a chain of events, the summary shows the latest one.
  const eventChainId = view.eventChainId ?? summary?.order.at(-1);
  // The protocol calls the steps `marks`, and their numbers `n`.
  const steps = summary?.entries[eventChainId ?? ""]?.marks ?? [];
  return {
    selectedPath: selection?.kind === "znode" ? selection.path : null,
    ownedPaths: (selection?.kind === "node" && diagram?.nodes[selection.id]?.ephemerals) || [],
    summaryZnodes: steps.flatMap(({ path, at, n: step }) =>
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

export function getStepsByPath({ summaryZnodes }: ViewHighlights): Map<string, number[]> {
  const stepsByPath = new Map<string, number[]>();
  for (const { path, step } of summaryZnodes)
    if (step !== null) stepsByPath.set(path, [...(stepsByPath.get(path) ?? []), step]);
  return stepsByPath;
}
