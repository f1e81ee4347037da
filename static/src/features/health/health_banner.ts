import { html, nothing, type TemplateResult } from "lit";
import { renderMessage } from "../../format/names";
import { formatCount } from "../../format/numbers";
import type { Health } from "../../live/protocol";
import type { AppComponent } from "../../ui/app_component";
import { renderLink } from "../../ui/links";
import { countProblems, getProblemTarget, renderStateTags, renderStatusLabel } from "./problems";
import "./health_banner.css";

/** Shows the cluster's status and its summary. `note` goes below them, and `action` next to the link. */
export function renderHealthBanner(host: AppComponent, health: Health, note: unknown, action: unknown): TemplateResult {
  const count = countProblems(health);
  const first = count > 0 ? health.problems?.[0] : undefined;
  const link =
    first && count === 1
      ? renderLink(host, getProblemTarget(first), "View problem", "btn-quiet")
      : renderLink(
          host,
          { page: "health" },
          first ? `View ${formatCount(count)} problems` : "View checks",
          "btn-quiet",
        );
  // Screen readers announce only the label, because the summary changes with every measurement.
  return html`<section class="status-banner" data-health=${health.status} aria-label="Status">
    <span role="status">${renderStatusLabel(health.status)}</span>
    <div class="status-banner-text">
      <p class="status-banner-message">${renderMessage(health.summary)} ${first ? renderStateTags(first) : nothing}</p>
      ${note}
    </div>
    ${action} ${link}
  </section>`;
}
