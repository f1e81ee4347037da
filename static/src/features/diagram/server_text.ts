// Chooses a server's heading and two status lines, and fits them into its box.
import { escapeInvisible } from "../../format/names";
import { formatZxid, pluralize } from "../../format/numbers";
import { formatRole, formatRoleDuration } from "../../format/servers";
import { formatAge, formatDuration } from "../../format/times";
import type { Server } from "../../live/protocol";
import { firstFit, textWidth, truncateToWidth } from "../../ui/text_width";
import { getTextInset, hasShortId, type ServerBox } from "./layout";

/** Alternative texts for one line, longest first, so that the diagram can choose one that fits. */
type Variants = string[];

/** Returns the two lines under a server's title in the diagram. A line whose only text is "" stays empty. */
export function getServerStatusLines(server: Server, now: number): [Variants, Variants] {
  if (server.role === "unknown") return [getUnknownVariants(server), [""]];
  if (server.role === "down") return [getDownVariants(server), [formatRoleDuration(server, now)]];
  if (server.link_fault) {
    const faultDuration =
      server.link_fault_since === undefined ? "" : `for ${formatAge(now - server.link_fault_since)}`;
    return [getLinkVariants(server.link_fault), [faultDuration]];
  }
  if (server.role === "looking") {
    const explanation = [escapeInvisible(server.reason || "no leader elected"), "no leader"];
    return [explanation, [formatRoleDuration(server, now)]];
  }
  return [getLoadVariants(server) ?? getReachabilityVariants(server), getReplicationVariants(server)];
}

function getUnknownVariants(server: Server): Variants {
  return server.address ? [formatFailureReason(server), "state unknown", "unknown"] : ["address unknown", "no address"];
}

function getDownVariants(server: Server): Variants {
  const reason = formatFailureReason(server);
  const processState = formatProcessState(server);
  return processState && reason !== processState ? [reason, processState] : [reason];
}

function formatFailureReason(server: Server): string {
  return escapeInvisible(server.reason || formatProcessState(server) || "no response");
}

/** Returns a text such as "process paused" for a server of the demo lab that is not running, and otherwise "". */
function formatProcessState(server: Server): string {
  return server.process && server.process !== "running" ? `process ${server.process}` : "";
}

/** Returns the alternative texts for a network fault, such as "slow" or "partial partition". */
function getLinkVariants(link: string): Variants {
  if (link === "slow") return ["slow links", "slow"];
  return link.endsWith(" partition") ? [link, link.replace(" partition", "")] : [link];
}

/** Returns null if the server has reported neither its latency nor its connections. */
function getLoadVariants(server: Server): Variants | null {
  const lifetimeAverage = server.latency_ms === undefined ? "" : `avg ${formatDuration(server.latency_ms)}`;
  const latency = server.recent_latency_ms === undefined ? lifetimeAverage : formatDuration(server.recent_latency_ms);
  const count = server.connections;
  const connections = count === undefined ? [] : [pluralize(count, "connection"), `${count} conn.`];
  if (latency) return [...connections.map((variant) => `${latency} · ${variant}`), latency];
  return connections.length ? connections : null;
}

/** Describes a server that is serving. If Zooscope cannot reach it, the leader has reported it as a synced follower. */
function getReachabilityVariants(server: Server): Variants {
  // `contact` is absent while the server responds to Zooscope. Otherwise, it is "lost" or "never".
  const isResponding = !server.contact;
  return isResponding ? ["responding"] : ["in sync, unreachable", "unreachable"];
}

function getReplicationVariants(server: Server): Variants {
  const lag = server.lag === undefined ? "" : `${server.lag} behind`;
  // The leader cannot lag behind, so the text says what it does instead: it commits transactions.
  const progress = server.role === "leading" ? "commits" : lag;
  const zxid = server.zxid ? `zxid ${formatZxid(server.zxid)}` : "";
  return zxid && progress ? [`${zxid} · ${progress}`, progress] : [zxid || progress];
}

export function getServerAriaLabel(server: Server, now: number): string {
  const status = getServerStatusLines(server, now).map((variants) => variants[0]);
  return [`server ${escapeInvisible(server.id)}`, formatRole(server), ...status].filter(Boolean).join(", ");
}

interface ServerTextLine {
  text: string;
  bold: boolean;
  /** The CSS class that colors the line, or "" for the default color. */
  tone: "fail" | "of-leader" | "";
}

type LineStyle = Partial<Omit<ServerTextLine, "text">>;

/** The width available for text, and the font size of a line. Both are in SVG units. */
interface LineSpace {
  width: number;
  lineFontSize: number;
}

function textLine(text: string, { bold = false, tone = "" }: LineStyle = {}): ServerTextLine {
  return { text, bold, tone };
}

/** Returns a line with the first of the alternative texts that fits. If none does, the last one is truncated. */
function fitLine(variants: string[], { width, lineFontSize }: LineSpace, style: LineStyle = {}): ServerTextLine {
  const { bold = false } = style;
  const text =
    firstFit(variants, width, lineFontSize, { bold }) ||
    truncateToWidth(variants.at(-1) ?? "", width, lineFontSize, { bold });
  return textLine(text, style);
}

interface ServerText {
  /** The heading consists of the title and the role. Either can be empty. */
  title: string;
  role: string;
  headingFontSize: number;
  lines: [ServerTextLine, ServerTextLine];
  lineFontSize: number;
}

/** Everything that a box could show, and the space for it. */
interface BoxContent extends LineSpace {
  id: string;
  title: string;
  role: string;
  /** Alternative texts, longest first, for the server's load or, if something is wrong, for the problem. */
  loadOrProblem: string[];
  /** Alternative texts, longest first, for the replication progress or for how long the problem has lasted. */
  progressOrDuration: string[];
  isLeader: boolean;
  isFailing: boolean;
  /** Only a following or observing server has a lag, so a failing server is never lagging. */
  isLagging: boolean;
}

const TEXT_RIGHT_PADDING = 6;
/** The width that must remain free next to a heading with both the title and the role. */
const FULL_HEADING_SLACK = 1;
const FONT_SIZES = { small: 14, medium: 15, large: 16 };
const HEADING_FONT_SIZES = [FONT_SIZES.large, FONT_SIZES.medium];
const MIN_WIDTH_FOR_MEDIUM_FONT = 160;
const LEADER_STYLE: LineStyle = { bold: true, tone: "of-leader" };

/** Returns the most detailed heading and status lines that fit into a box. */
export function layoutServerText(box: ServerBox, now: number): ServerText {
  const { server } = box;
  const [loadOrProblem, progressOrDuration] = getServerStatusLines(server, now);
  const content: BoxContent = {
    id: server.id,
    title: `server ${escapeInvisible(server.id)}`,
    role: formatRole(server),
    loadOrProblem,
    progressOrDuration,
    isLeader: box.isLeader,
    isFailing: server.role === "down" || server.role === "looking", // "looking" for a leader.
    isLagging: (server.lag ?? 0) > 0,
    width: box.width - getTextInset(box) - TEXT_RIGHT_PADDING,
    lineFontSize: box.width < MIN_WIDTH_FOR_MEDIUM_FONT ? FONT_SIZES.small : FONT_SIZES.medium,
  };
  // If a server's numeric ID is unknown, `id` holds its address, which is long.
  if (!hasShortId(server)) return layoutWithAddressHeading(content);
  const fullText = layoutWithFullHeading(content);
  if (fullText) return fullText;
  // The heading has room for only the title or the role. The title is redundant next to a badge, which shows the ID.
  return box.badgeSize > 0 ? layoutWithRoleHeading(content) : layoutWithTitleHeading(content);
}

/** Shows "server 1 follower" above both status lines. Returns null if that heading does not fit. */
function layoutWithFullHeading(content: BoxContent): ServerText | null {
  const { title, role, loadOrProblem, progressOrDuration, isFailing, isLagging, width, lineFontSize } = content;
  const headingFontSize = HEADING_FONT_SIZES.find((size) => {
    const headingWidth = textWidth(`${title} `, size, { bold: true }) + textWidth(role, size, { bold: true });
    return headingWidth + FULL_HEADING_SLACK <= width;
  });
  if (!headingFontSize) return null;
  // Only this layout makes a problem bold. In every layout, the progress of a lagging server is bold.
  const firstLine = fitLine(loadOrProblem, content, { bold: isFailing, tone: getFailureTone(content) });
  const secondLine = fitLine(progressOrDuration, content, { bold: isLagging });
  return { title, role, headingFontSize, lines: [firstLine, secondLine], lineFontSize };
}

/** Shows the server's address above the role and the more important status line. */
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
  // `firstFit` returns "" if no alternative fits, whereas `fitLine` truncates the last one.
  const title = firstFit([content.title, id], width, headingFontSize, { bold: true });
  const lines: ServerText["lines"] = mustWrapLeaderRole(content)
    ? [textLine("quorum", LEADER_STYLE), textLine("leader", LEADER_STYLE)]
    : [fitLine([role], content, { bold: true, tone: getFailureTone(content) }), fitPriorityLine(content)];
  return { title, role: "", headingFontSize, lines, lineFontSize };
}

/** Shows "follower" above the more important status line and, unless the server is failing, its load. */
function layoutWithRoleHeading(content: BoxContent): ServerText {
  const { role, width, lineFontSize } = content;
  if (mustWrapLeaderRole(content)) {
    // The role starts in the heading and continues on the first line.
    const lines: ServerText["lines"] = [textLine("leader", LEADER_STYLE), fitPriorityLine(content)];
    return { title: "", role: "quorum", headingFontSize: FONT_SIZES.large, lines, lineFontSize };
  }
  const headingFontSize =
    HEADING_FONT_SIZES.find((size) => textWidth(role, size, { bold: true }) <= width) ?? FONT_SIZES.small;
  const fittedRole = truncateToWidth(role, width, headingFontSize, { bold: true });
  return { title: "", role: fittedRole, headingFontSize, lines: fitLinesUnderRole(content), lineFontSize };
}

function fitLinesUnderRole(content: BoxContent): ServerText["lines"] {
  const priorityLine = fitPriorityLine(content);
  // The other layouts with a priority line color the role's line instead. Here, the role is in the heading.
  if (content.isFailing) return [{ ...priorityLine, tone: "fail" }, textLine("")];
  const loadLine = fitLine(content.loadOrProblem, content);
  // The first line falls back to the load if the replication progress does not fit.
  const isLoadAlreadyShown = loadLine.text === priorityLine.text;
  return [priorityLine, isLoadAlreadyShown ? textLine("") : loadLine];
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

/** Returns the more important status line: the problem of a failing server, and otherwise the replication progress. */
function fitPriorityLine(content: BoxContent): ServerTextLine {
  const { loadOrProblem, progressOrDuration, isFailing, isLagging, width, lineFontSize } = content;
  // If no description of the problem fits, fall back to its duration.
  if (isFailing) return fitLine([...loadOrProblem, ...progressOrDuration], content);
  const style = { bold: isLagging };
  // If the progress does not fit, fall back to the load. If neither fits, truncate the progress.
  const untruncatedText = firstFit([...progressOrDuration, ...loadOrProblem], width, lineFontSize, style);
  return untruncatedText ? textLine(untruncatedText, style) : fitLine(progressOrDuration, content, style);
}
