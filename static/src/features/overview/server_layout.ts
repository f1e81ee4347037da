// Places the servers' boxes in the diagram, and fits their text into them.
//
// A box holds a badge, which is a square with the server's id, and next to it a heading and two status lines. Lengths
// are in SVG units.
import { escapeInvisible } from "../../format/names";
import type { Ensemble, Server } from "../../live/protocol";
import { firstFit, textWidth, truncateToWidth } from "../../ui/text_width";
import { formatRole, getServerStatusLines, sortServers } from "./server_status";
import { NARROW_DIAGRAM_WIDTH } from "./slot_grid";

export interface ServerBox {
  server: Server;
  x: number;
  y: number;
  width: number;
  height: number;
  /** The side of the square with the server's id, or 0 if the box is too narrow for it. */
  badgeSize: number;
  isLeader: boolean;
}

interface ServerTextLine {
  text: string;
  bold: boolean;
  /** The CSS class that colors the line, or "" for the default color. */
  tone: "fail" | "of-leader" | "";
}

export interface ServerText {
  /** The heading consists of the title and the role. Either can be empty. */
  title: string;
  role: string;
  headingFontSize: number;
  lines: [ServerTextLine, ServerTextLine];
  lineFontSize: number;
}

type LineStyle = Partial<Omit<ServerTextLine, "text">>;

/** Everything that a box could show, and the space for it. */
interface BoxContent {
  id: string;
  title: string;
  role: string;
  /** Alternative texts for the first status line, longest first: the load, or what is wrong. */
  status: string[];
  /** Alternative texts for the second status line: the replication progress, or how long the problem has lasted. */
  detail: string[];
  isLeader: boolean;
  isFailing: boolean;
  isLagging: boolean;
  /** The width available for text. */
  width: number;
  lineFontSize: number;
}

// The grid of boxes.
const MIN_COLUMNS = 3;
const MIN_COLUMN_WIDTH = 62;
const MAX_WIDELY_SPACED_COLUMNS = 5;
const NARROW_COLUMN_GAP = 8;
const WIDE_COLUMN_GAP = 16;
const ROW_GAP = 22;

// One box.
const MAX_BOX_WIDTH = 340;
const BOX_HEIGHT = 68;
/** A narrower box shows only the server's id. */
const MIN_WIDTH_FOR_TEXT = 84;
const ID_ONLY_BOX_HEIGHT = 44;
/** The size of the badge, by the width of the box. The first matching entry applies. */
const BADGE_SIZES = [
  { minWidth: 240, size: 48 },
  { minWidth: 190, size: 40 },
  { minWidth: 140, size: 36 },
  { minWidth: 100, size: 26 },
];
const MIN_WIDTH_FOR_WIDE_BADGE_MARGINS = 140;
/** The space on both sides of the badge together. */
const NARROW_BADGE_MARGINS = 16;
const WIDE_BADGE_MARGINS = 20;

// The text in a box.
const TEXT_INSET_WITHOUT_BADGE = 8;
const TEXT_RIGHT_PADDING = 6;
/** The width that must remain free next to a heading with both the title and the role. */
const FULL_HEADING_SLACK = 1;
const FONT_SIZES = { small: 14, medium: 15, large: 16 };
const HEADING_FONT_SIZES = [FONT_SIZES.large, FONT_SIZES.medium];
const MIN_WIDTH_FOR_MEDIUM_FONT = 160;
const LEADER_STYLE: LineStyle = { bold: true, tone: "of-leader" };

/** Lays out the servers in a centered row, which wraps if they do not fit. */
export function layoutServerBoxes(ensemble: Ensemble, diagramWidth: number, top: number): ServerBox[] {
  const servers = sortServers(ensemble.servers);
  if (!servers.length) return [];
  const columns = Math.min(servers.length, Math.max(MIN_COLUMNS, Math.floor(diagramWidth / MIN_COLUMN_WIDTH)));
  const gap =
    columns > MAX_WIDELY_SPACED_COLUMNS || diagramWidth < NARROW_DIAGRAM_WIDTH ? NARROW_COLUMN_GAP : WIDE_COLUMN_GAP;
  const width = Math.min(MAX_BOX_WIDTH, (diagramWidth - gap * (columns - 1)) / columns);
  const height = width < MIN_WIDTH_FOR_TEXT ? ID_ONLY_BOX_HEIGHT : BOX_HEIGHT;
  const left = (diagramWidth - (width * columns + gap * (columns - 1))) / 2;
  return servers.map((server, index) => ({
    server,
    x: left + (index % columns) * (width + gap),
    y: top + Math.floor(index / columns) * (height + ROW_GAP),
    width,
    height,
    badgeSize: BADGE_SIZES.find(({ minWidth }) => width >= minWidth)?.size ?? 0,
    isLeader: server.role === "leading",
  }));
}

/** Returns whether the id fits into the badge. A server whose id is unknown is identified by its address instead. */
export function hasShortId(server: Server): boolean {
  return /^\d{1,3}$/.test(server.id);
}

/** Returns the distance from the left edge of a box to its text. */
export function getTextInset({ badgeSize, width }: ServerBox): number {
  if (badgeSize === 0) return TEXT_INSET_WITHOUT_BADGE;
  return badgeSize + (width < MIN_WIDTH_FOR_WIDE_BADGE_MARGINS ? NARROW_BADGE_MARGINS : WIDE_BADGE_MARGINS);
}

/**
 * Returns the most detailed heading and status lines that fit into a box.
 *
 * The preferred heading has both the title and the role, as in "server 1 follower". If that is too wide, the heading
 * keeps one of them, and the role may take the place of a status line.
 */
export function layoutServerText(box: ServerBox, now: number): ServerText {
  const { server } = box;
  const [status, detail] = getServerStatusLines(server, now);
  const content: BoxContent = {
    id: server.id,
    title: `server ${escapeInvisible(server.id)}`,
    role: formatRole(server),
    status,
    detail,
    isLeader: box.isLeader,
    isFailing: server.role === "down" || server.role === "looking",
    isLagging: (server.lag ?? 0) > 0,
    width: box.width - getTextInset(box) - TEXT_RIGHT_PADDING,
    lineFontSize: box.width < MIN_WIDTH_FOR_MEDIUM_FONT ? FONT_SIZES.small : FONT_SIZES.medium,
  };
  if (!hasShortId(server)) return layoutWithAddressHeading(content);
  const fullText = layoutWithFullHeading(content);
  if (fullText) return fullText;
  // A badge already identifies the server. Without one, the heading must do so.
  return box.badgeSize > 0 ? layoutWithRoleHeading(content) : layoutWithTitleHeading(content);
}

/** Shows "server 1 follower" above both status lines. Returns null if that heading does not fit. */
function layoutWithFullHeading(content: BoxContent): ServerText | null {
  const { title, role, status, detail, isFailing, isLagging, width, lineFontSize } = content;
  const headingFontSize = HEADING_FONT_SIZES.find((size) => {
    const headingWidth = textWidth(`${title} `, size, { bold: true }) + textWidth(role, size, { bold: true });
    return headingWidth + FULL_HEADING_SLACK <= width;
  });
  if (!headingFontSize) return null;
  const statusLine = fitLine(status, content, { bold: isFailing, tone: getFailureTone(content) });
  const detailLine = fitLine(detail, content, { bold: isLagging });
  return { title, role, headingFontSize, lines: [statusLine, detailLine], lineFontSize };
}

/** Shows the address that stands in for an unknown id, above the role and the main status line. */
function layoutWithAddressHeading(content: BoxContent): ServerText {
  const { id: address, role, isLeader, width, lineFontSize } = content;
  const headingFontSize = FONT_SIZES.large;
  const title = truncateToWidth(escapeInvisible(address), width, headingFontSize, { bold: true });
  const roleLine = textLine(truncateToWidth(role, width, lineFontSize, { bold: true }), {
    bold: true,
    tone: isLeader ? "of-leader" : getFailureTone(content),
  });
  return { title, role: "", headingFontSize, lines: [roleLine, fitMainLine(content)], lineFontSize };
}

/** Shows "server 1" above the role and the main status line. */
function layoutWithTitleHeading(content: BoxContent): ServerText {
  const { id, role, width, lineFontSize } = content;
  const headingFontSize = FONT_SIZES.medium;
  const title = firstFit([content.title, id], width, headingFontSize, { bold: true });
  const lines: ServerText["lines"] = mustWrapLeaderRole(content)
    ? [textLine("quorum", LEADER_STYLE), textLine("leader", LEADER_STYLE)]
    : [fitLine([role], content, { bold: true, tone: getFailureTone(content) }), fitMainLine(content)];
  return { title, role: "", headingFontSize, lines, lineFontSize };
}

/**
 * Shows the role above the main status line. The second line shows the load (`status`), unless the server is failing or
 * the main line already shows it.
 */
function layoutWithRoleHeading(content: BoxContent): ServerText {
  const { role, status, isFailing, width, lineFontSize } = content;
  const mainLine = fitMainLine(content);
  if (mustWrapLeaderRole(content)) {
    const lines: ServerText["lines"] = [textLine("leader", LEADER_STYLE), mainLine];
    return { title: "", role: "quorum", headingFontSize: FONT_SIZES.large, lines, lineFontSize };
  }
  const headingFontSize =
    HEADING_FONT_SIZES.find((size) => textWidth(role, size, { bold: true }) <= width) ?? FONT_SIZES.small;
  const statusLine = fitLine(status, content);
  const showsStatusLine = !isFailing && statusLine.text !== mainLine.text;
  return {
    title: "",
    role: truncateToWidth(role, width, headingFontSize, { bold: true }),
    headingFontSize,
    lines: [{ ...mainLine, tone: getFailureTone(content) }, showsStatusLine ? statusLine : textLine("")],
    lineFontSize,
  };
}

/** "quorum leader" wraps instead of being shortened, because "leader" could be taken for the application's leader. */
function mustWrapLeaderRole({ isLeader, role, width }: BoxContent): boolean {
  return isLeader && textWidth(role, FONT_SIZES.large, { bold: true }) > width;
}

function getFailureTone({ isFailing }: BoxContent): ServerTextLine["tone"] {
  return isFailing ? "fail" : "";
}

/**
 * Returns the main status line, for layouts that may have room for only one. It shows what is wrong (`status`) if the
 * server is failing, and otherwise the replication progress (`detail`). If that does not fit, the other text is tried.
 */
function fitMainLine(content: BoxContent): ServerTextLine {
  const { status, detail, isFailing, isLagging, width, lineFontSize } = content;
  const style = { bold: isLagging };
  if (isFailing) {
    const { text: failureText } = fitLine([...status, ...detail], content);
    return textLine(failureText, style);
  }
  const untruncatedText = firstFit([...detail, ...status], width, lineFontSize, style);
  if (untruncatedText) return textLine(untruncatedText, style);
  // Neither text fits, so truncate `detail`.
  return fitLine(detail, content, style);
}

/** Returns a line with the first variant that fits. If none does, the last one is truncated. */
function fitLine(variants: string[], { width, lineFontSize }: BoxContent, style: LineStyle = {}): ServerTextLine {
  const { bold = false } = style;
  const text =
    firstFit(variants, width, lineFontSize, { bold }) ||
    truncateToWidth(variants.at(-1) ?? "", width, lineFontSize, { bold });
  return textLine(text, style);
}

function textLine(text: string, { bold = false, tone = "" }: LineStyle = {}): ServerTextLine {
  return { text, bold, tone };
}
