// Lays out the quorum meter from left to right: a square for each vote, and then a text. Lengths are in SVG units.
import type { Ensemble } from "../../live/protocol";
import { usesMajorityQuorum } from "./quorum";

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
export function layoutMeter(ensemble: Ensemble): MeterLayout {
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
