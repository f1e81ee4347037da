// Shows how long the last failover, which is a change of the application's leader, took.
import { html, type TemplateResult } from "lit";
import { formatDuration, formatTimeOfDay } from "../../format/times";
import type { Failover } from "../../live/protocol";
import type { MeasuredFailover } from "./relevant_failover";

/** The combined width of the bar's two parts. The SVG is 2 px wider, so that their outlines are not clipped. */
const BAR_WIDTH_PX = 96;
/** An election takes milliseconds, so its part of the bar needs a minimum width to be visible. */
const MIN_ELECTION_WIDTH_PX = 2;

/** How each cause of a failover is described. */
const CAUSE_LABELS: Record<NonNullable<Failover["cause"]>, string> = {
  "": "", // The cause is unknown.
  ended: "session expired", // A user expired the leader's session.
  killed: "leader killed",
  partitioned: "leader partitioned",
  paused: "leader paused",
  stopped: "leader stopped",
};

/** Renders a bar that compares the time to detect the failure (left) with the time to elect a successor (right). */
export function renderFailoverBar(failover: MeasuredFailover, hasShortLabel: boolean): TemplateResult {
  const totalMs = Math.max(1, failover.detection_ms + failover.election_ms);
  const electionWidth = Math.max(MIN_ELECTION_WIDTH_PX, (failover.election_ms / totalMs) * BAR_WIDTH_PX);
  const detectionWidth = BAR_WIDTH_PX - electionWidth;
  // The election's part ends 1 px before the right edge of the SVG.
  const electionX = BAR_WIDTH_PX + 1 - electionWidth;

  const detection = formatDuration(failover.detection_ms);
  const election = formatDuration(failover.election_ms);
  const cause = CAUSE_LABELS[failover.cause ?? ""];
  const title = `Last failover, ${formatTimeOfDay(failover.at)}`;
  const shortLabel = cause || "failover";
  const fullLabel = cause ? `${title}, ${cause}` : title;
  const description =
    `${title}: ${cause || "leader lost"}. It took ${formatDuration(totalMs)}: ` +
    `${detection} until its znode was deleted, ${election} to elect a new leader`;
  // If the leader stopped cleanly or a user expired its session, there was no failure to detect.
  const wasReleased = failover.cause === "stopped" || failover.cause === "ended";
  return html`<p class="failover" data-tooltip=${description}>
    <span class="visually-hidden">${description}</span>
    <span class="failover-name" aria-hidden="true">${hasShortLabel ? shortLabel : fullLabel}</span>
    <span aria-hidden="true"><b>${detection}</b> ${wasReleased ? "to release" : "to detect"}</span>
    <svg width="98" height="10" viewBox="0 0 98 10" aria-hidden="true">
      <rect class="detection-time" x="0.5" y="0.5" width=${detectionWidth} height="9"></rect>
      <rect class="election-time" x=${electionX} y="0.5" width=${electionWidth} height="9"></rect>
    </svg>
    <span aria-hidden="true"><b>${election}</b> to elect</span>
  </p>`;
}
