import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import { getPathError, ROOT } from "../../format/paths";
import { formatList } from "../../format/text";
import { formatTimeAgo, formatTimestamp } from "../../format/times";
import { truncateName } from "../../format/truncated_names";
import type { Problem } from "../../live/protocol";
import { Dialog } from "../../ui/dialog";
import { FormController, note } from "../../ui/form";
import { checkbox, textField } from "../../ui/form_fields";
import { BackupController } from "./backup_controller";
import { ReviewDialog } from "./review_dialog";

/** After a data loss, exports the last known state, accepts the current one, and continues with the export's import. */
@customElement("zs-recovery-dialog")
export class RecoveryDialog extends Dialog {
  /** Reuses the styles of the import dialog. */
  readonly kind = "import";

  @state() private path = ROOT;
  @state() private skipsExport = false;

  private readonly backup = new BackupController(this, () => [this.path], "before-loss");
  private readonly form = new FormController(this, {
    describe: () => "Accept current state",
    isValid: () => this.backup.result !== null || (this.skipsExport && !this.backup.isRunning),
    send: () => this.services.api.request("POST", "/api/ensemble/accept", { body: {} }),
    onSuccess: () => this.continueWithImport(),
  });

  constructor(private readonly problem: Problem) {
    super();
  }

  private get canImport(): boolean {
    return this.services.permissions.paths.allowsInSubtree("subtree.import", this.path);
  }

  protected override render(): TemplateResult {
    const { problem, backup } = this;
    const skipField = checkbox(
      "Skip the export",
      "For example, after you have restored a backup on purpose.",
      this.skipsExport,
      (isChecked) => (this.skipsExport = isChecked),
    );
    const fields = html`<h2 id="dialog-title">Recover from data loss</h2>
      <p>${problem.message} ${problem.evidence ?? nothing}</p>
      <p>
        Stop the applications. Export the last known state, and then accept the current one, which does not modify the
        ensemble. A dry run of the import then lists the znodes that are missing or different, before you restore them.
      </p>
      ${backup.result || backup.isRunning ? nothing : this.renderPath()}
      ${this.canImport ? nothing : note("unknown", this.explainBlockedImport())}
      ${getPathError(this.path) ? nothing : backup.renderExport()} ${this.renderAge()}
      ${backup.result ? nothing : html`<fieldset class="choices">${skipField}</fieldset>`}`;
    const label = backup.result && this.canImport ? "Accept and continue" : "Accept current state";
    return this.form.render(fields, { label, pendingLabel: backup.pendingLabel, focus: "cancel" });
  }

  private explainBlockedImport(): string {
    const paths = this.services.permissions.paths.listImportObstacles(this.path).map((path) => truncateName(path));
    if (!paths.length)
      return "You cannot import here. Choose another subtree, or keep the file until changes are allowed.";
    return `You cannot restore this subtree, because the setting “protected” covers ${formatList(paths)}. Lift it first, or choose another subtree.`;
  }

  private renderAge(): TemplateResult | typeof nothing {
    const sinceMs = this.backup.result?.staleSinceMs;
    if (!sinceMs) return nothing;
    return html`<p>
      This state is from ${formatTimestamp(sinceMs)}, <b>${formatTimeAgo(this.view.serverNow - sinceMs)}</b>.
    </p>`;
  }

  private renderPath(): TemplateResult {
    return textField({
      label: "Subtree",
      value: this.path,
      error: getPathError(this.path),
      onInput: (path) => (this.path = path),
    });
  }

  private continueWithImport(): void {
    const { files: [file] = [] } = this.backup.result ?? {};
    // A restarted application may have written the existing znodes, so they are kept by default.
    const parameters = { path: this.path, parents: true, existing: "skip" } as const;
    if (file && this.canImport) return this.services.dialogs.open(new ReviewDialog("import", parameters, { file }));
    this.close();
    this.services.toasts.add("done", "Accepted the current state.", file ? `To restore, import ${file.name}.` : "");
  }
}
