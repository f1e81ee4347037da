import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { keyed } from "lit/directives/keyed.js";
import { reportOutcome } from "../../api/outcomes";
import { clusterUrl } from "../../api/urls";
import { escapeInvisible, renderMessage } from "../../format/names";
import { formatPointInTime } from "../../format/times";
import type { Measurement, Problem, Silence } from "../../live/protocol";
import { timeTravelLink } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import { openTarget, renderLink } from "../../ui/links";
import { renderAcceptButton } from "../overview";
import { renderSnippet } from "./fragments";
import { formatLimit, formatMeasuredValue, formatTimeLeft } from "./measurements";
import { INCIDENT_PARAM } from "./problems";
import { SilenceDialog } from "./silence_dialog";
import "./trend_chart";
import "./problem_details.css";

/** Explains an active problem: how Zooscope knows, what will happen, and what to do. */
@customElement("zs-problem-details")
export class ProblemDetails extends AppComponent {
  @property({ attribute: false }) problem!: Problem;

  constructor() {
    super();
    // Renders again every second, to update the time left.
    new ClockController(this);
  }

  protected override render(): TemplateResult {
    const { problem } = this;
    const { severity, measurement, silence, incident, unconfirmed_since: unconfirmedSince } = problem;
    const incidentLink =
      incident &&
      renderLink(this, { page: "health", params: { [INCIDENT_PARAM]: incident } }, "Open incident", "btn-small");
    // `keyed` recreates the chart for a new severity, which determines its color.
    return html`<section class="problem-details" aria-label="Problem details" data-health=${severity}>
      ${unconfirmedSince ? this.renderUnconfirmed(unconfirmedSince) : nothing}
      ${silence ? this.renderSilence(silence) : nothing}
      ${measurement ? keyed(severity, this.renderMeasurement(measurement)) : nothing} ${renderExplanation(problem)}
      <div class="problem-actions">
        ${renderAcceptButton(this.view, problem)} ${incidentLink || nothing} ${this.renderSubjectButton()}
        ${this.renderSilenceButton()}
      </div>
      <footer>${this.renderSince()} ${this.renderDocsLink()}</footer>
    </section>`;
  }

  private renderUnconfirmed(since: number): TemplateResult {
    return html`<p class="problem-note">
      <b>Unconfirmed since ${formatPointInTime(since, this.view.now)}.</b> The check lacks the data to tell whether the
      problem persists.
    </p>`;
  }

  private renderSilence({ author, reason, expires_at: expiresAt }: Silence): TemplateResult {
    return html`<p class="problem-note">
      <b>Silenced until ${formatPointInTime(expiresAt, this.view.now)}</b> by ${escapeInvisible(author)}:
      ${escapeInvisible(reason)}
    </p>`;
  }

  private renderMeasurement(measurement: Measurement): TemplateResult {
    const timeLeft = formatTimeLeft(this.problem, this.view.now);
    return html`<div class="problem-measurement">
      <p class="problem-value">
        <b>${formatMeasuredValue(measurement.value, measurement.unit)}</b> <span>${formatLimit(measurement)}</span>
      </p>
      ${timeLeft ? html`<p>Estimate: reaches the limit in ${timeLeft} at the current rate.</p>` : nothing}
      <zs-trend-chart .problemId=${this.problem.id} .measurement=${measurement}></zs-trend-chart>
    </div>`;
  }

  private renderSince(): unknown {
    const { view } = this;
    const { since } = this.problem;
    // A data directory is a set of files from the past, so the time at which Zooscope found the problem is irrelevant.
    if (since === undefined || view.status?.data_directory) return nothing;
    return html`<p>First observed: ${timeTravelLink(view, since, formatPointInTime(since, view.now))}</p>`;
  }

  private renderDocsLink(): unknown {
    // A recording that is opened as a file has no web server behind it, so there is no documentation to link to.
    const isRecordingFile = this.view.playback?.liveStatus === null;
    if (isRecordingFile || !this.problem.docs) return nothing;
    const href = clusterUrl(this.problem.docs);
    return html`<p><a class="health-link" href=${href} target="_blank">Documentation of this check</a></p>`;
  }

  private renderSubjectButton(): unknown {
    const kind = this.problem.subject_kind;
    if (kind === "zooscope") return nothing;
    const label = kind === "ensemble" ? "Open servers" : `Open ${kind}`;
    return html`<button type="button" class="btn-small" @click=${this.openSubject}>${label}</button>`;
  }

  private renderSilenceButton(): unknown {
    const { permissions, connection } = this.view;
    if (!permissions.has("health.silence")) return nothing;
    return html`<button type="button" class="btn-small" ?disabled=${connection.stale} @click=${this.toggleSilence}>
      ${this.problem.silence ? "Unsilence" : "Silence…"}
    </button>`;
  }

  private readonly openSubject = (): void => {
    const { subject_kind: kind, subject } = this.problem;
    const { navigation } = this.services;
    if (kind === "session") return navigation.showSession({ id: subject, showWrites: false });
    if (kind === "application") return openTarget(this, { group: subject });
    openTarget(this, { page: kind === "znode" ? "znodes" : "servers" });
    if (kind === "znode") navigation.showZnode(subject);
    if (kind === "server") openTarget(this, { server: subject });
  };

  private readonly toggleSilence = async (): Promise<void> => {
    const { problem } = this;
    const { api, dialogs, toasts } = this.services;
    if (!problem.silence) return dialogs.open(new SilenceDialog(problem));
    const outcome = await api.request("POST", "/api/health/unsilence", { body: { problem: problem.id } });
    reportOutcome(toasts, `Unsilence ${problem.title}`, outcome);
  };
}

export function renderExplanation({ evidence, impact, remedy, snippet }: Problem): TemplateResult {
  const renderEntry = (term: string, text = "", extra: unknown = nothing) =>
    text
      ? html`<dt>${term}</dt>
          <dd>${renderMessage(text)} ${extra}</dd>`
      : nothing;
  return html`<dl class="problem-explanation">
    ${renderEntry("Evidence", evidence)} ${renderEntry("Impact", impact)}
    ${renderEntry("What to do", remedy, snippet ? renderSnippet(snippet) : nothing)}
  </dl>`;
}
