import type { TemplateResult } from "lit";
import type { Outcome } from "../../api/client";
import type { Job, JobResponse } from "../../api/endpoints";
import { formatCount, pluralize } from "../../format/numbers";
import type { Dialog } from "../../ui/dialog";
import type { SubmitButton } from "../../ui/form_buttons";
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

interface Submission {
  dryRun: boolean;
  /** The job ID of the dry run that the user is applying. */
  dryRunId?: string;
}

/**
 * A form that starts a job, which is a long operation on a subtree. The job can be previewed with a dry run. From the
 * dry run's report, the user can apply the changes or return to the form.
 */
export class DryRunForm {
  private readonly form: FormController<JobResponse>;

  constructor(
    private readonly host: Dialog,
    private readonly options: DryRunFormOptions,
  ) {
    const getFollowUps = (job: Job) => this.getFollowUps(job);
    this.form = new FormController(host, {
      describe: () => options.describe(),
      isValid: () => options.isValid(),
      send: () => this.send({ dryRun: options.dryRunByDefault }),
      onSuccess: ({ job }) => host.services.dialogs.open(new JobDialog(job.id, { getFollowUps })),
    });
  }

  render(fields: unknown, button: SubmitButton): TemplateResult {
    return this.form.render(fields, button);
  }

  /** Submits the form from code, regardless of `dryRunByDefault`. */
  submit(submission: Submission): void {
    void this.form.submit(() => this.send(submission));
  }

  private send({ dryRun, dryRunId = "" }: Submission): Promise<Outcome<JobResponse>> {
    return this.options.send(dryRun, dryRunId);
  }

  /** Returns the buttons below a dry run's report: one to return to the form and, if possible, one to apply it. */
  private getFollowUps(job: Job): FollowUp[] {
    if (!isDryRun(job)) return [];
    // The report has replaced the form's dialog (`host`), so both buttons open that dialog again.
    const reopen = (): void => this.host.services.dialogs.open(this.host);
    const apply = (): void => {
      reopen();
      this.submit({ dryRun: false, dryRunId: job.id });
    };
    const back: FollowUp = { label: "Change options…", variant: "quiet", onClick: reopen };
    const applyButton = describeApplyButton(job);
    return applyButton ? [back, { ...applyButton, onClick: apply }] : [back];
  }
}

/** Returns the label and style of the button that applies a dry run, or null if it is blocked or changes nothing. */
function describeApplyButton(job: Job): Omit<FollowUp, "onClick"> | null {
  const counts = job.report?.counts ?? {};
  const {
    create: createCount = 0,
    overwrite: overwriteCount = 0,
    delete: deleteCount = 0,
    conflict: conflictCount = 0,
    // These znodes cannot be written, because the password digests in their ACLs are hidden.
    "no-acl": hiddenAclCount = 0,
  } = counts;
  const isBlocked = job.state !== "done" || conflictCount > 0 || hiddenAclCount > 0;
  const isDestructive = overwriteCount + deleteCount > 0;
  const hasChanges = createCount > 0 || isDestructive;
  if (isBlocked || !hasChanges) return null;
  if (job.kind === "subtree.move") return { label: "Move", variant: "danger" };
  if (!isDestructive) return { label: `Create ${pluralize(createCount, "znode")}`, variant: "main" };
  const deletions = deleteCount > 0 ? `, delete ${formatCount(deleteCount)}` : "";
  const label = `Create ${formatCount(createCount)}, overwrite ${formatCount(overwriteCount)}${deletions}`;
  return { label, variant: "danger" };
}
