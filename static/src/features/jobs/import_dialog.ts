import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import { escapeInvisible, renderZnodePath } from "../../format/names";
import { formatPointInTime } from "../../format/times";
import { Dialog } from "../../ui/dialog";
import { note, pathHeading } from "../../ui/form";
import { fileField } from "../../ui/form_fields";
import { DestinationField, renderReviewForm } from "./dry_run_form";
import { type ExportOrigin, readExportOrigin, suggestDestination } from "./export_file";
import { ReviewDialog } from "./review_dialog";

/** Imports an export file. It always starts with a dry run. */
@customElement("zs-import-dialog")
export class ImportDialog extends Dialog {
  readonly kind = "import";

  @state() private file: File | null = null;
  /** Where and when the file was exported, or null if that is unknown. */
  @state() private origin: ExportOrigin | null = null;

  private readonly destination: DestinationField;

  constructor(private readonly path: string) {
    super();
    this.destination = new DestinationField(this, { initialPath: path, permission: "subtree.import" });
  }

  override get isDirty(): boolean {
    return this.file !== null;
  }

  protected override render(): TemplateResult {
    const destinationField = this.file
      ? this.destination.render({ hint: this.renderOrigin() })
      : note("plain", "Accepts exports from Zooscope, zkui and ZooNavigator.");
    const fields = html`${pathHeading("Import into", this.path)}
      <fieldset class="payload">
        <legend>File</legend>
        ${fileField("Export file to import", this.file, (file) => void this.selectFile(file))}
      </fieldset>
      ${destinationField}`;
    return renderReviewForm(this, fields, {
      isValid: () => this.file !== null && this.destination.error === "",
      openReview: () => this.openReview(),
    });
  }

  private openReview(): void {
    const parameters = { path: this.destination.path, parents: true };
    this.services.dialogs.open(new ReviewDialog("import", parameters, { file: this.file, form: this }));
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
