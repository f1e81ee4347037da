// Abbreviates the name of a client's znode to fit a width in the diagram, in SVG units.
//
// A sequential znode's name is split into `prefix`, `zeros` and `digits`: "c_0000000012" is "c_", eight zeros and "12".
import type { SequentialName } from "../../format/sequential_names";
import { textWidth, truncateNameToWidth, truncateToWidth } from "../../ui/text_width";
import { splitZnodeName } from "./labels";
import type { SlotGrid } from "./slot_grid";

/** In narrower slots (grid cells), an inline znode shows only its digits, so that all nodes look uniform. */
const MIN_SLOT_WIDTH_FOR_ZNODE_PREFIX = 118;
/** An abbreviation replaces a longer prefix with an ellipsis. */
const MAX_RETAINED_PREFIX_LENGTH = 3;
const ZNODE_PADDING = 2;

/**
 * Abbreviates a znode's name for a line of its own. The prefix and the leading zeros are shortened first, because the
 * digits determine the order of the nodes.
 */
export function fitZnodeName(path: string, width: number, fontSize: number): SequentialName {
  const fullName = splitZnodeName(path);
  const { prefix, zeros, digits } = fullName;
  if (!digits) return { prefix: truncateNameToWidth(prefix, [], width, fontSize), zeros: "", digits: "" };
  // "member_0000000012" becomes "…0000000012", "…0012" or "…12". A short prefix is kept if possible, as in "c_…0012".
  const abbreviations = [abbreviatePrefix(prefix), "…"].flatMap((shortPrefix) =>
    [zeros, zeros.slice(0, 2), ""].map((shortZeros) => ({ prefix: shortPrefix, zeros: shortZeros, digits })),
  );
  const match = [fullName, ...abbreviations].find(
    (candidate) => getZnodeWidth(candidate, fontSize) + ZNODE_PADDING <= width,
  );
  return match ?? { prefix: "", zeros: "", digits: truncateToWidth(digits, width, fontSize) };
}

/**
 * Abbreviates a znode's name for display after the node's name, on the same line. Returns null if the znode has no
 * sequence number, or if not even its digits fit.
 */
export function fitInlineZnodeName(
  path: string,
  width: number,
  { slotWidth, fontSize }: SlotGrid,
): SequentialName | null {
  const fullName = splitZnodeName(path);
  const { digits } = fullName;
  if (!digits) return null;
  const withPrefix = (prefix: string): SequentialName => ({ prefix, zeros: "", digits });
  const shortPrefixes = [abbreviatePrefix(fullName.prefix), "…", ""];
  const candidates =
    slotWidth < MIN_SLOT_WIDTH_FOR_ZNODE_PREFIX ? [withPrefix("")] : [fullName, ...shortPrefixes.map(withPrefix)];
  const digitsWidth = textWidth(digits, fontSize, { bold: true }); // The digits are drawn in bold.
  const fits = ({ prefix, zeros }: SequentialName): boolean =>
    textWidth(prefix + zeros, fontSize) + digitsWidth + ZNODE_PADDING <= width;
  return candidates.find(fits) ?? null;
}

/** Returns the approximate width of a name. It ignores that the digits are drawn in bold. */
export function getZnodeWidth({ prefix, zeros, digits }: SequentialName, fontSize: number): number {
  return textWidth(prefix + zeros + digits, fontSize);
}

/** The ellipsis stands for a long prefix, and for any leading zeros that the caller omits. */
function abbreviatePrefix(prefix: string): string {
  return prefix.length > MAX_RETAINED_PREFIX_LENGTH ? "…" : `${prefix}…`;
}
