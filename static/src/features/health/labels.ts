// Labels for findings, which are the problems that health checks report. The Health page, the banner for critical
// findings and the inspector all use these labels.
import { html, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import { capitalize } from "../../format/text";
import type { FindingSeverity } from "./findings";
import "./labels.css";

const SEVERITY_NOUNS: Record<FindingSeverity, string> = {
  critical: "critical finding",
  warning: "warning",
  info: "informational finding",
};

/** Formats a count, such as "2 critical findings" or "1 warning". */
export function formatFindingCount(count: number, severity: FindingSeverity): string {
  return pluralize(count, SEVERITY_NOUNS[severity]);
}

export function renderSeverity(severity: FindingSeverity, label = capitalize(severity)): TemplateResult {
  return html`<span class="severity" data-severity=${severity}>${label}</span>`;
}

/** Renders a finding's text, in which backticks mark code. */
export function renderFindingText(text: string): unknown[] {
  // Because the pattern has a capturing group, the code ends up at the odd indexes.
  return escapeInvisible(text)
    .split(/`([^`]+)`/)
    .map((chunk, index) => (index % 2 !== 0 ? html`<code class="mono">${chunk}</code>` : chunk));
}
