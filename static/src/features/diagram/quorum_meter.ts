// Lays out and draws the state of the quorum: a square for each voter, a line at the majority, and a description.
import { nothing, svg, type SVGTemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import { isQuorumLost, usesMajorityQuorum } from "../../format/quorum";
import type { Ensemble } from "../../live/protocol";
import type { Size } from "../../ui/sized";
import { textWidth } from "../../ui/text_width";

interface MeterLayout {
  squares: { x: number; state: "up" | "unknown" | "down" }[];
  squareSize: number;
  /** The position of the line after the last square that a quorum needs, or null if that number is unknown. */
  majorityX: number | null;
  textX: number;
}

const MAX_SQUARES = 40;
/** With more votes than this, the squares are small. */
const MAX_LARGE_SQUARES = 7;
const SMALL_SQUARE_SIZE = 10;
const LARGE_SQUARE_SIZE = 15;
const SQUARE_GAP = 4;
const TEXT_GAP = 12;

/** Positions the squares. The available votes come first, so they reach the majority line if there is a quorum. */
function layoutMeter(ensemble: Ensemble): MeterLayout {
  const { size: totalVotes, up: availableVotes, required: requiredVotes } = ensemble.quorum;
  const squareSize = totalVotes > MAX_LARGE_SQUARES ? SMALL_SQUARE_SIZE : LARGE_SQUARE_SIZE;
  const pitch = squareSize + SQUARE_GAP;
  const squareCount = Math.min(totalVotes, MAX_SQUARES);
  // A server with a weight has several votes, so there can be more votes than squares.
  const toSquares = (votes: number): number =>
    totalVotes > squareCount ? Math.round((votes / totalVotes) * squareCount) : votes;
  const upCount = toSquares(availableVotes);
  const possiblyUpCount = toSquares(countPossibleVotes(ensemble));
  const squares = Array.from({ length: squareCount }, (_, index): MeterLayout["squares"][number] => {
    const x = index * pitch;
    if (index < upCount) return { x, state: "up" };
    return { x, state: index < possiblyUpCount ? "unknown" : "down" };
  });
  const majorityX =
    ensemble.quorum.membership_known === false ? null : toSquares(requiredVotes) * pitch - SQUARE_GAP / 2;
  const squaresWidth = squareCount * pitch - SQUARE_GAP;
  return { squares, squareSize, majorityX, textX: squaresWidth + TEXT_GAP };
}

/** Returns how many votes would be available if every server in an unknown state were up. */
function countPossibleVotes(ensemble: Ensemble): number {
  const { size: totalVotes, up: availableVotes, unknown: unknownServerCount } = ensemble.quorum;
  if (!unknownServerCount) return availableVotes;
  // With groups or weights, it is unclear how many votes those servers have, so any vote may be available.
  return usesMajorityQuorum(ensemble) ? availableVotes + unknownServerCount : totalVotes;
}

const FONT_SIZE = 16;
const LINE_HEIGHT = 20;
/** How far the squares extend below the baseline of the text. */
const SQUARE_DESCENT = 2;
/** How far the majority line extends above and below the squares. */
const MAJORITY_OVERHANG = 5;

function describeQuorum({ quorum, servers }: Ensemble): { label: string; description: string } {
  const description = escapeInvisible(quorum.message);
  // `is_lower_bound` means that Zooscope cannot see every voting server, so there may be others.
  const hasOnlyOneServer = Object.keys(servers).length === 1 && quorum.size <= 1 && !quorum.is_lower_bound;
  if (hasOnlyOneServer)
    return { label: "one server", description: quorum.has_quorum ? "no fault tolerance" : description };
  return { label: isQuorumLost(quorum) ? "no quorum:" : "quorum", description };
}

/**
 * Breaks the description into lines. The first line starts after the bold label, and the others start below the label.
 * `end` is the x coordinate at which a line ends.
 */
export function wrapQuorumText(ensemble: Ensemble, maxWidth = Infinity): { text: string; end: number }[] {
  const { label, description } = describeQuorum(ensemble);
  const { textX } = layoutMeter(ensemble);
  let lineStart = textX + textWidth(`${label} `, FONT_SIZE, { bold: true });
  const lines = [{ text: "", end: lineStart }];
  for (const word of description.split(" ")) {
    const line = lines.at(-1)!;
    const text = line.text ? `${line.text} ${word}` : word;
    const end = lineStart + textWidth(text, FONT_SIZE);
    if (end <= maxWidth) {
      line.text = text;
      line.end = end;
    } else {
      lineStart = textX;
      lines.push({ text: word, end: lineStart + textWidth(word, FONT_SIZE) });
    }
  }
  return lines;
}

export function measureQuorumMeter(ensemble: Ensemble, maxWidth?: number): Size {
  const lines = wrapQuorumText(ensemble, maxWidth);
  return { width: Math.max(...lines.map(({ end }) => end)), height: lines.length * LINE_HEIGHT };
}

export function renderQuorumMeter(
  ensemble: Ensemble,
  x: number,
  baseline: number,
  maxWidth?: number,
): SVGTemplateResult {
  const { squares, squareSize, majorityX, textX } = layoutMeter(ensemble);
  const { label, description } = describeQuorum(ensemble);
  const rects = squares.map(
    (square) => svg`<rect class=${square.state} x=${square.x} width=${squareSize} height=${squareSize} rx="2"></rect>`,
  );
  const majorityLine =
    majorityX === null
      ? nothing
      : svg`<path class="majority" d="M${majorityX} ${-MAJORITY_OVERHANG}V${squareSize + MAJORITY_OVERHANG}"></path>`;
  const lines = wrapQuorumText(ensemble, maxWidth).map(({ text }, index) =>
    index === 0 ? svg`<tspan dx="4">${text}</tspan>` : svg`<tspan x=${textX} dy=${LINE_HEIGHT}>${text}</tspan>`,
  );
  return svg`<g class="quorum ${isQuorumLost(ensemble.quorum) ? "lost" : "held"}" role="img"
    aria-label="${label.replace(":", "")}: ${description}" transform="translate(${x} ${baseline})">
    <g transform="translate(0 ${SQUARE_DESCENT - squareSize})">
      ${rects}
      ${majorityLine}
    </g>
    <text x=${textX} font-size=${FONT_SIZE}><tspan class="strong">${label}</tspan>${lines}</text>
  </g>`;
}
