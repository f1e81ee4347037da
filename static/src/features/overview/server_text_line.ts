// Builds one line of text for a server's box in the diagram.
import { firstFit, truncateToWidth } from "../../ui/text_width";

export interface ServerTextLine {
  text: string;
  bold: boolean;
  /** The CSS class that colors the line, or "" for the default color. */
  tone: "fail" | "of-leader" | "";
}

export type LineStyle = Partial<Omit<ServerTextLine, "text">>;

/** The width available for text, and the font size of a line. Both are in SVG units. */
export interface LineSpace {
  width: number;
  lineFontSize: number;
}

export function textLine(text: string, { bold = false, tone = "" }: LineStyle = {}): ServerTextLine {
  return { text, bold, tone };
}

/** Returns a line with the first of the alternative texts that fits. If none does, the last one is truncated. */
export function fitLine(variants: string[], { width, lineFontSize }: LineSpace, style: LineStyle = {}): ServerTextLine {
  const { bold = false } = style;
  const text =
    firstFit(variants, width, lineFontSize, { bold }) ||
    truncateToWidth(variants.at(-1) ?? "", width, lineFontSize, { bold });
  return textLine(text, style);
}
