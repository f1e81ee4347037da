// Fits a server's heading and two status lines into its box in the diagram. Lengths are in SVG units.
import { escapeInvisible } from "../../format/names";
import { firstFit, textWidth, truncateToWidth } from "../../ui/text_width";
import { getTextInset, hasShortId, type ServerBox } from "./server_layout";
import { formatRole } from "./server_status";
import { getServerStatusLines } from "./server_status_lines";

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

const TEXT_RIGHT_PADDING = 6;
/** The width that must remain free next to a heading with both the title and the role. */
const FULL_HEADING_SLACK = 1;
const FONT_SIZES = { small: 14, medium: 15, large: 16 };
const HEADING_FONT_SIZES = [FONT_SIZES.large, FONT_SIZES.medium];
const MIN_WIDTH_FOR_MEDIUM_FONT = 160;
const LEADER_STYLE: LineStyle = { bold: true, tone: "of-leader" };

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
    isFailing: server.role === "down" || server.role === "looking", // "looking" for a leader.
    isLagging: (server.lag ?? 0) > 0,
    width: box.width - getTextInset(box) - TEXT_RIGHT_PADDING,
    lineFontSize: box.width < MIN_WIDTH_FOR_MEDIUM_FONT ? FONT_SIZES.small : FONT_SIZES.medium,
  };
  if (!hasShortId(server)) return layoutWithAddressHeading(content);
  const fullText = layoutWithFullHeading(content);
  if (fullText) return fullText;
  // A badge (the square with the id) already identifies the server. Without one, the heading must do so.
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

/** Shows the address that stands in for an unknown id, above the role and the more important status line. */
function layoutWithAddressHeading(content: BoxContent): ServerText {
  const { id: address, role, isLeader, width, lineFontSize } = content;
  const headingFontSize = FONT_SIZES.large;
  const title = truncateToWidth(escapeInvisible(address), width, headingFontSize, { bold: true });
  const roleLine = textLine(truncateToWidth(role, width, lineFontSize, { bold: true }), {
    bold: true,
    tone: isLeader ? "of-leader" : getFailureTone(content),
  });
  return { title, role: "", headingFontSize, lines: [roleLine, fitPriorityLine(content)], lineFontSize };
}

/** Shows "server 1" above the role and the more important status line. */
function layoutWithTitleHeading(content: BoxContent): ServerText {
  const { id, role, width, lineFontSize } = content;
  const headingFontSize = FONT_SIZES.medium;
  const title = firstFit([content.title, id], width, headingFontSize, { bold: true });
  const lines: ServerText["lines"] = mustWrapLeaderRole(content)
    ? [textLine("quorum", LEADER_STYLE), textLine("leader", LEADER_STYLE)]
    : [fitLine([role], content, { bold: true, tone: getFailureTone(content) }), fitPriorityLine(content)];
  return { title, role: "", headingFontSize, lines, lineFontSize };
}

/** Shows the role above the more important status line. The second line shows the load of a healthy server. */
function layoutWithRoleHeading(content: BoxContent): ServerText {
  const { role, status, isFailing, width, lineFontSize } = content;
  const priorityLine = fitPriorityLine(content);
  if (mustWrapLeaderRole(content)) {
    const lines: ServerText["lines"] = [textLine("leader", LEADER_STYLE), priorityLine];
    return { title: "", role: "quorum", headingFontSize: FONT_SIZES.large, lines, lineFontSize };
  }
  const headingFontSize =
    HEADING_FONT_SIZES.find((size) => textWidth(role, size, { bold: true }) <= width) ?? FONT_SIZES.small;
  const loadLine = fitLine(status, content);
  const isRepeat = loadLine.text === priorityLine.text;
  const secondLine = isFailing || isRepeat ? textLine("") : loadLine;
  return {
    title: "",
    role: truncateToWidth(role, width, headingFontSize, { bold: true }),
    headingFontSize,
    lines: [{ ...priorityLine, tone: getFailureTone(content) }, secondLine],
    lineFontSize,
  };
}

/**
 * Whether the leader's role, "quorum leader", needs two lines. It is never shortened, because "leader" could be taken
 * for the application's leader.
 */
function mustWrapLeaderRole({ isLeader, role, width }: BoxContent): boolean {
  return isLeader && textWidth(role, FONT_SIZES.large, { bold: true }) > width;
}

function getFailureTone({ isFailing }: BoxContent): ServerTextLine["tone"] {
  return isFailing ? "fail" : "";
}

/**
 * Returns the more important status line: what is wrong (`status`) if the server is failing, and otherwise the
 * replication progress (`detail`). If that does not fit, the other text is tried.
 */
function fitPriorityLine(content: BoxContent): ServerTextLine {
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
