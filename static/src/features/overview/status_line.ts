import { escapeInvisible } from "../../format/names";
import type { Diagram } from "../../live/protocol";

/** A line of status text under a node (a client process) in the diagram. */
export interface StatusLine {
  /**
   * Alternative texts, longest first. The diagram shows the first one that fits. If the list ends with "", the line is
   * omitted when no text fits.
   */
  variants: string[];
  tone: "plain" | "strong" | "new" | "lead" | "fail";
  /** Whether the line shows a position among the candidates, such as "2nd in line". */
  showsPosition?: boolean;
  /** Whether the first variant ends with the time since the node joined, as in "2nd in line · 5 min". */
  showsAge?: boolean;
}

export function line(tone: StatusLine["tone"], ...variants: string[]): StatusLine {
  return { variants, tone };
}

/** Returns "LEADER", or the application's own name for that role, in uppercase. */
export function formatLeaderRole(diagram: Diagram): string {
  return escapeInvisible(diagram.role || "leader").toUpperCase();
}
