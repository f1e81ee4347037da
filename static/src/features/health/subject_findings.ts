import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { escapeInvisible } from "../../format/names";
import type { Finding } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { AppComponent } from "../../ui/app_component";
import { renderFindingLink } from "./finding_link";
import { getFindings } from "./findings";
import { renderFindingText, renderSeverity } from "./labels";
import "./subject_findings.css";

type SubjectKind = Finding["subject_kind"];

/** Lists the problems that health checks have found ("findings") with one znode, session or server (the "subject"). */
@customElement("zs-subject-findings")
export class SubjectFindings extends AppComponent {
  @property() kind: SubjectKind = "znode";
  /** A znode path, a session ID or a server ID. */
  @property() subject = "";

  protected override render(): unknown {
    const findings = getSubjectFindings(this.view, this.kind, this.subject);
    if (!findings.length) return nothing;
    return html`<ul class="subject-findings" aria-label="Health findings">
      ${findings.map((finding) => this.renderFinding(finding))}
    </ul>`;
  }

  private renderFinding(finding: Finding): TemplateResult {
    const { severity, title, message, silence } = finding;
    return html`<li data-severity=${severity}>
      <p>${renderSeverity(severity)} <b>${escapeInvisible(title)}</b> ${silence ? "(silenced)" : nothing}</p>
      <p>${renderFindingText(message)} ${renderFindingLink(this, finding, "What to do")}</p>
    </li>`;
  }
}

/** Names a subject's most urgent finding, for a table row. */
export function renderFindingMarker(view: ViewState, kind: SubjectKind, subject: string): unknown {
  const [finding] = getSubjectFindings(view, kind, subject);
  if (!finding) return nothing;
  return html`<small class="finding-marker">
    <span class="visually-hidden">${finding.severity}:</span>
    ${renderSeverity(finding.severity, escapeInvisible(finding.title))}
  </small>`;
}

function getSubjectFindings(view: ViewState, kind: SubjectKind, subject: string): Finding[] {
  return getFindings(view).filter((finding) => finding.subject_kind === kind && finding.subject === subject);
}
