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

const MIN_COLUMN_WIDTH = 62;
const MAX_BOX_WIDTH = 340;
const ROW_GAP = 22;
/** The size of the badge, by the width of the box. The first matching entry applies. */
const BADGE_SIZES = [
  { minWidth: 240, size: 48 },
  { minWidth: 190, size: 40 },
  { minWidth: 140, size: 36 },
  { minWidth: 100, size: 26 },
];

const MIN_COLUMNS = 3;
const MAX_WIDELY_SPACED_COLUMNS = 5;
const NARROW_COLUMN_GAP = 8;
const WIDE_COLUMN_GAP = 16;
/** A narrower box shows only the server's id. */
const MIN_WIDTH_FOR_TEXT = 84;
const ID_ONLY_BOX_HEIGHT = 44;
const BOX_HEIGHT = 68;
const TEXT_INSET_WITHOUT_BADGE = 8;
const MIN_WIDTH_FOR_WIDE_BADGE_MARGINS = 140;
/** The space on both sides of the badge together. */
const NARROW_BADGE_MARGINS = 16;
const WIDE_BADGE_MARGINS = 20;
const TEXT_RIGHT_PADDING = 6;
const FONT_SIZES = { small: 14, medium: 15, large: 16 };
const MIN_WIDTH_FOR_MEDIUM_FONT = 160;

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
  const width = box.width - getTextInset(box) - TEXT_RIGHT_PADDING;
  const lineFontSize = box.width < MIN_WIDTH_FOR_MEDIUM_FONT ? FONT_SIZES.small : FONT_SIZES.medium;
  const fitLine = (variants: string[], { bold = false } = {}): string =>
    firstFit(variants, width, lineFontSize, { bold }) ||
    truncateToWidth(variants.at(-1) ?? "", width, lineFontSize, { bold });

  const title = `server ${escapeInvisible(server.id)}`;
  const role = formatRole(server);
  // `status` and `detail` are the two status lines. Each is a list of alternative texts, longest first.
  const [status, detail] = getServerStatusLines(server, now);
  const isFailing = server.role === "down" || server.role === "looking";
  const isLagging = (server.lag ?? 0) > 0;
  const tone = isFailing ? "fail" : "";

  const fullHeadingSize = [FONT_SIZES.large, FONT_SIZES.medium].find(
    (size) => textWidth(`${title} `, size, { bold: true }) + textWidth(role, size, { bold: true }) + 1 <= width,
  );
  if (hasShortId(server) && fullHeadingSize) {
    const statusLine = textLine(fitLine(status, { bold: isFailing }), { bold: isFailing, tone });
    const detailLine = textLine(fitLine(detail, { bold: isLagging }), { bold: isLagging });
    return { title, role, headingFontSize: fullHeadingSize, lines: [statusLine, detailLine], lineFontSize };
  }

  // The title and the role cannot share the heading, so there may be space for only one status line. Choose that line.
  const mainStatus = isFailing
    ? fitLine([...status, ...detail])
    : firstFit([...detail, ...status], width, lineFontSize, { bold: isLagging }) ||
      fitLine(detail, { bold: isLagging });
  const mainLine = textLine(mainStatus, { bold: isLagging });
  // Wrap "quorum leader" onto two lines. A plain "leader" could be confused with the application's leader.
  const wrapsRole = box.isLeader && textWidth(role, FONT_SIZES.large, { bold: true }) > width;
  const leaderLine = textLine("leader", { bold: true, tone: "of-leader" });
  // Without a badge, only the heading can identify the server, so the role moves below it.
  if (hasShortId(server) && box.badgeSize === 0) {
    const lines: ServerText["lines"] = wrapsRole
      ? [textLine("quorum", { bold: true, tone: "of-leader" }), leaderLine]
      : [textLine(fitLine([role], { bold: true }), { bold: true, tone }), mainLine];
    return {
      title: firstFit([title, server.id], width, FONT_SIZES.medium, { bold: true }),
      role: "",
      headingFontSize: FONT_SIZES.medium,
      lines,
      lineFontSize,
    };
  }
  // The server's id is unknown, so the heading shows its address and the role moves below it.
  if (!hasShortId(server)) {
    const address = truncateToWidth(escapeInvisible(server.id), width, FONT_SIZES.large, { bold: true });
    const roleLine = textLine(truncateToWidth(role, width, lineFontSize, { bold: true }), {
      bold: true,
      tone: box.isLeader ? "of-leader" : tone,
    });
    return { title: address, role: "", headingFontSize: FONT_SIZES.large, lines: [roleLine, mainLine], lineFontSize };
  }
  // The badge identifies the server, so the heading needs only the role.
  if (wrapsRole)
    return {
      title: "",
      role: "quorum",
      headingFontSize: FONT_SIZES.large,
      lines: [leaderLine, mainLine],
      lineFontSize,
    };
  const headingFontSize =
    [FONT_SIZES.large, FONT_SIZES.medium].find((size) => textWidth(role, size, { bold: true }) <= width) ??
    FONT_SIZES.small;
  const extraStatus = fitLine(status);
  return {
    title: "",
    role: truncateToWidth(role, width, headingFontSize, { bold: true }),
    headingFontSize,
    lines: [{ ...mainLine, tone }, textLine(isFailing || extraStatus === mainStatus ? "" : extraStatus)],
    lineFontSize,
  };
}

function textLine(
  text: string,
  { bold = false, tone = "" }: Partial<Omit<ServerTextLine, "text">> = {},
): ServerTextLine {
  return { text, bold, tone };
}
