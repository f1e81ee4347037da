// Draws the band, which is the tinted lower part of the diagram, and a box for each server on it. The leader's box has
// a flag and a thick border.
import { nothing, svg, type SVGTemplateResult } from "lit";
import { repeat } from "lit/directives/repeat.js";
import { escapeInvisible } from "../../format/names";
import { formatServerAddress } from "../../format/servers";
import { overviewHooks } from "../../live/overview";
import type { Ensemble, Server } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { FLAG_PATH } from "../../ui/geometry";
import { firstFit } from "../../ui/text_width";
import { type AnchoredStep, renderStepMarker } from "../summary";
import { activateOnKey } from "./keyboard";
import {
  BADGE_INSET,
  type DiagramLayout,
  ENSEMBLE_TITLE_WIDTH,
  getTextInset,
  hasShortId,
  type ServerBox,
  TITLE_TO_METER_GAP,
} from "./layout";
import { measureQuorumMeter, renderQuorumMeter } from "./quorum_meter";
import { getServerAriaLabel, layoutServerText } from "./server_text";
import { STEP_MARKER_RADIUS } from "./step_markers";
import "./ensemble_band.css";

/** The distance between the centers of neighboring step markers. */
const MARKER_PITCH = 26;

/** The height of a marker's center above the title's baseline. */
const MARKER_RISE = 6;
/** The distance between the baselines of the title and the quorum meter, if the meter is stacked under the title. */
const STACKED_METER_OFFSET = 26;
const CAPTION_FONT_SIZE = 15.4;

// The replication arrows branch off a horizontal line, the trunk, and point up at the servers. Each offset is measured
// down from the bottom of the server boxes.
const ARROW_TRUNK_OFFSET = 11;
const ARROW_TIP_OFFSET = 2;
const ARROW_SHAFT_OFFSET = 7;

/**
 * Renders the lower half of the diagram: the servers, a caption and the quorum meter. `steps` are the numbered steps in
 * which the summary above the diagram describes recent events.
 */
export function renderEnsembleBand(
  view: ViewState,
  layout: DiagramLayout,
  steps: readonly AnchoredStep[],
): SVGTemplateResult {
  const { ensemble } = view;
  const { width, titleBaseline, isMeterStacked } = layout;
  if (!ensemble) return renderTitle(0, titleBaseline, "no data yet");
  // The markers of steps that concern the whole ensemble stand in front of its title.
  const markers = steps
    .filter(({ anchor }) => anchor === "ensemble")
    .map(({ step }, index) => {
      const x = STEP_MARKER_RADIUS + MARKER_PITCH * index;
      return renderStepMarker(step.number, x, titleBaseline - MARKER_RISE, STEP_MARKER_RADIUS, step.label);
    });
  const titleX = MARKER_PITCH * markers.length;
  const meterX = isMeterStacked ? 0 : width - measureQuorumMeter(ensemble).width;
  const meter = isMeterStacked
    ? renderQuorumMeter(ensemble, meterX, titleBaseline + STACKED_METER_OFFSET, width)
    : renderQuorumMeter(ensemble, meterX, titleBaseline);
  const captionLeft = titleX + ENSEMBLE_TITLE_WIDTH;
  const captionRight = isMeterStacked ? width : meterX - TITLE_TO_METER_GAP;
  // The caption is hidden while a class votes on a question, because it could reveal the answer.
  const caption = overviewHooks.hidesExplanations(view)
    ? ""
    : firstFit(describeEnsemble(ensemble), captionRight - captionLeft, CAPTION_FONT_SIZE);
  const hasNoServerResponded = ensemble.has_responded === false;
  return svg`
    ${renderReplicationArrows(layout.serverBoxes)}
    ${renderServers(view, ensemble, layout.serverBoxes)}
    ${markers}
    ${renderTitle(titleX, titleBaseline, caption)}
    ${hasNoServerResponded ? nothing : meter}`;
}

function renderTitle(x: number, baseline: number, caption: string): SVGTemplateResult {
  return svg`
    <text class="title" x=${x} y=${baseline}>The ensemble</text>
    ${caption ? svg`<text class="note" x=${x + ENSEMBLE_TITLE_WIDTH} y=${baseline}>${caption}</text>` : nothing}`;
}

function renderServers(view: ViewState, ensemble: Ensemble, boxes: readonly ServerBox[]): unknown {
  const selectedId = view.selection?.kind === "server" ? view.selection.id : null;
  const tabStopId = selectedId && ensemble.servers[selectedId] ? selectedId : boxes[0]?.server.id;
  return repeat(
    boxes,
    (box) => box.server.id,
    (box) => {
      const { id } = box.server;
      return renderServerBox(box, {
        now: view.now,
        isSelected: id === selectedId,
        isTabStop: id === tabStopId,
        onSelect: () => view.dispatch({ type: "select", selection: { kind: "server", id } }),
      });
    },
  );
}

/** Draws arrows under the servers from the leader to each follower and observer, if all servers are in one row. */
function renderReplicationArrows(boxes: readonly ServerBox[]): SVGTemplateResult | typeof nothing {
  const leader = boxes.find((box) => box.isLeader);
  const learners = boxes.filter(({ server }) => server.role === "following" || server.role === "observing");
  if (!leader || !learners.length) return nothing;
  const isSingleRow = boxes.every((box) => box.y === leader.y);
  if (!isSingleRow) return nothing;
  const leaderX = getCenterX(leader);
  const learnerXs = learners.map(getCenterX);
  const bottom = leader.y + leader.height;
  const trunkY = bottom + ARROW_TRUNK_OFFSET;
  const leaderStem = `M${leaderX} ${bottom + ARROW_TIP_OFFSET}V${trunkY}`;
  const trunk = `M${Math.min(leaderX, ...learnerXs)} ${trunkY}H${Math.max(leaderX, ...learnerXs)}`;
  const shafts = learnerXs.map((x) => `M${x} ${trunkY}V${bottom + ARROW_SHAFT_OFFSET}`);
  const arrowheads = learnerXs.map((x) => `M${x} ${bottom + ARROW_TIP_OFFSET}l-4 6h8z`);
  return svg`<g class="replication-arrows">
    <path d=${leaderStem + trunk + shafts.join("")}></path>
    <path class="replication-arrowhead" d=${arrowheads.join("")}></path>
  </g>`;
}

function getCenterX(box: ServerBox): number {
  return Math.round(box.x + box.width / 2);
}

/**
 * Describes the state of the ZooKeeper servers, in a caption that follows the diagram's title "The ensemble".
 * Returns several versions, longest first, so that the caller can pick one that fits.
 */
function describeEnsemble(ensemble: Ensemble): string[] {
  const { quorum } = ensemble;
  const leader = escapeInvisible(ensemble.leader ?? "");
  if (ensemble.has_responded === false) return ["No ZooKeeper server has responded yet."];
  // `is_lower_bound` means that Zooscope cannot see every voting server, so there may be others.
  const hasOnlyOneServer = Object.keys(ensemble.servers).length === 1 && !quorum.is_lower_bound;
  if (hasOnlyOneServer) {
    const warning = leader
      ? "If it stops, nothing can be read or written."
      : "Nothing can be read or written until it runs again.";
    return [`has only one server. ${warning}`, "has only one server."];
  }
  if (quorum.uncertain)
    return ["may have a leader: too few servers are reachable to confirm it.", "may have a leader."];
  const areEnoughServersUp = quorum.up >= quorum.required;
  if (!quorum.has_quorum && areEnoughServersUp)
    return ["has no leader. Nothing can be written until one is elected.", "has no leader."];
  if (!quorum.has_quorum) return ["cannot elect a leader, because too few servers are up.", "has no leader."];
  if (!leader) return ["has a leader, but Zooscope cannot identify it.", "has a leader."];
  return [
    `elected its own leader, server ${leader}, in a separate election. All writes go through it.`,
    `elected its own leader, server ${leader}, in a separate election.`,
    `has its own leader: server ${leader}.`,
    `led by server ${leader}`,
  ];
}

interface ServerBoxOptions {
  now: number;
  isSelected: boolean;
  /** Only one server is a tab stop. The arrow keys lead to the others. */
  isTabStop: boolean;
  onSelect: () => void;
}

/** Maps a server's role to the suffix of its `is-…` CSS class. */
const DISPLAY_STATES: Record<Server["role"], string> = {
  leading: "leading",
  standalone: "leading",
  following: "follows",
  observing: "follows",
  "read-only": "follows",
  looking: "looking",
  down: "down",
  unknown: "unknown",
};

/** A box of less than this height shows only the server's id. */
const MIN_HEIGHT_FOR_TEXT = 60;
/** The y coordinates of the two status lines below the heading. */
const LINE_BASELINES = [42, 60];

/** Centers the id vertically in a box without other text. */
const ID_BASELINE_OFFSET = 7;
// The baseline offset and the font size of the id in the badge, as fractions of the badge's size.
const BADGE_BASELINE_RATIO = 0.2;
const BADGE_FONT_RATIO = 0.58;
const TITLE_ROLE_GAP = 5;

function renderServerBox(
  box: ServerBox,
  { now, isSelected, isTabStop, onSelect }: ServerBoxOptions,
): SVGTemplateResult {
  const { server, x, y, width, height } = box;
  const tooltip = getTooltip(server);
  const selection = svg`<rect class="selection-ring" x="-4" y="-4"
    width=${width + 8} height=${height + 8} rx="9"></rect>`;
  return svg`<g class="server-box is-${DISPLAY_STATES[server.role]} ${server.voter === false ? "observer" : ""}"
    transform="translate(${x} ${y})">
    <g class="diagram-button" role="button" tabindex=${isTabStop ? 0 : -1}
      aria-label=${getServerAriaLabel(server, now)} aria-pressed=${isSelected}
      aria-description=${tooltip} data-tooltip=${tooltip}
      data-x=${x + width / 2} data-y=${y + height / 2} @click=${onSelect} @keydown=${activateOnKey(onSelect)}>
      ${isSelected ? selection : nothing}
      <rect class="body" width=${width} height=${height} rx="6"></rect>
      ${box.badgeSize > 0 ? renderBadge(box) : nothing}
      ${height < MIN_HEIGHT_FOR_TEXT ? renderIdOnly(box) : renderText(box, now)}
    </g>
    ${box.isLeader ? svg`<path class="flag" d=${FLAG_PATH} transform="translate(8 1)"></path>` : nothing}
  </g>`;
}

function getTooltip(server: Server): string {
  const version = server.version ? `, ZooKeeper ${escapeInvisible(server.version)}` : "";
  const reason = server.reason ? `: ${escapeInvisible(server.reason)}` : "";
  return formatServerAddress(server) + version + reason;
}

/** Returns the server's id, or a dot if the id is too long to fit. */
function formatShortId(server: Server): string {
  return hasShortId(server) ? server.id : "·";
}

function renderIdOnly({ server, width, height }: ServerBox): SVGTemplateResult {
  const id = formatShortId(server);
  return svg`<text class="server-id" x=${width / 2} y=${height / 2 + ID_BASELINE_OFFSET} font-size="20">${id}</text>`;
}

function renderBadge({ server, height, badgeSize }: ServerBox): SVGTemplateResult {
  return svg`
    <rect class="square" fill=${server.role === "down" ? "url(#diagram-hatch)" : nothing}
      x=${BADGE_INSET} y=${(height - badgeSize) / 2} width=${badgeSize} height=${badgeSize} rx="5"></rect>
    <text class="server-id on-square" x=${BADGE_INSET + badgeSize / 2}
      y=${height / 2 + badgeSize * BADGE_BASELINE_RATIO}
      font-size=${badgeSize * BADGE_FONT_RATIO}>${formatShortId(server)}</text>`;
}

function renderText(box: ServerBox, now: number): SVGTemplateResult {
  const { title, role, headingFontSize, lines, lineFontSize } = layoutServerText(box, now);
  const x = getTextInset(box);
  const heading = [
    title ? svg`<tspan class="strong">${title}</tspan>` : nothing,
    role ? svg`<tspan class="role" dx=${title ? TITLE_ROLE_GAP : 0}>${role}</tspan>` : nothing,
  ];
  const statusLines = lines.map(({ text, tone, bold }, index) =>
    text
      ? svg`<text class="server-line ${tone} ${bold ? "strong" : ""}" x=${x} y=${LINE_BASELINES[index]}
          font-size=${lineFontSize}>${text}</text>`
      : nothing,
  );
  return svg`<text x=${x} y="23" font-size=${headingFontSize}>${heading}</text>${statusLines}`;
}
