import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import type { Job, JobResponse } from "../../api/endpoints";
import type { RequestOf } from "../../api/types";
import { truncateName } from "../../format/truncated_names";
import { pluralize } from "../../format/numbers";
import { Dialog } from "../../ui/dialog";
import { note, pathHeading } from "../../ui/form";
import { confirmPathField } from "../../ui/form_fields";
import { FormController } from "../../ui/form_controller";
import { BackupController, type FollowUp, JobDialog } from "../jobs";

export type DeleteFilter = RequestOf<"POST", "/api/jobs/delete-filtered">["body"];

/** Deletes the znodes that a dry run has matched, once the user has typed the path to confirm. */
@customElement("zs-filtered-delete-confirmation")
export class FilteredDeleteConfirmation extends Dialog {
  /** Reuses the styles of the recursive delete dialog. */
  readonly kind = "delete-recursively";

  @state() private confirmation = "";

  /** Offers to export the subtree first. Its `pendingLabel` is set while the deletion must wait for that export. */
  private readonly backup = new BackupController(this, () => [this.filter.path]);
  private readonly form = new FormController<JobResponse>(this, {
    describe: () => `Delete by filter under ${truncateName(this.filter.path)}`,
    isValid: () => this.confirmation === this.filter.path && !this.backup.pendingLabel,
    send: () => {
      const body = { ...this.filter, dry_run_id: this.dryRun.id, confirm: this.confirmation };
      return this.services.jobs.start("/api/jobs/delete-filtered", { body });
    },
    onSuccess: ({ job }) => this.services.dialogs.open(new JobDialog(job.id, { getFollowUps: this.getFollowUps })),
  });

  constructor(
    private readonly filter: DeleteFilter,
    private readonly dryRun: Job,
  ) {
    super();
  }

  protected override render(): TemplateResult {
    const { path } = this.filter;
    const count = this.dryRun.report?.counts["delete"] ?? 0;
    const label = `Delete ${pluralize(count, "znode")}`;
    const setConfirmation = (text: string): void => {
      this.confirmation = text;
    };
    return this.form.render(
      html`${pathHeading(`${label} under`, path, "?")}
        <p>Znodes that have changed or appeared since the dry run are skipped. You can stop the job at any time.</p>
        ${this.renderHistoryWarning(count)} ${this.backup.render()}
        ${confirmPathField("To confirm, type the path", path, this.confirmation, setConfirmation, { autofocus: true })}`,
      { label, destructive: true, pendingLabel: this.backup.pendingLabel },
    );
  }

  private renderHistoryWarning(count: number): TemplateResult | typeof nothing {
    // These are the numbers of znodes whose data and whose ACLs the history could restore.
    const { data = 0, acls = 0 } = this.dryRun.report?.restorable ?? {};
    const losses = [
      ...(data < count ? [`the data of ${pluralize(count - data, "znode")}`] : []),
      ...(acls < count ? [`the ACLs of ${pluralize(count - acls, "znode")}`] : []),
    ];
    return losses.length ? note("unknown", `The history cannot restore ${losses.join(" or ")}.`) : nothing;
  }

  /** Returns a Restore button for the finished job, if it deleted znodes that can be restored from the history. */
  private readonly getFollowUps = ({ report }: Job): FollowUp[] => {
    if (!report?.zxid || !report.counts["delete"] || !this.dryRun.report?.restorable?.data) return [];
    // The report has the last zxid before the job, so restore the deletions from the next zxid on.
    const firstJobZxid = `0x${(BigInt(report.zxid) + 1n).toString(16)}`;
    const restore = this.services.znodeActions.getRestoreAction(this.filter.path, firstJobZxid);
    return restore ? [{ label: "Restore…", variant: "quiet", onClick: restore }] : [];
  };
}
