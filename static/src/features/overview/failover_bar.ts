// Shows how long the last failover, which is a change of the application's leader, took.
import { html, type TemplateResult } from "lit";
import { formatDuration, formatTimeOfDay } from "../../format/times";
import type { Failover } from "../../live/protocol";
import type { MeasuredFailover } from "./relevant_failover";

const MIN_ELECTION_WIDTH_PX = 2;
/** The combined width of the bar's two parts. Its SVG element is 2 px wider, so that nothing is clipped. */
const FAILOVER_BAR_WIDTH_PX = 96;

/** Renders a bar that compares the time to detect the failure with the time to elect a successor. */
export function renderFailoverBar(failover: MeasuredFailover, hasShortLabel: boolean): TemplateResult {
  const totalMs = Math.max(1, failover.detection_ms + failover.election_ms);
  // An election takes milliseconds, so its part of the bar needs a minimum width to be visible.
  const electionWidth = Math.max(MIN_ELECTION_WIDTH_PX, (failover.election_ms / totalMs) * FAILOVER_BAR_WIDTH_PX);
  const detection = formatDuration(failover.detection_ms);
  const election = formatDuration(failover.election_ms);
  const cause = formatCause(failover);
  const title = `Last failover, ${formatTimeOfDay(failover.at)}`;
  const label = hasShortLabel ? cause || "failover" : [title, cause].filter(Boolean).join(", ");
  const description =
    `${title}: ${cause || "leader lost"}. It took ${formatDuration(totalMs)}: ` +
    `${detection} until its znode was deleted, ${election} to elect a new leader`;
  // If the leader stopped cleanly or a user expired its session, there was no failure to detect.
  const wasReleased = failover.cause === "stopped" || failover.cause === "ended";
  // The bar is inset by half a pixel, so that its outline is not clipped.
  return html`<p class="failover" data-tooltip=${description}>
    <span class="visually-hidden">${description}</span>
    <span class="failover-name" aria-hidden="true">${label}</span>
    <span aria-hidden="true"><b>${detection}</b> ${wasReleased ? "to release" : "to detect"}</span>
    <svg width="98" height="10" viewBox="0 0 98 10" aria-hidden="true">
      <rect class="detection-time" x="0.5" y="0.5" width=${FAILOVER_BAR_WIDTH_PX - electionWidth} height="9"></rect>
      <rect
        class="election-time"
        x=${FAILOVER_BAR_WIDTH_PX + 1 - electionWidth}
        y="0.5"
        width=${electionWidth}
        height="9"
      ></rect>
    </svg>
    <span aria-hidden="true"><b>${election}</b> to elect</span>
  </p>`;
}

/** Returns why the previous leader was lost, or "" if that is unknown. */
function formatCause({ cause }: Failover): string {
  // "ended" means that a user expired the session. The other causes read as verbs, such as "killed" or "paused".
  if (cause === "ended") return "session expired";
  return cause ? `leader ${cause}` : "";
}
