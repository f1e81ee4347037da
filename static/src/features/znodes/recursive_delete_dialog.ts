import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import type { Job, JobResponse } from "../../api/endpoints";
import { truncateName } from "../../format/truncated_names";
import { formatCount, pluralize } from "../../format/numbers";
import { Dialog } from "../../ui/dialog";
import { note, pathHeading } from "../../ui/form";
import { confirmPathField, textField } from "../../ui/form_fields";
import { FormController } from "../../ui/form_controller";
import { HiddenAclCheck } from "../../ui/hidden_acl_check";
import { SubtreeCounter } from "../../ui/subtree_counter";
import { BackupController, type FollowUp, JobDialog } from "../jobs";

/** Starts a job that deletes a subtree, after counting its znodes and having the user type its path. */
@customElement("zs-recursive-delete-dialog")
export class RecursiveDeleteDialog extends Dialog {
  readonly kind = "delete-recursively";

  @state() private confirmation = "";
  @state() private limitText = "";

  /** Recounts the znodes periodically until the user starts typing, so that the confirmed count does not change. */
  private readonly counter = new SubtreeCounter(this, () => [this.path], {
    shouldRefresh: () => this.confirmation === "",
  });
  private readonly hiddenAcls = new HiddenAclCheck(this, () => [this.path]);
  private readonly backup = new BackupController(this, () => [this.path]);
  private readonly form = new FormController<JobResponse>(this, {
    describe: () => `Delete ${truncateName(this.path)}`,
    isValid: () => this.isValid,
    send: () => this.send(),
    onSuccess: ({ job }) => this.services.dialogs.open(new JobDialog(job.id, { getFollowUps: this.getFollowUps })),
  });

  constructor(private readonly path: string) {
    super();
  }

  /** The number of znodes in the subtree. It is 0 until they have been counted, or if the subtree does not exist. */
  private get znodeCount(): number {
    return this.counter.total?.znodes ?? 0;
  }

  /**
   * The amount by which the default limit exceeds the count: 10%, but at least 10. It allows for znodes that are
   * created while the job runs.
   */
  private get headroom(): number {
    return Math.max(10, Math.ceil(this.znodeCount / 10));
  }

  /** The maximum number of znodes to delete, or null if the input is invalid. */
  private get limit(): number | null {
    const digits = this.limitText.replace(/[\s,]/g, "");
    if (digits === "") return this.znodeCount + this.headroom;
    return /^\d{1,9}$/.test(digits) && Number(digits) > 0 ? Number(digits) : null;
  }

  private get isValid(): boolean {
    const { limit, znodeCount } = this;
    const isWithinLimit = znodeCount > 0 && limit !== null && znodeCount <= limit;
    return isWithinLimit && this.confirmation === this.path && !this.backup.isRunning;
  }

  protected override render(): TemplateResult {
    const { path, limit, znodeCount, headroom } = this;
    const size = pluralize(znodeCount, "znode");
    const setConfirmation = (text: string): void => {
      this.confirmation = text;
    };
    const limitField = textField({
      label: "Maximum znodes to delete",
      value: this.limitText,
      mono: false,
      error: limit === null ? "Enter a number." : "",
      placeholder: formatCount(znodeCount + headroom),
      hint: `Znodes created during the job are also deleted. The default allows for ${formatCount(headroom)} of them.`,
      onInput: (text) => (this.limitText = text),
    });
    const exceedsLimit = limit !== null && znodeCount > limit;
    return this.form.render(
      html`${pathHeading("Delete", path, " recursively?")} ${this.counter.render()} ${this.hiddenAcls.render()}
        ${this.backup.render()}
        <p>Deletes in batches, children first. You can stop the job at any time.</p>
        ${confirmPathField("To confirm, type the path", path, this.confirmation, setConfirmation, { autofocus: true })}
        ${limitField} ${exceedsLimit ? note("problem", `The subtree exceeds this limit: it has ${size}.`) : nothing}`,
      {
        label: znodeCount > 0 ? `Delete ${size}` : "Delete",
        destructive: true,
        pendingLabel: this.backup.pendingLabel,
      },
    );
  }

  private async send() {
    const body = { path: this.path, confirm: this.confirmation, znodes: this.znodeCount, max_znodes: this.limit };
    const outcome = await this.services.jobs.start("/api/jobs/delete", { body });
    // The request may have been rejected because the count is out of date.
    if (!outcome.ok) void this.counter.refresh();
    return outcome;
  }

  /** Returns the buttons that the job's dialog offers as next steps. */
  private readonly getFollowUps = (job: Job): FollowUp[] => {
    const restore = this.services.znodeActions.getRestoreAction(this.path);
    return restore && job.state === "done" ? [{ label: "Restore…", variant: "quiet", onClick: restore }] : [];
  };
}
