import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { keyed } from "lit/directives/keyed.js";
import { reportOutcome } from "../../api/outcomes";
import { clusterUrl } from "../../api/urls";
import { escapeInvisible } from "../../format/names";
import { formatPointInTime } from "../../format/times";
import type { Finding, Measurement, Silence } from "../../live/protocol";
import { timeTravelLink } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock_controller";
import "../../ui/copy_button";
import { FINDING_PARAM } from "./finding_link";
import { renderFindingText, renderSeverity } from "./labels";
import { formatLimit, formatMeasuredValue, formatTimeLeft, isTimeLeftEstimated } from "./measurements";
import { SilenceDialog } from "./silence_dialog";
import { renderSubject } from "./subject";
import "./trend_chart";
import "./finding_details.css";

/**
 * Explains a finding: what was measured, what will happen, and what to do. A finding is a problem that a health check
 * reported. Its subject is the ensemble, server, session or znode that has the problem.
 */
@customElement("zs-finding-details")
export class FindingDetails extends AppComponent {
  @property({ attribute: false }) finding!: Finding;

  constructor() {
    super();
    // Renders again every second, to update the time left.
    new ClockController(this);
  }

  protected override render(): TemplateResult {
    const { finding } = this;
    const { id, severity, title, message, measurement, impact, remedy, snippet, silence } = finding;
    // `keyed` recreates the chart and the copy button, so that they keep no state from the previous finding. The chart
    // is also recreated for a new severity, which determines its color.
    return html`<section class="finding-details" aria-label="Finding details" data-severity=${severity}>
      <header>
        <p>${renderSeverity(severity)}</p>
        <h2>${escapeInvisible(title)}</h2>
        <p class="finding-subject">${renderSubject(finding)}</p>
      </header>
      <p>${renderFindingText(message)}</p>
      ${silence ? this.renderSilence(silence) : nothing}
      ${measurement ? keyed(`${id} ${severity}`, this.renderMeasurement(measurement)) : nothing}
      <h3>Impact</h3>
      <p>${renderFindingText(impact)}</p>
      <h3>What to do</h3>
      <p>${renderFindingText(remedy)}</p>
      ${snippet ? keyed(id, renderSnippet(snippet)) : nothing}
      <div class="finding-actions">${this.renderSubjectButton()} ${this.renderSilenceButton()}</div>
      <footer>${this.renderSince()} ${this.renderDocsLink()}</footer>
    </section>`;
  }

  private renderSilence({ author, reason, expires_at: expiresAt }: Silence): TemplateResult {
    return html`<p class="finding-silence">
      <b>Silenced until ${formatPointInTime(expiresAt, this.view.now)}</b> by ${escapeInvisible(author)}:
      ${escapeInvisible(reason)}
    </p>`;
  }

  private renderMeasurement(measurement: Measurement): TemplateResult {
    const { finding } = this;
    const timeLeft = formatTimeLeft(finding, this.view.now);
    // For a forecast, `timeLeft` is a duration. It is "exceeded" if the value is over the limit, and "" if unknown.
    const hasEstimate = isTimeLeftEstimated(finding) && timeLeft !== "" && timeLeft !== "exceeded";
    return html`<div class="finding-measurement">
      <p class="finding-value">
        <b>${formatMeasuredValue(measurement.value, measurement.unit)}</b> <span>${formatLimit(measurement)}</span>
      </p>
      ${hasEstimate ? html`<p>Estimate: reaches the limit in ${timeLeft} at the current rate.</p>` : nothing}
      <zs-trend-chart .findingId=${finding.id} .measurement=${measurement}></zs-trend-chart>
    </div>`;
  }

  private renderSince(): unknown {
    const { view } = this;
    const { since } = this.finding;
    // A data directory is a set of files from the past, so the time at which Zooscope found the problem is irrelevant.
    if (since === undefined || view.status?.data_directory) return nothing;
    return html`<p>First reported: ${timeTravelLink(view, since, formatPointInTime(since, view.now))}</p>`;
  }

  private renderDocsLink(): unknown {
    // A recording that is opened as a file has no web server behind it, so there is no documentation to link to.
    const isRecordingFile = this.view.playback?.liveStatus === null;
    if (isRecordingFile) return nothing;
    const href = clusterUrl(this.finding.docs);
    return html`<p><a class="health-link" href=${href} target="_blank">Documentation of this check</a></p>`;
  }

  private renderSubjectButton(): unknown {
    const kind = this.finding.subject_kind;
    const label = kind === "ensemble" ? "Open servers" : `Open ${kind}`;
    return html`<button type="button" class="btn-small" @click=${this.openSubject}>${label}</button>`;
  }

  private renderSilenceButton(): unknown {
    if (!this.view.permissions.has("health.silence")) return nothing;
    const { silence } = this.finding;
    return html`<button
      type="button"
      class="btn-small"
      ?disabled=${this.view.connection.stale}
      @click=${this.toggleSilence}
    >
      ${silence ? "Unsilence" : "Silence…"}
    </button>`;
  }

  private readonly openSubject = (): void => {
    const { subject_kind: kind, subject } = this.finding;
    const { dispatch } = this.view;
    if (kind === "session") {
      this.services.navigation.showSession({ id: subject, showWrites: false });
    } else if (kind === "znode") {
      dispatch({ type: "navigate", page: "znodes" });
      this.services.navigation.showZnode(subject);
    } else {
      dispatch({ type: "navigate", page: "servers" });
      if (kind === "server") dispatch({ type: "select", selection: { kind, id: subject } });
    }
  };

  private readonly toggleSilence = async (): Promise<void> => {
    const { finding } = this;
    const { api, dialogs, query, toasts } = this.services;
    // By default, the table's first row is selected. Silencing moves the finding to another row, so select it by ID.
    query.setParam(FINDING_PARAM, finding.id);
    if (!finding.silence) return dialogs.open(new SilenceDialog(finding));
    const outcome = await api.request("POST", "/api/health/unsilence", { body: { finding: finding.id } });
    await reportOutcome(api, toasts, `Unsilence ${finding.title}`, outcome);
  };
}

function renderSnippet(snippet: string): TemplateResult {
  return html`<div class="finding-snippet">
    <code class="mono">${snippet}</code>
    <zs-copy-button name="snippet" label="Copy" .getText=${() => snippet}></zs-copy-button>
  </div>`;
}
