import { initialState, Task, TaskStatus } from "@lit/task";
import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import type { Burst, Difference, Job, JobResponse, Report } from "../../api/endpoints";
import { escapeInvisible, renderZnodePath } from "../../format/names";
import { pluralize } from "../../format/numbers";
import { getPathError, parentOf } from "../../format/paths";
import { formatList } from "../../format/text";
import { fromInputValue } from "../../format/time_zone";
import { formatTimeAgo } from "../../format/times";
import { truncateName } from "../../format/truncated_names";
import { MISSING_VALUE_LABELS } from "../../format/znode_labels";
import type { ErrorInfo } from "../../live/protocol";
import { formatExactTime } from "../../playback/point_in_time";
import { Dialog } from "../../ui/dialog";
import { FormController, note, pathHeading } from "../../ui/form";
import { type Choice, radioGroup, textField } from "../../ui/form_fields";
import { ZnodeSubscription } from "../../ui/topic_controller";
import { resolveDifferencePath } from "./comparison";
import { type JobPhase, needsAclChoice, WriteOptions } from "./dry_run_form";
import { type FollowUp, JobDialog } from "./job_dialog";
import { getJobError, renderCounterWarning, renderWriteWarnings } from "./job_summary";

/** The labels of the reasons for which a znode cannot be restored, by their code. */
const SKIP_REASONS: Record<string, string> = {
  ephemeral: "ephemeral",
  unreadable: "unreadable",
  excluded: "left out",
  ...MISSING_VALUE_LABELS,
};

type UncertainAcls = "fail" | "apply" | "ignore";

const UNCERTAIN_ACL_CHOICES: readonly Choice<UncertainAcls>[] = [
  { value: "apply", label: "apply", description: "Restore these ACLs, although they may predate a secret." },
  { value: "ignore", label: "ignore", description: "Treat them as unknown. Existing znodes keep their current ACL." },
];

/** The field names are those of the API. Without `before` and `at`, only a clean deletion is undone. */
interface RestoreChoices {
  before?: string;
  at?: number | null;
  exclude?: string[];
  uncertain_acls?: UncertainAcls;
}

const WARNING_TONE = "unknown";

/**
 * Restores a subtree to just before a change. Whenever the options change, a dry run previews the result. Its report
 * counts the znodes by outcome, such as "create", "overwrite" or "conflict".
 */
@customElement("zs-restore-dialog")
export class RestoreDialog extends Dialog {
  readonly kind = "restore";

  @state() private areOptionsOpen = false;
  @state() private choices: RestoreChoices;
  /** The bursts stay listed after one has been chosen. */
  @state() private bursts: readonly Burst[] = [];
  @state() private burstWarnings: readonly string[] = [];
  @state() private enteredTime = "";
  @state() private enteredExclusion = "";

  /** `parent.exists` is null while the parent is loading. */
  private readonly parent = new ZnodeSubscription(this, () => parentOf(this.path));
  private readonly writeOptions = new WriteOptions(this);
  private readonly preview = new Task(this, {
    args: () => [this.parent.exists, this.writeOptions.values, this.choices] as const,
    task: ([parentExists]) => (parentExists ? this.runDryRun() : initialState),
    onComplete: ({ job, error }) => {
      const report = job?.report;
      if (job) this.writeOptions.review(job);
      if (report?.bursts) {
        this.bursts = report.bursts;
        this.burstWarnings = report.warnings ?? [];
      }
      this.form.setError(report?.bursts ? null : error);
      // The user resolves a conflict by choosing, in the options, how to handle existing znodes.
      if (report?.counts["conflict"]) this.areOptionsOpen = true;
    },
  });
  private readonly form: FormController<JobResponse> = new FormController(this, {
    describe: () => `Restore ${truncateName(this.path)}`,
    isValid: () =>
      this.writeCount > 0 &&
      !this.report?.counts["conflict"] &&
      !needsAclChoice(this.dryRun!) &&
      !this.hasUndecidedAcls &&
      !this.hasUnusedTime &&
      !this.enteredExclusion,
    send: () => this.services.jobs.start("/api/jobs/restore", this.buildRequest({ dry_run_id: this.dryRun!.id })),
    onSuccess: ({ job }) => this.services.dialogs.open(new JobDialog(job.id, { getFollowUps: this.getFollowUps })),
  });

  constructor(
    private readonly path: string,
    choices: RestoreChoices = {},
  ) {
    super();
    this.choices = choices;
  }

  /** Even a dry run that has failed can offer other moments. */
  private get latestJob(): Job | null {
    return this.preview.status === TaskStatus.COMPLETE ? (this.preview.value?.job ?? null) : null;
  }

  private get dryRun(): Job | null {
    return this.latestJob?.state === "done" ? this.latestJob : null;
  }

  private get report(): Report | null {
    return this.dryRun?.report ?? null;
  }

  private get hasUndecidedAcls(): boolean {
    return Boolean(this.report?.uncertain_acls) && !this.choices.uncertain_acls;
  }

  private get hasUnusedTime(): boolean {
    return this.enteredTime !== "" && fromInputValue(this.enteredTime) !== this.choices.at;
  }

  private get writeCount(): number {
    const { create = 0, overwrite = 0 } = this.report?.counts ?? {};
    return create + overwrite;
  }

  private get isParentMissing(): boolean {
    return this.parent.exists === false;
  }

  private get isLoading(): boolean {
    // Without a parent, the preview never starts.
    return !this.isParentMissing && this.preview.status !== TaskStatus.COMPLETE;
  }

  protected override render(): TemplateResult {
    const { dryRun, report, writeCount } = this;
    const fields = html`${pathHeading("Restore", this.path)} ${this.renderRestorePointFields()}
      ${this.renderRestorePoint()} ${this.renderSummary()} ${this.renderExclusionField()} ${this.renderUncertainAcls()}
      ${this.writeOptions.renderAclChoices()} ${renderCounterWarning(report)}
      ${dryRun ? renderWriteWarnings([dryRun]) : nothing}
      <details ?open=${this.areOptionsOpen}>
        <summary>Options</summary>
        ${this.writeOptions.renderAll()}
      </details>
      ${dryRun ? html`<zs-job-report .job=${dryRun}></zs-job-report>` : nothing}`;
    return this.form.render(fields, {
      label: writeCount > 0 && !needsAclChoice(dryRun!) ? `Restore ${pluralize(writeCount, "znode")}` : "Restore",
      destructive: Boolean(report?.counts["overwrite"]),
      focus: "submit",
      pendingLabel: this.isLoading ? "Loading…" : "",
    });
  }

  private readonly getFollowUps = (job: Job): FollowUp[] => {
    if (job.state === "done") return [];
    const { exclude = [] } = this.choices;
    const conflicts = (job.report?.differences ?? [])
      .filter(({ status }) => status === "conflict")
      .flatMap((difference) => resolveDifferencePath(job, difference) ?? []);
    const review = (excluded: string[]): void => {
      const restorePoint = job.report?.restore_point ? { before: job.report.restore_point.before, at: null } : {};
      const dialog = new RestoreDialog(this.path, { ...this.choices, ...restorePoint, exclude: excluded });
      dialog.writeOptions.set(this.writeOptions.values);
      this.services.dialogs.open(dialog);
    };
    const again: FollowUp = { label: "Review again…", variant: "quiet", onClick: () => review(exclude) };
    if (!conflicts.length) return [again];
    const label = `Leave out ${pluralize(conflicts.length, "znode")}…`;
    return [again, { label, variant: "main", onClick: () => review([...exclude, ...conflicts]) }];
  };

  /** Another moment has other ACLs, so the choice about them is dropped. */
  private chooseRestorePoint(restorePoint: { before: string } | { at: number }): void {
    this.choices = { exclude: this.choices.exclude ?? [], ...restorePoint };
    if ("before" in restorePoint) this.enteredTime = "";
  }

  private formatTime(timeMs: number): string {
    const { serverNow } = this.view;
    return `${formatExactTime(timeMs, serverNow)} (${formatTimeAgo(serverNow - timeMs)})`;
  }

  private renderRestorePointFields(): TemplateResult {
    const options = this.bursts.map((burst) => ({
      value: burst.before,
      label: this.formatTime(burst.at),
      description: formatBurst(burst),
    }));
    const bursts = radioGroup("burst", "Restore to just before", this.choices.before ?? "", options, (before) =>
      this.chooseRestorePoint({ before }),
    );
    const at = fromInputValue(this.enteredTime);
    const time = textField({
      label: "Time",
      type: "datetime-local",
      value: this.enteredTime,
      hint: this.hasUnusedTime
        ? renderLink("Preview this time", () => this.chooseRestorePoint({ at }))
        : "To restore to another moment.",
      onInput: (value) => (this.enteredTime = value),
    });
    const warnings = this.burstWarnings.map((warning) => note(WARNING_TONE, warning));
    return html`${options.length ? bursts : nothing} ${warnings} ${time}`;
  }

  private renderRestorePoint(): TemplateResult | typeof nothing {
    const { restore_point: restorePoint, before_missed_write: beforeMissedWrite } = this.latestJob?.report ?? {};
    if (!restorePoint) return nothing;
    const { at, gaps = [], burst } = restorePoint;
    const offer = (text: string, label: string, before: string) =>
      note(WARNING_TONE, html`${text} ${renderLink(label, () => this.chooseRestorePoint({ before }))}`);
    const notes = gaps.map((gap) => {
      const period = gap.map((timeMs) => formatExactTime(Number(timeMs), this.view.serverNow)).join(" to ");
      return note(WARNING_TONE, `The state may have changed unseen in the gap from ${period}.`);
    });
    if (burst) {
      const text = `This keeps a burst just before that: ${formatBurst(burst)} since ${this.formatTime(burst.at)}.`;
      notes.push(offer(text, "Undo the whole burst", burst.before));
    }
    if (beforeMissedWrite) notes.push(offer("A value was missed.", "Go back to before that write", beforeMissedWrite));
    return html`<p>This restores the state of <b>${this.formatTime(at)}</b>. Newer znodes stay.</p>
      ${notes}`;
  }

  /** With many heartbeats, each attempt conflicts with other ones, so leaving them out one by one would never end. */
  private renderExclusionField(): TemplateResult | typeof nothing {
    const { exclude = [] } = this.choices;
    if (!exclude.length) return nothing;
    const entered = this.enteredExclusion;
    const isInside = entered === this.path || entered.startsWith(this.path.replace(/\/?$/, "/"));
    const leaveOut = (): void => {
      this.choices = { ...this.choices, exclude: [...exclude, entered] };
      this.enteredExclusion = "";
    };
    return textField({
      label: "Also leave out",
      value: entered,
      hint:
        isInside && !getPathError(entered)
          ? renderLink("Preview without this", leaveOut)
          : "A full path in this subtree. End it with * for all paths that begin that way.",
      onInput: (value) => (this.enteredExclusion = value),
    });
  }

  private renderUncertainAcls(): TemplateResult | typeof nothing {
    const sentences = this.report?.uncertain_acls ?? [];
    const { uncertain_acls: selected = "fail" } = this.choices;
    if (!sentences.length && selected === "fail") return nothing;
    const choose = (choice: UncertainAcls) => (this.choices = { ...this.choices, uncertain_acls: choice });
    return html`${radioGroup("uncertain-acls", "ACLs that were replaced at an unknown time", selected, UNCERTAIN_ACL_CHOICES, choose)}
    ${sentences.map((sentence) => html`<p class="field-message report-acl">${escapeInvisible(sentence)}</p>`)}`;
  }

  private renderSummary(): TemplateResult | typeof nothing {
    if (this.isParentMissing) return this.renderMissingParent();
    if (this.isLoading) return html`<p role="status">Loading history…</p>`;
    const { acl, fallback_acl: fallbackAcl } = this.writeOptions.values;
    return this.report ? renderPlan(this.report, !acl || fallbackAcl === "inherit") : nothing;
  }

  private renderMissingParent(): TemplateResult {
    const parentPath = parentOf(this.path);
    const showParent = (): void => {
      this.close();
      this.services.navigation.showZnode(parentPath);
    };
    return note(
      WARNING_TONE,
      html`The parent ${renderZnodePath(parentPath)} does not exist. Restore it first.
        <button type="button" class="link" @click=${showParent}>View its history</button>`,
    );
  }

  private async runDryRun(): Promise<{ job: Job | null; error: ErrorInfo | null }> {
    const { jobs } = this.services;
    const { ok, value, error } = await jobs.start("/api/jobs/restore", this.buildRequest({ dry_run: true }));
    if (!ok) return { job: null, error };
    const job = await jobs.waitFor(value.job.id);
    return { job, error: getJobError(job) };
  }

  private buildRequest(phase: JobPhase) {
    return { body: { path: this.path, ...this.choices, ...this.writeOptions.values, ...phase } };
  }
}

function renderLink(label: string, onClick: () => void): TemplateResult {
  return html`<button type="button" class="link" @click=${onClick}>${label}</button>`;
}

function formatBurst({ deleted, overwritten, acls }: Burst): string {
  const counts = Object.entries({ deletion: deleted, overwrite: overwritten, "ACL change": acls });
  return formatList(counts.filter(([, count]) => count > 0).map(([noun, count]) => pluralize(count, noun)));
}

function renderPlan({ counts, differences }: Report, inherits: boolean): TemplateResult {
  const aclHint = inherits ? "So is the parent’s, which therefore cannot be inherited." : "Choose what to use instead.";
  const { create = 0, overwrite = 0, same = 0, skip = 0, conflict = 0, different = 0, "no-acl": noAcl = 0 } = counts;
  const skipReasons = new Set(differences.filter(({ status }) => status === "skip").map(formatSkipReason));
  const conflictMessage =
    `${pluralize(conflict, "znode")} already ${conflict === 1 ? "exists" : "exist"} with other data or another ACL. ` +
    "Choose how to handle existing znodes under Options.";
  return html`<p>
      ${overwrite > 0 ? html`<b>${pluralize(overwrite, "znode")}</b> will be overwritten.` : nothing}
      ${create + noAcl > 0 ? html`<b>${pluralize(create + noAcl, "znode")}</b> will be re-created.` : nothing}
      ${same > 0 ? `${pluralize(same, "znode")} ${same === 1 ? "is" : "are"} already identical.` : nothing}
      ${skip > 0 ? `${pluralize(skip, "znode")} will be skipped: ${formatList([...skipReasons])}.` : nothing}
      ${different > 0 ? `${pluralize(different, "existing znode")} will remain different.` : nothing}
    </p>
    ${noAcl > 0 ? note(WARNING_TONE, `The ACL of ${pluralize(noAcl, "znode")} is unavailable. ${aclHint}`) : nothing}
    ${conflict > 0 ? note("problem", conflictMessage) : nothing}`;
}

function formatSkipReason({ differs }: Difference): string {
  const code = differs?.[0];
  // A znode that is skipped along with its parent has no code of its own.
  if (!code) return "parent skipped";
  return SKIP_REASONS[code] ?? code;
}
