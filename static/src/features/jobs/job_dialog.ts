import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import { withQuery } from "../../api/client";
import type { Job } from "../../api/endpoints";
import { reportOutcome } from "../../api/outcomes";
import { otherClusterUrl } from "../../api/urls";
import { renderZnodePath } from "../../format/names";
import { isInSubtree } from "../../format/paths";
import { truncateName } from "../../format/truncated_names";
import { formatExactTime } from "../../playback/point_in_time";
import { Dialog } from "../../ui/dialog";
import { closeButton, messageDialog, pathHeading, errorNote } from "../../ui/form";
import "./job_report";
import type { JobReport } from "./job_report";
import {
  getClusterTitles,
  isDiff,
  isRename,
  isUneventful,
  jobTitle,
  jobVerb,
  localizeTimes,
  renderCounterWarning,
  renderJobProgress,
  renderJobStatus,
  renderWriteWarnings,
  writtenRoot,
} from "./job_summary";

/** A button that is offered once a job has ended. */
export interface FollowUp {
  label: string;
  variant: "quiet" | "main" | "danger";
  onClick: () => void;
  /** Whether it undoes the job. A toast offers it too. */
  isUndo?: boolean;
}

interface JobDialogOptions {
  getFollowUps?: (job: Job) => readonly FollowUp[];
  /** Called if the job ends while the dialog is open. */
  onEnd?: (job: Job) => void;
  /**
   * Whether the job was just started. It is false for a job that is opened from the list of jobs, so that opening a
   * finished rename does not select the renamed znode again.
   */
  isNew?: boolean;
  /** The other cluster that a copy writes. */
  targetCluster?: string | undefined;
}

/**
 * Shows the progress and the result of a job. If there is nothing to read about the result, a toast replaces it.
 *
 * A form opens it in `onSuccess`: `({ job }) => this.services.dialogs.open(new JobDialog(job.id))`.
 */
@customElement("zs-job-dialog")
export class JobDialog extends Dialog {
  readonly kind = "job";

  /** The displayed job. It changes if the report runs a comparison again, which starts a new job. */
  @state() private jobId: string;
  private unsubscribe: (() => void) | undefined;

  constructor(
    jobId: string,
    private readonly options: JobDialogOptions = {},
  ) {
    super();
    this.jobId = jobId;
    this.observe(() => this.services.jobs);
    this.addEventListener("keydown", (event) => this.querySelector<JobReport>("zs-job-report")?.handleArrowKey(event));
  }

  override connectedCallback(): void {
    super.connectedCallback();
    const { job } = this;
    const { isNew = true } = this.options;
    if (job?.state === "running") {
      this.unsubscribe = this.services.jobs.onEnd(job.id, this.handleEnd);
    } else if (job && isNew) {
      // A small job can end before the response to its request arrives. Wait until the current render is over.
      queueMicrotask(() => this.handleEnd(job));
    } else if (job && !job.report) {
      void this.services.jobs.loadReport(job.id);
    }
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback();
    this.unsubscribe?.();
  }

  private get job(): Job | null {
    return this.services.jobs.find(this.jobId);
  }

  private get otherCluster(): string {
    return this.job ? this.services.jobs.getOtherCluster(this.job) : "";
  }

  override get targetCluster(): string {
    return this.options.targetCluster ?? "";
  }

  protected override render(): TemplateResult {
    const { job } = this;
    if (!job) {
      const message = html`<p>This job is no longer listed. See the audit log for its result.</p>`;
      return messageDialog("Not found", message, this.close);
    }
    return html`<div class="dialog-form">
      ${renderHeading(job, getClusterTitles(this.view, this.otherCluster))} ${renderJobProgress(job)}
      ${renderJobStatus(job, { announce: true })} ${errorNote(job.problem ?? null)} ${renderWriteWarnings([job])}
      ${renderCounterWarning(job.report, { headline: false })}
      <zs-job-report
        .job=${job}
        .showZnode=${this.canLinkToDestination ? this.showZnode : null}
        .onRerun=${(jobId: string) => (this.jobId = jobId)}
      ></zs-job-report>
      <div class="button-row">${this.renderButtons(job)}</div>
    </div>`;
  }

  private renderButtons(job: Job): TemplateResult {
    const isRunning = job.state === "running";
    const stop = () => void this.stop(job);
    const stopButton = html`<button type="button" class="btn-quiet" ?disabled=${job.canceling} @click=${stop}>
      ${job.canceling ? "Stopping…" : "Stop"}
    </button>`;
    return html`${isRunning ? stopButton : nothing}
    ${closeButton(this.close, isRunning ? "Run in background" : "Close")}
    ${isRunning ? nothing : this.getFollowUps(job).map(renderFollowUp)}`;
  }

  /** Returns the caller's buttons, and "Show in tree" if the job has copied, moved or imported a subtree. */
  private getFollowUps(job: Job): readonly FollowUp[] {
    const followUps = this.options.getFollowUps?.(job) ?? [];
    const destinationPath = writtenRoot(job);
    if (destinationPath === null || !this.canLinkToDestination) return followUps;
    return [...followUps, { label: "Show in tree", variant: "main", onClick: () => this.showZnode(destinationPath) }];
  }

  /**
   * Whether to link to the job's znodes. Of the jobs that involve another cluster, only a copy has links, and only if
   * this user is allowed to copy to that cluster.
   */
  private get canLinkToDestination(): boolean {
    return !this.otherCluster || this.services.permissions.paths.copyTargets.includes(this.targetCluster);
  }

  /** Shows a znode that the job has written. For a copy to another cluster, that loads the other cluster's page. */
  private readonly showZnode = (path: string): void => {
    const cluster = this.otherCluster;
    if (cluster) return location.assign(otherClusterUrl(cluster, withQuery("/znodes", { znode: path })));
    this.close();
    this.services.navigation.showZnode(path);
  };

  private readonly handleEnd = (job: Job): void => {
    const { selection } = this.view;
    const destinationPath = writtenRoot(job);
    // The inspector follows its own znode by itself.
    const isInspected = selection?.kind === "znode" && isInSubtree(job.path, selection.path);
    if (destinationPath !== null && isRename(job) && !isInspected) this.services.navigation.showZnode(destinationPath);
    this.options.onEnd?.(job);
    if (!isUneventful(job)) return;
    const undo = this.getFollowUps(job).find(({ isUndo }) => isUndo)?.onClick;
    this.close();
    this.services.toasts.add("done", `${jobTitle(job)}: done.`, localizeTimes(job.message), { undo });
  };

  private async stop(job: Job): Promise<void> {
    const { toasts, jobs } = this.services;
    reportOutcome(toasts, `Stop ${truncateName(jobTitle(job))}`, await jobs.cancel(job.id));
  }
}

function renderFollowUp({ label, variant, onClick }: FollowUp): TemplateResult {
  return html`<button type="button" class="btn-${variant}" @click=${onClick}>${label}</button>`;
}

/** Renders the title and what the job works on. */
function renderHeading(job: Job, [ownCluster, otherCluster]: readonly [string, string]): TemplateResult {
  const { right, from, to } = job.parameters;
  if (job.kind === "subtree.diff-history") {
    const [start, end] = [from, to].map((timeMs) => formatExactTime(Number(timeMs), Date.now()));
    return html`${pathHeading(jobVerb(job), job.path)}
      <p class="dialog-subject">From ${start} to ${end}</p>`;
  }
  if (isDiff(job)) {
    const rightSide = job.kind === "subtree.diff" ? renderZnodePath(String(right)) : "export file";
    return html`<h2 id="dialog-title">${jobVerb(job)}</h2>
      <p class="dialog-subject">Left: ${renderZnodePath(job.path)}${ownCluster && ` on ${ownCluster}`}</p>
      <p class="dialog-subject">Right: ${rightSide}${otherCluster && ` on ${otherCluster}`}</p>`;
  }
  return pathHeading(jobVerb(job), job.path, otherCluster && ` to ${otherCluster}`);
}
