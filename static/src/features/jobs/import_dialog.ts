import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { escapeInvisible, renderZnodePath } from "../../format/names";
import { joinPath } from "../../format/paths";
import { formatPointInTime } from "../../format/times";
import { Dialog } from "../../ui/dialog";
import { form, formButtons, note, pathHeading } from "../../ui/form";
import { DestinationField } from "./dry_run_form";
import { type ExportOrigin, suggestDestination } from "./export_file";
import { type FileSource, FileSourceField } from "./file_source";
import { ReviewDialog } from "./review_dialog";

/** Imports an export file, a zip or a directory. It always starts with a dry run. */
@customElement("zs-import-dialog")
export class ImportDialog extends Dialog {
  readonly kind = "import";

  private readonly destination: DestinationField;
  private readonly field = new FileSourceField(this, (source) => {
    if (this.destination.isEdited) return;
    const origin = source?.kind === "export" && source.origin;
    this.destination.setPath(origin ? suggestDestination(origin, this.path) : this.path);
  });

  constructor(private readonly path: string) {
    super();
    this.destination = new DestinationField(this, { initialPath: path, permission: "subtree.import" });
  }

  override get isDirty(): boolean {
    return this.field.isDirty;
  }

  protected override render(): TemplateResult {
    const { field, destination } = this;
    const { source } = field;
    const fields = html`${pathHeading("Import into", this.path)} ${field.render()}
    ${source ? this.renderDestination(source) : nothing}`;
    const isValid = source !== null && destination.error === "";
    const buttons = formButtons({
      label: "Dry run",
      pendingLabel: field.isReading ? "Reading…" : "",
      disabled: !isValid,
      onCancel: this.services.dialogs.requestClose,
    });
    return form(html`${fields} ${buttons}`, () => (isValid ? this.openReview(source) : undefined));
  }

  private openReview({ kind, file }: FileSource): void {
    const { path } = this.destination;
    const review =
      kind === "export"
        ? new ReviewDialog("import", { path, parents: true }, { file, form: this })
        : new ReviewDialog("upload", { path, directory: this.field.zipDirectory }, { file, form: this });
    this.services.dialogs.open(review);
  }

  private renderDestination(source: FileSource): TemplateResult {
    const { path, error } = this.destination;
    const ignored = source.kind === "directory" ? "Dot files and empty directories" : "Dot files";
    const hint = source.kind === "export" ? this.renderOrigin(source.origin) : `${ignored} are ignored.`;
    const first = error ? null : this.findFirstZnode(source);
    const landing =
      first &&
      html`${renderZnodePath(first.sourcePath)} becomes
        <b>${renderZnodePath(first.relativePath ? joinPath(path, first.relativePath) : path)}</b>`;
    return html`${this.destination.render({ hint, error })} ${landing ? note("plain", landing) : nothing}`;
  }

  /** Returns the first znode's path in the source, and its path relative to the destination, if they are known. */
  private findFirstZnode(source: FileSource): { sourcePath: string; relativePath: string } | null {
    if (source.kind === "export") {
      if (!source.origin) return null;
      const { root, firstPath } = source.origin;
      return { sourcePath: firstPath, relativePath: firstPath.slice(root.length).replace(/^\//, "") };
    }
    const prefix = [...this.field.zipDirectory.split("/").filter(Boolean), ""].join("/");
    const sourcePath = source.filePaths.find((path) => path.startsWith(prefix));
    return sourcePath ? { sourcePath, relativePath: sourcePath.slice(prefix.length) } : null;
  }

  private renderOrigin(origin: ExportOrigin | null): TemplateResult {
    if (!origin) return html`The root of the export is imported at this path.`;
    if (origin.lacksParent) return html`ZooNavigator does not record the original parent. Check that this is it.`;
    const { root, cluster, exportedAtMs } = origin;
    const clusterText = cluster ? ` from ${escapeInvisible(cluster)}` : "";
    const resetButton = html`<button type="button" class="link" @click=${() => this.destination.setPath(root)}>
      Use the original path
    </button>`;
    return html`${exportedAtMs === null ? nothing : `Exported${clusterText}, ${formatPointInTime(exportedAtMs, this.view.serverNow)}.`}
    ${root === this.destination.path ? nothing : resetButton}`;
  }
}
