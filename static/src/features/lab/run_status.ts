// Describes the status of a run, which is one execution of a scripted demo scenario. After its last step, a run can be
// "holding": it keeps the cluster in its final state for inspection, until it is reset.
import type { ScenarioRun } from "../../live/protocol";
import type { ViewState } from "../../live/view";

export const RUN_STATUSES: Record<ScenarioRun["state"], { iconName: string; label: string }> = {
  running: { iconName: "i-play", label: "running" },
  holding: { iconName: "i-pause", label: "end state kept" },
  resetting: { iconName: "i-undo", label: "resetting" },
  passed: { iconName: "i-check", label: "passed" },
  failed: { iconName: "i-x", label: "failed" },
  canceled: { iconName: "i-stop", label: "canceled" },
};

/** Returns whether the run is paused while students vote on the scenario's question or discuss the answer. */
export function isWaitingForLecturer({ classroom }: ViewState, run: ScenarioRun): boolean {
  const question = classroom?.question;
  // A question is `open` during the vote, and has a `correct` answer once that has been revealed.
  return run.state === "running" && question?.source === "scenario" && Boolean(question.open || question.correct);
}

/** Formats the time until the automatic reset as "9:42". Returns "" if the end state is kept indefinitely. */
export function formatResetCountdown(run: ScenarioRun, now: number): string {
  // `until` is the time of the automatic reset.
  if (run.until === undefined) return "";
  const seconds = Math.max(0, Math.ceil((run.until - now) / 1_000));
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}`;
}
