// Draws the external storage of the fencing scenario, which takes the place of the ensemble. Leaders write to it with a
// fencing token, a number that grows with each new leader, so that the storage can refuse a former leader's writes.
import { nothing, svg, type SVGTemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import { formatZxid } from "../../format/numbers";
import type { Node, FencedWrite } from "../../live/protocol";
import { firstFit } from "../../ui/text_width";
import type { Point } from "../../ui/geometry";
import { CHECK_PATH, CROSS_PATH } from "../../ui/geometry";
import "./storage.css";

/** A card that shows the latest write of a node. */
export interface WriteCard {
  write: FencedWrite;
  writerName: string;
  x: number;
  y: number;
  width: number;
  height: number;
  /** The start of the arrow from the writer, or null if there is no arrow. */
  arrowStart: Point | null;
}

const CARD_WIDTH = 148;
const CARD_HEIGHT = 70;
const CARD_GAP = 10;
const TITLE_WIDTH = 112;

/** Alternative texts that follow the title "The storage". The first one that fits is shown. */
const FENCING_NOTES = [
  "is outside ZooKeeper. It rejects any fencing token lower than the highest it has accepted.",
  "rejects any fencing token lower than the highest it has accepted.",
  "rejects stale tokens.",
];

const CARD_TOP_MARGIN = 16;
const NOTE_FONT_SIZE = 15.4;

// Positions within a card, from its upper left corner.
const TEXT_X = 10;
const NAME_BASELINE = 20;
const TOKEN_BASELINE = 40;
const VERDICT_ICON_X = 16;
const VERDICT_ICON_Y = 55;
const VERDICT_TEXT_X = 28;
const VERDICT_BASELINE = 60;

/**
 * Places each card under its writer, or further right if cards would overlap. `arrowStarts` maps the ID of each node to
 * the point at which its arrow starts.
 */
export function layoutWriteCards(
  writes: readonly FencedWrite[],
  nodes: Readonly<Record<string, Node>>,
  arrowStarts: ReadonlyMap<string, Point>,
  top: number,
  width: number,
): WriteCard[] {
  const getWriterX = (write: FencedWrite): number => arrowStarts.get(write.node)?.x ?? 0;
  const maxX = width - CARD_WIDTH;
  let nextFreeX = 0;
  return writes
    .filter((write) => nodes[write.node])
    .toSorted((a, b) => getWriterX(a) - getWriterX(b))
    .map((write) => {
      const centeredX = getWriterX(write) - CARD_WIDTH / 2;
      const x = Math.max(nextFreeX, Math.min(maxX, centeredX));
      nextFreeX = x + CARD_WIDTH + CARD_GAP;
      const arrowStart = arrowStarts.get(write.node) ?? null;
      return {
        write,
        writerName: nodes[write.node]!.name,
        x,
        y: top + CARD_TOP_MARGIN,
        width: CARD_WIDTH,
        height: CARD_HEIGHT,
        arrowStart,
      };
    });
}

export function renderStorage(cards: readonly WriteCard[], titleBaseline: number, width: number): SVGTemplateResult {
  // Explain the fencing rule only after a write has been refused, because students may be asked to predict the refusal.
  const notes = cards.some(({ write }) => write.verdict === "refused") ? FENCING_NOTES : ["is outside ZooKeeper."];
  const note = firstFit(notes, width - TITLE_WIDTH, NOTE_FONT_SIZE);
  return svg`
    ${cards.map(renderCard)}
    <text class="title" x="0" y=${titleBaseline}>The storage</text>
    <text class="note" x=${TITLE_WIDTH} y=${titleBaseline}>${note}</text>`;
}

function renderCard({ write, writerName, x, y, width, height, arrowStart }: WriteCard): SVGTemplateResult {
  const verdict = svg`
    <path class="sign" d=${write.verdict === "refused" ? CROSS_PATH : CHECK_PATH}
      transform="translate(${x + VERDICT_ICON_X} ${y + VERDICT_ICON_Y})"></path>
    <text class="verdict" x=${x + VERDICT_TEXT_X} y=${y + VERDICT_BASELINE}>${write.verdict}</text>`;
  return svg`<g class="storage-write" data-verdict=${write.verdict ?? ""}>
    ${arrowStart ? renderArrow(arrowStart, { x: x + width / 2, y }) : nothing}
    <rect x=${x} y=${y} width=${width} height=${height} rx="3"></rect>
    <text class="name" x=${x + TEXT_X} y=${y + NAME_BASELINE}>${escapeInvisible(writerName)}</text>
    <text x=${x + TEXT_X} y=${y + TOKEN_BASELINE}
      >token <tspan class="token">${formatZxid(write.token)}</tspan></text>
    ${write.verdict ? verdict : nothing}
  </g>`;
}

function renderArrow(from: Point, to: Point): SVGTemplateResult {
  const middleY = (from.y + to.y) / 2;
  return svg`
    <path class="line" d="M${from.x} ${from.y}C${from.x} ${middleY} ${to.x} ${middleY} ${to.x} ${to.y - 8}"></path>
    <path class="tip" d="M${to.x} ${to.y - 1}l-6 -10h12z"></path>`;
}
