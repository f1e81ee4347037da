// Draws the state of the quorum: a square for each voter, a line at the majority, and a description.
//
// `quorum.size` is the total number of votes, `quorum.required` is the number needed for a quorum, and `quorum.up` is
// the number available now. Lengths are in SVG units.
import { nothing, svg, type SVGTemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import type { Ensemble } from "../../live/protocol";
import type { Size } from "../../ui/sized";
import { textWidth } from "../../ui/text_width";
import { isQuorumLost, usesMajorityQuorum } from "./quorum";

interface MeterLayout {
  squares: { x: number; state: "up" | "unknown" | "down" }[];
  squareSize: number;
  /** Null if the size of the majority is unknown. */
  majorityX: number | null;
  textX: number;
}

const MAX_SQUARES = 40;
const SQUARE_GAP = 4;
const FONT_SIZE = 16;
const LINE_HEIGHT = 20;

/** With more votes than this, the squares are small. */
const MAX_LARGE_SQUARES = 7;
const SMALL_SQUARE_SIZE = 10;
const LARGE_SQUARE_SIZE = 15;
const TEXT_GAP = 12;

/**
 * Positions the squares. The available votes come first, so they reach the majority line if there is a quorum.
 */
function layoutMeter(ensemble: Ensemble): MeterLayout {
  const { quorum } = ensemble;
  const squareSize = quorum.size > MAX_LARGE_SQUARES ? SMALL_SQUARE_SIZE : LARGE_SQUARE_SIZE;
  const pitch = squareSize + SQUARE_GAP;
  const squareCount = Math.min(quorum.size, MAX_SQUARES);
  // Weights can be arbitrarily large, so votes are scaled down to fit.
  const toSquares = (votes: number): number =>
    quorum.size > squareCount ? Math.round((votes / quorum.size) * squareCount) : votes;
  const upCount = toSquares(quorum.up);
  // `quorum.unknown` counts servers, not votes. With groups or weights, it is unclear how many votes those servers
  // have, so every square that is not up is shown as unknown.
  const possiblyUpCount =
    quorum.unknown && !usesMajorityQuorum(ensemble) ? squareCount : toSquares(quorum.up + (quorum.unknown ?? 0));
  const squares = Array.from({ length: squareCount }, (_, index): MeterLayout["squares"][number] => {
    const x = index * pitch;
    if (index < upCount) return { x, state: "up" };
    return { x, state: index < possiblyUpCount ? "unknown" : "down" };
  });
  const majorityX = quorum.membership_known === false ? null : toSquares(quorum.required) * pitch - SQUARE_GAP / 2;
  return { squares, squareSize, majorityX, textX: squareCount * pitch - SQUARE_GAP + TEXT_GAP };
}

function describeQuorum({ quorum, servers }: Ensemble): { label: string; description: string } {
  const description = escapeInvisible(quorum.message);
  // `lower_bound` means that Zooscope cannot see every voting server, so there may be others.
  const hasOnlyOneServer = Object.keys(servers).length === 1 && quorum.size <= 1 && !quorum.lower_bound;
  if (hasOnlyOneServer)
    return { label: "one server", description: quorum.has_quorum ? "no fault tolerance" : description };
  return { label: isQuorumLost(quorum) ? "no quorum:" : "quorum", description };
}

/** Wraps the description that follows the bold label. `end` is the x coordinate at which a line ends. */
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
  const lines = wrapQuorumText(ensemble, maxWidth).map(({ text }, index) =>
    index === 0 ? svg`<tspan dx="4">${text}</tspan>` : svg`<tspan x=${textX} dy=${LINE_HEIGHT}>${text}</tspan>`,
  );
  return svg`<g class="quorum ${isQuorumLost(ensemble.quorum) ? "lost" : "held"}" role="img"
    aria-label="${label.replace(":", "")}: ${description}" transform="translate(${x} ${baseline})">
    <g transform="translate(0 ${2 - squareSize})">
      ${rects}
      ${majorityX === null ? nothing : svg`<path class="majority" d="M${majorityX} -5V${squareSize + 5}"></path>`}
    </g>
    <text x=${textX} font-size=${FONT_SIZE}><tspan class="strong">${label}</tspan>${lines}</text>
  </g>`;
}
