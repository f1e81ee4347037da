import { html, nothing, svg, type SVGTemplateResult, type TemplateResult } from "lit";
import { formatOrdinal } from "../../format/numbers";
import type { Classroom } from "../../live/protocol";
import type { QueuePosition } from "./queue";

// The centers of the three circles, which are in one row.
const PREDECESSOR_X = 64;
const OWN_X = 174;
const SUCCESSOR_X = 284;

/**
 * Draws a student's place in the classroom's leader election, between the predecessor and the successor, with an arrow
 * for each watch. Each student takes part from a phone, so `classroom.phones` lists the participants.
 */
export function renderNeighborDiagram(classroom: Classroom, position: QueuePosition): TemplateResult {
  // `index` starts at 0. `predecessor` and `successor` are nicknames, which are empty at the ends of the queue.
  const { index, predecessor, successor } = position;
  const ownWatch = svg`${renderArrow(OWN_X, PREDECESSOR_X)}<text class="watch" x="126" y="24">you watch</text>`;
  return html`<svg class="phone-neighbors" viewBox="0 0 350 150" aria-hidden="true">
    ${predecessor ? [ownWatch, renderNeighbor(classroom, predecessor, index - 1, PREDECESSOR_X)] : nothing}
    <g class="own">
      <circle cx=${OWN_X} cy="92" r="30"></circle>
      <text class="queue-position" x=${OWN_X} y="100">${formatOrdinal(index + 1)}</text>
      <text x=${OWN_X} y="145">you</text>
    </g>
    ${classroom.phones?.[successor]?.watches ? renderArrow(SUCCESSOR_X, OWN_X) : nothing}
    ${successor ? renderNeighbor(classroom, successor, index + 1, SUCCESSOR_X) : nothing}
  </svg>`;
}

/** Draws a watch as an arrow that arches from the top of one circle to the upper right of the circle on its left. */
function renderArrow(fromX: number, toX: number): SVGTemplateResult {
  const tipX = toX + 14;
  const curve = `M${fromX} 62C${fromX - 6} 28 ${tipX + 6} 28 ${tipX + 1} 56`;
  const arrowhead = `M${tipX} 62L${tipX - 5} 50L${tipX + 7} 51Z`;
  return svg`<path class="arc" d=${curve}></path>
    <path class="tip" d=${arrowhead}></path>`;
}

function renderNeighbor(classroom: Classroom, name: string, index: number, x: number): SVGTemplateResult {
  const roleClass = classroom.leader === name ? "is-leader" : "";
  const isUnresponsive = classroom.phones?.[name]?.state === "unresponsive";
  return svg`<g class=${isUnresponsive ? "is-unresponsive" : roleClass}>
    <circle cx=${x} cy="92" r="25"></circle>
    <text class="queue-position" x=${x} y="99">${formatOrdinal(index + 1)}</text>
    <text x=${x} y="140">${name}</text>
  </g>`;
}
