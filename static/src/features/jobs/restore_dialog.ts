import { initialState, Task, TaskStatus } from "@lit/task";
import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import type { Difference, Job, JobResponse, Report } from "../../api/endpoints";
import { formatHistoryReach } from "../../format/history_reach";
import { renderZnodePath } from "../../format/names";
import { pluralize } from "../../format/numbers";
import { parentOf } from "../../format/paths";
import { formatList } from "../../format/text";
import { truncateName } from "../../format/truncated_names";
import { MISSING_VALUE_LABELS } from "../../format/znode_labels";
import type { ErrorInfo } from "../../live/protocol";
import { Dialog } from "../../ui/dialog";
import { FormController, note, pathHeading } from "../../ui/form";
import { ZnodeSubscription } from "../../ui/topic_controller";
import { type JobPhase, needsAclChoice, WriteOptions } from "./dry_run_form";
import { type FollowUp, JobDialog } from "./job_dialog";
import { renderCounterWarning, renderWriteWarnings } from "./job_summary";

/** The labels of the reasons for which a znode cannot be restored, by their code. */
const SKIP_REASONS: Record<string, string> = {
  ephemeral: "ephemeral",
  unreadable: "unreadable",
  ...MISSING_VALUE_LABELS,
};

const NOT_RECORDED: ErrorInfo = {
  code: "not-recorded",
  message: "This deletion is not in the history.",
  hint: "It may not have been recorded yet. Try again in a few seconds.",
};

const WARNING_TONE = "unknown";

/**
 * Restores a deleted subtree from the history. Whenever the options change, a dry run previews the result. Its report
 * counts the znodes by outcome, such as "create", "overwrite" or "conflict".
 */
@customElement("zs-restore-dialog")
export class RestoreDialog extends Dialog {
  readonly kind = "restore";

  @state() private areOptionsOpen = false;

  /** `parent.exists` is null while the parent is loading. */
  private readonly parent = new ZnodeSubscription(this, () => parentOf(this.path));
  private readonly writeOptions = new WriteOptions(this);
  private readonly preview = new Task(this, {
    args: () => [this.parent.exists, this.writeOptions.values] as const,
    task: ([parentExists]) => (parentExists ? this.runDryRun() : initialState),
    onComplete: ({ job, error }) => {
      const report = job?.report;
      if (job) this.writeOptions.review(job);
      this.form.setError(error);
      // The user resolves a conflict by choosing, in the options, how to handle existing znodes.
      if (report?.counts["conflict"]) this.areOptionsOpen = true;
    },
  });
  private readonly form: FormController<JobResponse> = new FormController(this, {
    describe: () => `Restore ${truncateName(this.path)}`,
    isValid: () => this.writeCount > 0 && !this.report?.counts["conflict"] && !needsAclChoice(this.dryRun!),
    send: () => this.services.jobs.start("/api/jobs/restore", this.buildRequest({ dry_run_id: this.dryRun!.id })),
    onSuccess: ({ job }) => this.services.dialogs.open(new JobDialog(job.id, { getFollowUps: this.getFollowUps })),
  });

  /** `changeId` identifies the deletion to undo. The default, "", selects the latest deletion. */
  constructor(
    private readonly path: string,
    private changeId = "",
  ) {
    super();
  }

  private get report(): Report | null {
    return this.dryRun?.report ?? null;
  }

  private get dryRun(): Job | null {
    return this.preview.status === TaskStatus.COMPLETE ? (this.preview.value?.job ?? null) : null;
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
    const fields = html`${pathHeading("Restore", this.path)} ${this.renderSummary()}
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
    const review = (): void => this.services.dialogs.open(new RestoreDialog(this.path, this.changeId));
    return job.report?.counts["conflict"] ? [{ label: "Review again…", variant: "quiet", onClick: review }] : [];
  };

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
    if (!this.changeId) {
      // Look up the latest deletion. Later dry runs and the restore itself reuse its ID.
      const { ok, value, error } = await this.services.api.request("GET", "/api/history", {
        query: { path: this.path, kind: "deleted", latest: true, limit: 1 },
      });
      if (!ok) return { job: null, error };
      this.changeId = value[0]?.id ?? "";
    }
    if (!this.changeId) {
      const reach = formatHistoryReach(this.view.status?.history, this.view.serverNow);
      return { job: null, error: { ...NOT_RECORDED, hint: `${NOT_RECORDED.hint} ${reach}`.trim() } };
    }
    return this.services.jobs.run("/api/jobs/restore", this.buildRequest({ dry_run: true }));
  }

  private buildRequest(phase: JobPhase) {
    // The job restores the state just `before` the deletion.
    return { body: { path: this.path, before: this.changeId, ...this.writeOptions.values, ...phase } };
  }
}

function renderPlan({ counts, differences }: Report, inherits: boolean): TemplateResult {
  const aclHint = inherits ? "So is the parent’s, which therefore cannot be inherited." : "Choose what to use instead.";
  const { create = 0, overwrite = 0, same = 0, skip = 0, conflict = 0, different = 0, "no-acl": noAcl = 0 } = counts;
  const skipReasons = new Set(differences.filter(({ status }) => status === "skip").map(formatSkipReason));
  const conflictMessage =
    `${pluralize(conflict, "znode")} already ${conflict === 1 ? "exists" : "exist"} with different content. ` +
    "Choose how to handle existing znodes.";
  return html`<p>
      <b>${pluralize(create + noAcl, "znode")}</b> will be restored to the state before the deletion.
      ${same > 0 ? `${pluralize(same, "znode")} ${same === 1 ? "is" : "are"} already identical.` : nothing}
      ${overwrite > 0 ? `${pluralize(overwrite, "znode")} will be overwritten.` : nothing}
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
