import { svg, type SVGTemplateResult } from "lit";
import type { TimelineEvent } from "../../live/protocol";
import { CHECK_PATH, CROSS_PATH } from "./shapes";

const TICK = svg`<path class="tick" d="M0 -5V5"></path>`;
const FAILURE_DISC = svg`<circle class="failure-fill" r="7.5"></circle>`;
const NODE_RING = svg`<circle class="node-ring" r="6.5"></circle>`;

/**
 * Renders the symbol for a timeline event, centered on the origin. `lane` is the event's row in the timeline: a client
 * process ("node"), the ensemble, or "znodes" for changes to the tree.
 */
export function renderEventSymbol({ lane, kind }: TimelineEvent): SVGTemplateResult {
  if (lane === "znodes") {
    if (kind === "deleted") return svg`<path class="tick deletion" d="M0 -6V6"></path>`;
    // A gap is a period in which changes were not observed.
    return kind === "gap" ? svg`<circle class="gap-marker" r="3.5"></circle>` : TICK;
  }
  switch (kind) {
    case "killed":
    case "stopped":
    case "exited":
    case "down":
      return svg`${FAILURE_DISC}<path class="failure-glyph" d=${CROSS_PATH}></path>`;
    case "paused":
      return svg`
        <rect class="failure-fill" x="-8" y="-8" width="16" height="16" rx="3"></rect>
        <path class="failure-glyph" d="M-2.8 -4V4M2.8 -4V4"></path>`;
    case "cut": // A network partition began. The glyph is a broken line.
      return svg`${FAILURE_DISC}<path class="failure-glyph" d="M-5 0H-2.2M2.2 0H5M-1.8 -4L1.8 4"></path>`;
    case "healed": // The partition ended. The glyph is an unbroken line.
      return svg`${NODE_RING}<path class="node-glyph" d="M-3.6 0H3.6"></path>`;
    case "resumed":
    case "started":
      return svg`${NODE_RING}<path class="node-glyph" d="M-2 -3.2L3.4 0L-2 3.2Z"></path>`;
    case "leads": // A node became the leader.
    case "leading": // A ZooKeeper server became the leader.
      return svg`<circle class="leader-dot" r="6"></circle>`;
    case "acknowledged": // A node recognized the new leader.
      return svg`
        <rect class="text-backdrop" x="-7" y="-7" width="14" height="14"></rect>
        <path class="check" d=${CHECK_PATH}></path>`;
    case "watch":
      return svg`<circle class="watch-dot" r="4.5"></circle>`;
    case "session": // A node started a session.
    case "reconnected":
      return svg`<circle class="node-ring" r="5.5"></circle>`;
    case "expired":
    case "suspended": // A node lost its connection.
    case "looking": // A ZooKeeper server is looking for a leader.
      return svg`<circle class="failure-fill" r="4.5"></circle>`;
    case "deleted":
      return svg`<circle class="failure-fill" r="3.5"></circle>`;
    case "created":
      return svg`<circle class="node-dot" r="4.5"></circle>`;
    default:
      return TICK;
  }
}
