import { html, nothing, svg, type SVGTemplateResult, type TemplateResult } from "lit";
import { formatOrdinal } from "../../format/numbers";
import type { Classroom } from "../../live/protocol";
import type { QueuePosition } from "./queue";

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

function renderArrow(fromX: number, toX: number): SVGTemplateResult {
  return svg`<path class="arc" d="M${fromX} 62C${fromX - 6} 28 ${toX + 20} 28 ${toX + 15} 56"></path>
    <path class="tip" d="M${toX + 14} 62L${toX + 9} 50L${toX + 21} 51Z"></path>`;
}

function renderNeighbor(classroom: Classroom, name: string, index: number, x: number): SVGTemplateResult {
  const roleClass = classroom.leader === name ? "is-leader" : "";
  return svg`<g class=${classroom.phones?.[name]?.state === "unresponsive" ? "is-unresponsive" : roleClass}>
    <circle cx=${x} cy="92" r="25"></circle>
    <text class="queue-position" x=${x} y="99">${formatOrdinal(index + 1)}</text>
    <text x=${x} y="140">${name}</text>
  </g>`;
}
