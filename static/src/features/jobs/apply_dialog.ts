import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import type { AclEntryRequest, Job, JobResponse, Plan } from "../../api/endpoints";
import { escapeInvisible } from "../../format/names";
import { formatExactTime } from "../../playback/point_in_time";
import { Dialog } from "../../ui/dialog";
import { FormController, note, pathHeading } from "../../ui/form";
import { confirmPathField, textField } from "../../ui/form_fields";
import { AclRecordingOption } from "./acl_recording_option";
import { BackupController } from "./backup_controller";
import { describeApplyButton } from "./dry_run_form";
import { JobDialog } from "./job_dialog";
import { jobTitle, operationVerb, renderWriteWarnings } from "./job_summary";

/**
 * Applies the dry run of a deletion or an ACL change after the form that started it has been closed.
 *
 * The backend does not store the passwords of new ACL entries, so this dialog asks for them again.
 */
@customElement("zs-apply-dialog")
export class ApplyDialog extends Dialog {
  /** Reuses the styles of the import dialog. */
  readonly kind = "import";

  @state() private confirmation = "";
  /** The passwords that the user has entered, by the index of their ACL entry. */
  @state() private passwords: Readonly<Record<number, string>> = {};

  private readonly aclRecording = new AclRecordingOption(this);
  private readonly backup = new BackupController(this, () => [this.dryRun.path]);
  private readonly form = new FormController<JobResponse>(this, {
    describe: () => jobTitle(this.dryRun),
    isValid: () => (!this.needsConfirmation || this.confirmation === this.dryRun.path) && !this.backup.isRunning,
    send: () =>
      this.services.jobs.send(this.plan.endpoint, {
        ...this.plan.parameters,
        ...this.buildInput(),
        ...this.aclRecording.parameters,
      }),
    onSuccess: ({ job }) => this.services.dialogs.open(new JobDialog(job.id)),
  });

  constructor(
    private readonly dryRun: Job,
    private readonly plan: Plan,
  ) {
    super();
  }

  private get needsConfirmation(): boolean {
    return "confirm" in this.plan.parameters;
  }

  private get aclEntries(): readonly AclEntryRequest[] {
    return this.dryRun.kind === "subtree.acl" ? (this.plan.parameters["acl"] as AclEntryRequest[]) : [];
  }

  protected override render(): TemplateResult {
    const { dryRun, plan } = this;
    const { label = "Apply", variant } = describeApplyButton(dryRun) ?? {};
    const setConfirmation = (text: string) => (this.confirmation = text);
    const fields = html`${pathHeading(operationVerb(dryRun), dryRun.path, "?")}
      <p>${dryRun.message}</p>
      ${renderWriteWarnings([dryRun])}
      ${note("plain", `This dry run expires at ${formatExactTime(plan.expires_at, this.view.serverNow)}.`)}
      ${dryRun.kind === "subtree.acl" ? nothing : this.backup.render()}
      ${this.aclEntries.map((entry, index) => this.renderPassword(entry, index))} ${this.aclRecording.render()}
      ${
        this.needsConfirmation
          ? confirmPathField("To confirm, type the path", dryRun.path, this.confirmation, setConfirmation, {
              autofocus: true,
            })
          : nothing
      }`;
    return this.form.render(fields, {
      label,
      destructive: variant === "danger",
      pendingLabel: this.backup.pendingLabel,
      ...(this.needsConfirmation ? {} : { focus: "cancel" }),
    });
  }

  private renderPassword({ user, password }: AclEntryRequest, index: number): TemplateResult | typeof nothing {
    if (password !== "") return nothing;
    return textField({
      label: `Password of ${escapeInvisible(user ?? "")}`,
      type: "password",
      value: this.passwords[index] ?? "",
      hint: "Zooscope does not store it.",
      onInput: (value) => (this.passwords = { ...this.passwords, [index]: value }),
    });
  }

  private buildInput(): Record<string, unknown> {
    const acl = this.aclEntries.map((entry, index) =>
      entry.password === "" ? { ...entry, password: this.passwords[index] ?? "" } : entry,
    );
    return { ...(acl.length ? { acl } : {}), ...(this.needsConfirmation ? { confirm: this.confirmation } : {}) };
  }
}
