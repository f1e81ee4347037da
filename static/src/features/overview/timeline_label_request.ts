import { textWidth } from "../../ui/text_width";
import type { LabelRequest } from "./lane_label_placement";

/** A timeline label that has not been placed yet. */
export interface StyledLabelRequest extends LabelRequest {
  isBold: boolean;
  isFailure: boolean;
}

export const LABEL_FONT_SIZE_PX = 14;
const LABEL_PADDING_PX = 4;

/** How far each kind of symbol in the timeline extends to either side. Labels stay clear of it. */
export const SYMBOL_RADIUS_PX = { tick: 2, event: 6, step: 9, failure: 10 };

export function measureLabel(text: string, { bold }: { bold: boolean }): { text: string; width: number } {
  return { text, width: Math.ceil(textWidth(text, LABEL_FONT_SIZE_PX, { bold })) + LABEL_PADDING_PX };
}
