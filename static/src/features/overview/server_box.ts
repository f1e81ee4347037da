// Draws one server of the diagram. The leader has a flag and a thick border.
//
// The badge is the square at the left of the box that shows the server's id. Lengths are in SVG units.
import { nothing, svg, type SVGTemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import type { Server } from "../../live/protocol";
import { activateOnKey } from "./diagram_keyboard";
import { getTextInset, hasShortId, type ServerBox } from "./server_layout";
import { layoutServerText } from "./server_text";
import { formatServerAddress } from "./server_status";
import { getServerAriaLabel } from "./server_status_lines";
import { FLAG_PATH } from "./shapes";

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
const BADGE_INSET = 10;
// The baseline offset and the font size of the id in the badge, as fractions of the badge's size.
const BADGE_BASELINE_RATIO = 0.2;
const BADGE_FONT_RATIO = 0.58;
const TITLE_ROLE_GAP = 5;

export function renderServerBox(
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
