import type { TemplateResult } from "lit";
import type { Outcome } from "../../api/client";
import type { Job, JobResponse } from "../../api/endpoints";
import { formatCount, pluralize } from "../../format/numbers";
import type { Dialog } from "../../ui/dialog";
import type { SubmitButton } from "../../ui/form";
import { FormController } from "../../ui/form_controller";
import { type FollowUp, JobDialog } from "./job_dialog";
import { isDryRun } from "./job_summary";

interface DryRunFormOptions {
  /** Names the operation in notifications. */
  describe(): string;
  isValid(): boolean;
  /** Starts the job. If the user is applying a dry run, `dryRunId` is that dry run's job ID. Otherwise it is "". */
  send(isDryRun: boolean, dryRunId: string): Promise<Outcome<JobResponse>>;
  /** Whether the submit button starts a dry run. */
  dryRunByDefault: boolean;
}

/**
 * A form that starts a job, which is a long operation on a subtree. The job can be previewed with a dry run. From the
 * dry run's report, the user can apply the changes or return to the form.
 */
export class DryRunForm {
  private readonly form: FormController<JobResponse>;
  // `submit` passes its arguments to `send` through the next two fields. It can reset them immediately afterward,
  // because `form.submit()` calls `send` synchronously.
  private dryRunOverride: boolean | null = null;
  private appliedDryRunId = "";

  constructor(
    private readonly host: Dialog,
    options: DryRunFormOptions,
  ) {
    const getFollowUps = (job: Job) => this.getFollowUps(job);
    this.form = new FormController(host, {
      describe: () => options.describe(),
      isValid: () => options.isValid(),
      send: () => options.send(this.dryRunOverride ?? options.dryRunByDefault, this.appliedDryRunId),
      onSuccess: ({ job }) => host.services.dialogs.open(new JobDialog(job.id, { getFollowUps })),
    });
  }

  render(fields: unknown, button: SubmitButton): TemplateResult {
    return this.form.render(fields, button);
  }

  submit({ dryRun, dryRunId = "" }: { dryRun: boolean; dryRunId?: string }): void {
    this.dryRunOverride = dryRun;
    this.appliedDryRunId = dryRunId;
    void this.form.submit();
    this.dryRunOverride = null;
    this.appliedDryRunId = "";
  }

  /** Returns the buttons below a dry run's report: one to return to the form and, if possible, one to apply it. */
  private getFollowUps(job: Job): FollowUp[] {
    if (!isDryRun(job)) return [];
    const reopen = (): void => this.host.services.dialogs.open(this.host);
    const apply = (): void => {
      reopen();
      this.submit({ dryRun: false, dryRunId: job.id });
    };
    const back: FollowUp = { label: "Change options…", variant: "quiet", onClick: reopen };
    const counts = job.report?.counts ?? {};
    const {
      create: createCount = 0,
      overwrite: overwriteCount = 0,
      delete: deleteCount = 0,
      conflict: conflictCount = 0,
      // These znodes cannot be written, because the password digests in their ACLs are hidden.
      "no-acl": hiddenAclCount = 0,
    } = counts;
    const canApply =
      job.state === "done" &&
      conflictCount === 0 &&
      hiddenAclCount === 0 &&
      createCount + overwriteCount + deleteCount > 0;
    if (!canApply) return [back];
    if (job.kind === "subtree.move") return [back, { label: "Move", variant: "danger", onClick: apply }];
    if (overwriteCount + deleteCount === 0)
      return [back, { label: `Create ${pluralize(createCount, "znode")}`, variant: "main", onClick: apply }];
    const deletions = deleteCount > 0 ? `, delete ${formatCount(deleteCount)}` : "";
    const label = `Create ${formatCount(createCount)}, overwrite ${formatCount(overwriteCount)}${deletions}`;
    return [back, { label, variant: "danger", onClick: apply }];
  }
}
