// Approximates the parts of a server's box in the diagram that step markers (numbered circles) must not cover.
// Lengths are in SVG units, from the top left corner of the box.
import { textWidth } from "../../ui/text_width";
import { type BoundingBox, boxAround } from "./geometry";
import type { ServerBox } from "./server_layout";
import { layoutServerText } from "./server_text";

// The badge is the square with the server's ID, at the left end of the box.
const BADGE_INSET = 10;
/** The sum of the badge's left and right margins. */
const BADGE_MARGINS = 20;

const TEXT_INSET_WITHOUT_BADGE = 8;
const SERVER_HEADING_TOP = 11;

// The leader has a flag above its box.
const FLAG_CENTER_X = 15;
const FLAG_CENTER_Y = -9;
const FLAG_HALF_WIDTH = 8;
const FLAG_HALF_HEIGHT = 10;

/** Returns the areas of a server's text, its id badge and the leader's flag. */
export function getServerObstacles(box: ServerBox, now: number): BoundingBox[] {
  const { x, y, height, badgeSize } = box;
  const { title, role, headingFontSize } = layoutServerText(box, now);
  const textLeft = x + (badgeSize > 0 ? badgeSize + BADGE_MARGINS : TEXT_INSET_WITHOUT_BADGE);
  const headingWidth = textWidth(role ? `${title} ${role}` : title, headingFontSize, { bold: true });
  const bottom = y + height;
  const boxes = [{ left: textLeft, right: textLeft + headingWidth, top: y + SERVER_HEADING_TOP, bottom }];
  if (badgeSize > 0)
    boxes.push({
      left: x + BADGE_INSET,
      right: x + BADGE_INSET + badgeSize,
      top: y + (height - badgeSize) / 2,
      bottom,
    });
  if (box.isLeader)
    boxes.push(boxAround({ x: x + FLAG_CENTER_X, y: y + FLAG_CENTER_Y }, FLAG_HALF_WIDTH, FLAG_HALF_HEIGHT));
  return boxes;
}
