// The list of problems on the Health page, and the details of each: its numbers, its trend, and silencing it.
import { Task } from "@lit/task";
import { html, nothing, type TemplateResult } from "lit";
import { customElement, property, state } from "lit/decorators.js";
import { keyed } from "lit/directives/keyed.js";
import { ref } from "lit/directives/ref.js";
import { repeat } from "lit/directives/repeat.js";
import { clusterUrl } from "../../api/urls";
import { escapeInvisible, renderMessage } from "../../format/names";
import { formatBytes, formatCount, formatDecimal } from "../../format/numbers";
import { formatAge, formatDuration, formatPointInTime } from "../../format/times";
import type { Measurement, Problem, ProblemTrend, Silence } from "../../live/protocol";
import { encode } from "../../live/topics";
import type { ViewState } from "../../live/view";
import { timeTravelLink } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import { icon } from "../../ui/icons";
import { openTarget, renderLink } from "../../ui/links";
import type { QueryParam } from "../../ui/query_param";
import { styles } from "../../ui/styles_directive";
import { TopicController } from "../../ui/topic_controller";
import { ChartColorsController, renderColorProbes } from "../../ui/charts/chart_colors";
import type { TimeSeriesChart } from "../../ui/charts/time_series_chart";
import { renderRecoverButton } from "../actions";
import { DismissDialog } from "./dismiss_dialog";
import { renderAlertButton, suggestServiceRule } from "./rule_actions";
import { renderSnippet } from "../../ui/snippet";
import { getDisplayedSeverity, getGroupPath, INCIDENT_PARAM, renderStateTags, renderStatusLabel } from "./problems";
import { describeScope, formatSilenceTime, renderSilenceButton } from "./silences";
import "./trend_chart.css";
import "./problem_details.css";
import "./problem_list.css";

const MIN_ESTIMATE_MS = 60_000;

const LIMIT_SOURCES: Record<NonNullable<Measurement["limit_source"]>, string> = {
  server: "read from the server",
  configured: "configured in Zooscope",
  assumed: "the default, assumed",
  fixed: "fixed",
};

const FORMATTERS: Record<Measurement["unit"], (value: number) => string> = {
  bytes: formatBytes,
  count: (value) => formatCount(Math.round(value)),
  ms: formatDuration,
  "per-minute": (value) => `${formatDecimal(value)}/min`,
  "per-second": (value) => `${formatCount(Math.round(value))}/s`,
  "bytes-per-second": (value) => `${formatBytes(Math.round(value))}/s`,
};

function formatMeasuredValue(value: number, unit: Measurement["unit"]): string {
  return FORMATTERS[unit](value);
}

/** Formats a limit and its source, such as "limit 2 MiB (the default, assumed)". Returns "" if there is no limit. */
function formatLimit({ limit, limit_source: source, unit }: Measurement): string {
  if (!limit) return "";
  return `limit ${formatMeasuredValue(limit, unit)}${source ? ` (${LIMIT_SOURCES[source]})` : ""}`;
}

/** Returns the measured value as a fraction of its limit, or null if there is no limit. */
function getShareOfLimit({ measurement }: Problem): number | null {
  return measurement?.limit ? measurement.value / measurement.limit : null;
}

/** Formats a fraction as a percentage. It rounds down, so that 100% means that the limit has been reached. */
function formatShare(share: number): string {
  return `${formatCount(Math.floor(share * 100))}%`;
}

/** Formats the estimated time until the limit is reached, such as "about 9 days", or "" if there is no estimate. */
function formatTimeLeft(problem: Problem, nowMs: number): string {
  const share = getShareOfLimit(problem);
  if (share === null || share > 1 || problem.limit_reached_at === undefined) return "";
  const remainingMs = problem.limit_reached_at - nowMs;
  return remainingMs < MIN_ESTIMATE_MS ? "under a minute" : `about ${formatAge(remainingMs)}`;
}

/** The units that the vertical axis can use, smallest first. Each key is a label, and its value is the unit's size. */
const AXIS_UNITS: Record<Measurement["unit"], Record<string, number>> = {
  bytes: { "(bytes)": 1, "(KiB)": 2 ** 10, "(MiB)": 2 ** 20, "(GiB)": 2 ** 30 },
  count: { "": 1, "(thousands)": 1e3, "(millions)": 1e6, "(billions)": 1e9 },
  ms: { "(milliseconds)": 1, "(seconds)": 1e3, "(minutes)": 60e3, "(hours)": 3_600e3, "(days)": 86_400e3 },
  "per-minute": { "(per minute)": 1 },
  "per-second": { "(per second)": 1 },
  "bytes-per-second": { "(bytes/s)": 1, "(KiB/s)": 2 ** 10, "(MiB/s)": 2 ** 20 },
};

/** Draws the recent measurements behind a problem and their limit. */
@customElement("zs-trend-chart")
export class TrendChart extends AppComponent {
  @property({ attribute: false }) problemId = "";
  @property({ attribute: false }) measurement!: Measurement;
  @state() private width = 0;

  /** Subscribes to the problem's measurements. */
  private readonly trend = new TopicController(this, () => `trend?id=${encode(this.problemId)}` as const);
  /** Reads the theme's colors from the hidden elements of `renderColorProbes`, because a canvas cannot use CSS. */
  private readonly colors = new ChartColorsController(this);
  /** The chart is loaded on demand, to keep uPlot out of the main bundle. */
  private readonly chartModule = new Task(this, {
    args: () => [],
    task: () => import("../../ui/charts/time_series_chart"),
  });
  private readonly resizeObserver = new ResizeObserver(
    ([entry]) => (this.width = Math.floor(entry!.contentRect.width)),
  );
  private container: HTMLElement | undefined;
  private chart: TimeSeriesChart | null = null;

  /** The recorded times and values, or null until there are enough for a line. */
  private get samples(): Required<ProblemTrend> | null {
    const { times = [], values = [] } = this.trend.value ?? {};
    return times.length > 1 ? { times, values } : null;
  }

  protected override render(): TemplateResult {
    const { samples } = this;
    const missingReason = this.view.playback ? "The trend is not available during time travel." : "No trend yet.";
    return html`<figure class="charts trend-chart">
      ${renderColorProbes()} ${samples ? this.renderChart(samples) : html`<figcaption>${missingReason}</figcaption>`}
    </figure>`;
  }

  protected override updated(): void {
    const { container, samples, width } = this;
    const colors = this.colors.value;
    const chartClass = this.chartModule.value?.TimeSeriesChart;
    if (!container || !samples || !chartClass || !colors || width === 0) return;
    const ignoreCursorMove = (): void => {};
    this.chart ??= new chartClass(container, ignoreCursorMove);
    this.chart.update({ ...this.toChartData(samples), colors, width });
  }

  /** Converts the samples and the limit to the unit of the axis, in the form that `TimeSeriesChart` expects. */
  private toChartData(samples: Required<ProblemTrend>) {
    const { divisor } = this.getAxisUnit(samples.values);
    const { limit } = this.measurement;
    const { times } = samples;
    const values = samples.values.map((value) => value / divisor);
    // The chart was made for server metrics, so it draws a line for `mean` inside a band from `min` to `max`. Here
    // there is no server, and a band from zero to the value fills the area below the line.
    const series = { lineId: "", min: values.map(() => 0), mean: values, max: values };
    return {
      data: {
        times: times.map((timeMs) => timeMs / 1000),
        // The step only selects the format of the time labels. A hundredth of the duration is small enough that the
        // labels of a short trend include seconds.
        stepMs: (times.at(-1)! - times[0]!) / 100,
        hasData: times.map(() => true),
      },
      series: [series],
      isFractional: true,
      limit: limit ? limit / divisor : null,
      lineStyles: new Map(),
      selectedServerId: null,
    };
  }

  private renderChart({ times, values }: Required<ProblemTrend>): TemplateResult {
    const duration = formatDuration(times.at(-1)! - times[0]!);
    const [first, last] = [values[0]!, values.at(-1)!].map((value) =>
      formatMeasuredValue(value, this.measurement.unit),
    );
    const caption = `Trend over the last ${duration} ${this.getAxisUnit(values).label}`;
    const description = `Trend: from ${first} to ${last} in ${duration}.`;
    return html`<figcaption>${caption}</figcaption>
      <div class="trend-canvas" role="img" aria-label=${description} ${ref(this.setContainer)}></div>`;
  }

  /** Returns the largest unit in which the top of the chart is at least 1. */
  private getAxisUnit(values: readonly number[]): { label: string; divisor: number } {
    const { unit, limit = 0 } = this.measurement;
    const max = Math.max(1, limit, ...values);
    const [label, divisor] = Object.entries(AXIS_UNITS[unit]).findLast(([, size]) => size <= max)!;
    return { label, divisor };
  }

  /** Sets the element that holds the plot. Lit calls this without an element when the chart is removed. */
  private readonly setContainer = (container?: Element): void => {
    this.chart?.destroy();
    this.chart = null;
    this.resizeObserver.disconnect();
    this.container = container as HTMLElement | undefined;
    if (container) this.resizeObserver.observe(container);
  };
}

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
    const { measurement, silence, incident, unconfirmed_since: unconfirmedSince } = problem;
    const severity = getDisplayedSeverity(problem);
    const incidentLink =
      incident &&
      renderLink(this, { page: "health", params: { [INCIDENT_PARAM]: incident } }, "Open incident", "btn-small");
    // `keyed` recreates the chart for a new severity, which determines its color.
    return html`<section class="problem-details" aria-label="Problem details" data-health=${severity}>
      ${unconfirmedSince ? this.renderUnconfirmed(unconfirmedSince) : nothing}
      ${silence ? this.renderSilence(silence) : nothing}
      ${measurement ? keyed(severity, this.renderMeasurement(measurement)) : nothing} ${renderExplanation(problem)}
      <div class="problem-actions">
        ${renderRecoverButton(this.view, problem)} ${this.renderRestoreButton()} ${incidentLink || nothing}
        ${this.renderSubjectButton()} ${this.renderServiceAlertButton()} ${renderSilenceButton(this, problem)}
        ${this.renderDismissButton()}
      </div>
      <footer>${this.renderSince()} ${this.renderLinks()}</footer>
    </section>`;
  }

  private renderUnconfirmed(since: number): TemplateResult {
    const { unconfirmed_reason: reason } = this.problem;
    return html`<p class="problem-note">
      <b>Unconfirmed since ${formatPointInTime(since, this.view.now)}.</b>
      ${reason ?? "The check lacks the data to tell whether the problem persists."}
    </p>`;
  }

  private renderSilence(silence: Silence): TemplateResult {
    const { id, problem, author, reason, expires_at: expiresAt } = silence;
    // Ending a wider silence affects other problems too. A recording has neither the ID nor the scope.
    const scope = id && !problem ? html`<br />Covers: ${describeScope(silence)}.` : nothing;
    return html`<p class="problem-note">
      <b>Silenced until ${formatSilenceTime(expiresAt)}</b> by ${escapeInvisible(author)}: ${escapeInvisible(reason)}
      ${scope}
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
    const { since, closes_at: closesAt } = this.problem;
    // A data directory is a set of files from the past, so the time at which Zooscope found the problem is irrelevant.
    if (since === undefined || view.status?.data_directory) return nothing;
    return html`<p>First observed: ${timeTravelLink(view, since, formatPointInTime(since, view.now))}</p>
      ${closesAt ? html`<p>Closes in ${formatAge(Math.max(0, closesAt - view.now))} without a recovery</p>` : nothing}`;
  }

  private renderLinks(): unknown {
    // A recording that is opened as a file has no web server behind it, so there is no documentation to link to.
    const isRecordingFile = this.view.playback?.liveStatus === null;
    if (isRecordingFile || !this.problem.docs) return nothing;
    const href = clusterUrl(this.problem.docs);
    const { link } = this.problem;
    return html`${link ? html`<p><a class="health-link" href=${clusterUrl(link)}>Show in the history</a></p>` : nothing}
      <p><a class="health-link" href=${href} target="_blank">Documentation of this check</a></p>`;
  }

  /** Users who cannot restore, as in a read-only cluster, are led to the znode's history, which has its last values. */
  private renderRestoreButton(): unknown {
    const { deleted_path: path } = this.problem;
    if (!path || this.view.playback) return nothing;
    // Restoring the ensemble's root would also undo the changes of every other application.
    const isShared = path === "/" && !this.view.status?.chroot;
    const restore = isShared ? undefined : this.services.znodeActions.getRestoreAction(path);
    const open = () => this.view.dispatch({ type: "navigate", page: "znodes", selection: { kind: "znode", path } });
    return html`<button type="button" class="btn-small" @click=${restore ?? open}>
      ${restore ? "Restore…" : "Open deleted znodes"}
    </button>`;
  }

  private renderSubjectButton(): unknown {
    const { subject_kind: kind, closes_at: closesAt } = this.problem;
    if (kind === "zooscope" || (closesAt && !this.view.groups?.groups[getGroupPath(this.problem)])) return nothing;
    const label = kind === "ensemble" ? "Open servers" : `Open ${kind}`;
    return html`<button type="button" class="btn-small" @click=${this.openSubject}>${label}</button>`;
  }

  /** A service's own page is gone once ZooKeeper has removed its container. */
  private renderServiceAlertButton(): unknown {
    const { id, subject, subject_name: name } = this.problem;
    return id === `application:${subject}:no-instance`
      ? renderAlertButton(this, suggestServiceRule(subject), { subject: name })
      : nothing;
  }

  private renderDismissButton(): unknown {
    const { permissions, connection } = this.view;
    if (!this.problem.is_dismissible || !permissions.has("health.silence")) return nothing;
    const open = () => this.services.dialogs.open(new DismissDialog(this.problem));
    return html`<button type="button" class="btn-small" ?disabled=${connection.stale} @click=${open}>Dismiss…</button>`;
  }

  private readonly openSubject = (): void => {
    const { subject_kind: kind, subject } = this.problem;
    const { navigation } = this.services;
    if (kind === "session") return navigation.showSession(subject);
    if (kind === "application") return openTarget(this, { group: getGroupPath(this.problem) });
    if (kind === "znode")
      return this.view.dispatch({ type: "navigate", page: "znodes", selection: { kind, path: subject } });
    openTarget(this, { page: "servers" });
    if (kind === "server") openTarget(this, { server: subject });
  };
}

export function renderExplanation(problem: Problem): TemplateResult {
  const { evidence, impact, remedy, snippet, expected_effects: effects = [] } = problem;
  const effectsEntry = html`<dt>Expected effects</dt>
    <dd>${effects.map((effect) => html`<p>${renderMessage(effect)}</p>`)}</dd>`;
  const renderEntry = (term: string, text = "", extra: unknown = nothing) =>
    text
      ? html`<dt>${term}</dt>
          <dd>${renderMessage(text)} ${extra}</dd>`
      : nothing;
  return html`<dl class="problem-explanation">
    ${renderEntry("Evidence", evidence)} ${renderEntry("Impact", impact)} ${effects.length ? effectsEntry : nothing}
    ${renderEntry("What to do", remedy, snippet ? renderSnippet(snippet) : nothing)}
  </dl>`;
}

/** Renders a list item for each problem. The bridge lists a problem right before those that it causes. */
export function renderProblemItems(view: ViewState, problems: readonly Problem[], expandedId: QueryParam): unknown {
  const ids = new Set(problems.map(({ id }) => id));
  const renderItem = (problem: Problem): TemplateResult => {
    const { id, severity, title, message, since, caused_by: causeId = "" } = problem;
    const isExpanded = id === expandedId.value;
    const isCaused = ids.has(causeId);
    // For advice and in a data directory, `since` is only when Zooscope first looked.
    const hasAge = since !== undefined && severity !== "advice" && !view.status?.data_directory;
    const age = hasAge ? `for ${formatAge(view.now - since)}` : "";
    return html`<li class="problem" data-check=${problem.check} data-caused=${isCaused} data-expanded=${isExpanded}>
      <button
        type="button"
        class="problem-row"
        aria-expanded=${isExpanded}
        @click=${() => (expandedId.value = isExpanded ? "" : id)}
      >
        ${icon("i-right")} ${renderStatusLabel(getDisplayedSeverity(problem))}
        <span class="problem-title">
          ${isCaused ? html`<span class="visually-hidden">Part of the problem above:</span>` : nothing}
          <b>${escapeInvisible(title)}</b>${renderStateTags(problem)}
        </span>
        <span class="problem-age">${renderShare(problem)} ${age}</span>
        <span class="problem-message">${renderMessage(message)}</span>
      </button>
      ${isExpanded ? html`<zs-problem-details .problem=${problem}></zs-problem-details>` : nothing}
    </li>`;
  };
  return repeat(problems, ({ id }) => id, renderItem);
}

/** Renders the measured value as a share of its limit, with a bar. */
function renderShare(problem: Problem): unknown {
  const share = getShareOfLimit(problem);
  if (share === null) return nothing;
  const width = formatShare(Math.min(1, share));
  return html`<span class="problem-share">
    <span class="problem-bar" data-health=${getDisplayedSeverity(problem)}><i style=${styles({ width })}></i></span>
    ${formatShare(share)} of the limit
  </span>`;
}
