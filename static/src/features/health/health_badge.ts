import { html, type TemplateResult } from "lit";
import type { ViewState } from "../../live/view";
import { getActiveFindings } from "./findings";
import { formatFindingCount } from "./labels";
import "./health_badge.css";

/**
 * Returns the badge for the navigation link to the Health page. The badge counts the critical problems that the health
 * checks found or, if there are none, the warnings. Returns null if there are no warnings either.
 */
export function getHealthBadge(view: ViewState): { description: string; content: TemplateResult } | null {
  for (const severity of ["critical", "warning"] as const) {
    const count = getActiveFindings(view, severity).length;
    if (count === 0) continue;
    return {
      description: formatFindingCount(count, severity),
      content: html`<b class="health-badge" data-severity=${severity}>${count}</b>`,
    };
  }
  return null;
}
