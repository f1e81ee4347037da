import { html, nothing } from "lit";
import { customElement } from "lit/decorators.js";
import { escapeInvisible } from "../../format/names";
import { AppComponent } from "../../ui/app_component";
import { icon } from "../../ui/icons";
import { renderFindingLink } from "./finding_link";
import { getActiveFindings, isQuorumLoss } from "./findings";
import { renderFindingText } from "./labels";
import "./critical_banner.css";

/** The banner below the top bar. It shows the most urgent critical health finding that no user has silenced. */
@customElement("zs-critical-banner")
export class CriticalBanner extends AppComponent {
  protected override render(): unknown {
    // Omit a lost quorum. The connection banner already reports it, and a second banner would shift the page.
    const [finding, ...others] = getActiveFindings(this.view, "critical").filter(
      (candidate) => !isQuorumLoss(candidate),
    );
    if (!finding) return nothing;
    // Screen readers announce only the title, because the message changes with every measurement.
    return html`<section class="critical-banner" aria-label="Critical findings">
      ${icon("i-warn")}
      <p>
        <b role="alert">Critical: ${escapeInvisible(finding.title)}.</b>
        <span>${renderFindingText(finding.message)}</span>
      </p>
      ${renderFindingLink(this, finding, others.length ? `View all ${others.length + 1}` : "View finding")}
    </section>`;
  }
}
