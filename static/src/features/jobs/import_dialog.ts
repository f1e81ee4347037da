import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import { escapeInvisible, renderZnodePath } from "../../format/names";
import { formatPointInTime } from "../../format/times";
import { truncateName } from "../../format/truncated_names";
import { Dialog } from "../../ui/dialog";
import { note, pathHeading } from "../../ui/form";
import { fileField } from "../../ui/form_fields";
import { DestinationField, DryRunForm, WriteOptions } from "./dry_run_form";
import { type ExportOrigin, readExportOrigin, suggestDestination } from "./export_file";

/** Imports an export file. It always starts with a dry run. */
@customElement("zs-import-dialog")
export class ImportDialog extends Dialog {
  readonly kind = "import";

  @state() private file: File | null = null;
  /** Where and when the file was exported, or null if that is unknown. */
  @state() private origin: ExportOrigin | null = null;

  private readonly destination: DestinationField;
  private readonly writeOptions = new WriteOptions(this);
  private readonly form = new DryRunForm(this, {
    describe: () => `Import into ${truncateName(this.path)}`,
    isValid: () => this.file !== null && this.destination.error === "",
    writeOptions: this.writeOptions,
    send: (phase) => {
      const query = { path: this.destination.path, ...this.writeOptions.values, parents: true, ...phase };
      return this.services.jobs.upload("/api/jobs/import", query, this.file!);
    },
  });

  /** `recovery` is an export from before a data loss. Its import keeps the existing znodes by default. */
  constructor(
    private readonly path: string,
    recovery?: File,
  ) {
    super();
    this.destination = new DestinationField(this, { initialPath: path, permission: "subtree.import" });
    if (recovery) {
      this.writeOptions.set({ existing: "skip" });
      void this.selectFile(recovery);
    }
  }

  override get isDirty(): boolean {
    return this.file !== null;
  }

  protected override render(): TemplateResult {
    const destinationField = this.file
      ? this.destination.render({ hint: this.renderOrigin() })
      : note("plain", "Accepts exports from Zooscope, zkui and ZooNavigator.");
    const fields = html`${pathHeading("Import into", this.path)} ${this.writeOptions.renderAclChoices()}
      <fieldset class="payload">
        <legend>File</legend>
        ${fileField("Export file to import", this.file, (file) => void this.selectFile(file))}
      </fieldset>
      ${destinationField} ${this.writeOptions.renderAll()}
      ${note("plain", "A dry run shows the changes before you apply them.")}`;
    return this.form.render(fields);
  }

  private renderOrigin(): TemplateResult {
    if (!this.origin) return html`The root of the export is imported at this path.`;
    const { root, firstPath, cluster, exportedAtMs } = this.origin;
    // `root` is the destination that reproduces the original paths, and `firstPath` is the first znode in the file.
    // They can differ for exports from other tools, which do not include their root znode.
    const includesRoot = root === firstPath;
    const opening = includesRoot ? "Exported from" : "The file starts with";
    const clusterText = cluster ? ` on ${escapeInvisible(cluster)}` : "";
    const timeText = exportedAtMs === null ? "" : `, ${formatPointInTime(exportedAtMs, this.view.serverNow)}`;
    const resetButton = html`<button type="button" class="link" @click=${() => this.destination.setPath(root)}>
      ${includesRoot ? "Use the original path" : "Use the original paths"}
    </button>`;
    return html`${opening} ${renderZnodePath(firstPath)}${clusterText}${timeText}.
    ${root === this.destination.path ? nothing : resetButton}`;
  }

  private async selectFile(file: File | null): Promise<void> {
    const origin = file && (await readExportOrigin(file));
    this.file = file;
    this.origin = origin;
    if (origin && !this.destination.isEdited) this.destination.setPath(suggestDestination(origin, this.path));
  }
}
