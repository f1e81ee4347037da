import { Task, TaskStatus } from "@lit/task";
import { Zip, ZipPassThrough } from "fflate";
import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import { escapeInvisible, renderZnodePath } from "../../format/names";
import { formatBytes, formatCount, pluralize } from "../../format/numbers";
import { joinPath } from "../../format/paths";
import { formatPointInTime } from "../../format/times";
import { Dialog } from "../../ui/dialog";
import { form, formButtons, note, pathHeading } from "../../ui/form";
import { textField } from "../../ui/form_fields";
import { DestinationField } from "./dry_run_form";
import {
  type ExportOrigin,
  MAX_ZIP_EXPANDED_BYTES,
  MAX_ZIP_ZNODES,
  OMITTED_FILE,
  readExportOrigin,
  suggestDestination,
} from "./export_file";
import { ReviewDialog } from "./review_dialog";
import { isZip, listZippedFiles } from "./zip_reader";

/** What the user has chosen. `file` is what is sent, so for a directory it is a zip that the browser has made. */
type ImportSource = { file: File; label: string } & (
  { kind: "export"; origin: ExportOrigin | null } | { kind: "zip" | "directory"; filePaths: readonly string[] }
);

/** Imports an export file, a zip or a directory. It always starts with a dry run. */
@customElement("zs-import-dialog")
export class ImportDialog extends Dialog {
  readonly kind = "import";

  /** The chosen file, or the files of the chosen directory. */
  @state() private files: readonly File[] = [];
  /** The directory within the zip whose contents are uploaded, or "" for the whole zip. */
  @state() private zipDirectory = "";

  private readonly destination: DestinationField;
  private readonly reading = new Task(this, {
    args: () => [this.files] as const,
    task: ([files]) => readSource(files),
    onComplete: (source) => {
      if (this.destination.isEdited) return;
      const origin = source?.kind === "export" && source.origin;
      this.destination.setPath(origin ? suggestDestination(origin, this.path) : this.path);
    },
  });

  constructor(private readonly path: string) {
    super();
    this.destination = new DestinationField(this, { initialPath: path, permission: "subtree.import" });
  }

  override get isDirty(): boolean {
    return this.files.length > 0;
  }

  private get source(): ImportSource | null {
    return this.reading.status === TaskStatus.COMPLETE ? this.reading.value! : null;
  }

  protected override render(): TemplateResult {
    const { source, reading, destination } = this;
    const fields = html`${pathHeading("Import into", this.path)}
      <div class="payload payload-file" @change=${this.selectFiles}>
        <label class="btn-quiet">Choose a file<input type="file" class="visually-hidden" autofocus /></label>
        <label class="btn-quiet">Choose a directory<input type="file" class="visually-hidden" webkitdirectory /></label>
        <span role="status">${escapeInvisible(source?.label ?? "")}</span>
      </div>
      ${reading.status === TaskStatus.ERROR ? note("problem", (reading.error as Error).message) : nothing}
      ${source ? this.renderDestination(source) : note("plain", "A file can be a zip, or an export from Zooscope, zkui or ZooNavigator.")}`;
    const isValid = source !== null && destination.error === "";
    const buttons = formButtons({
      label: "Dry run",
      pendingLabel: reading.status === TaskStatus.PENDING && this.isDirty ? "Reading…" : "",
      disabled: !isValid,
      onCancel: this.services.dialogs.requestClose,
    });
    return form(html`${fields} ${buttons}`, () => (isValid ? this.openReview(source) : undefined));
  }

  private readonly selectFiles = (event: Event): void => {
    const input = event.target as HTMLInputElement;
    this.files = [...(input.files ?? [])];
    this.zipDirectory = "";
    // Otherwise, choosing the same file again after editing it would not fire `change`.
    input.value = "";
  };

  private openReview({ kind, file }: ImportSource): void {
    const { path } = this.destination;
    const review =
      kind === "export"
        ? new ReviewDialog("import", { path, parents: true }, { file, form: this })
        : new ReviewDialog("upload", { path, directory: this.zipDirectory }, { file, form: this });
    this.services.dialogs.open(review);
  }

  private renderDestination(source: ImportSource): TemplateResult {
    const { path, error } = this.destination;
    const directoryField = textField({
      label: "Directory in the zip",
      value: this.zipDirectory,
      hint: "Such as conf. Leave empty for the whole zip.",
      onInput: (value) => (this.zipDirectory = value),
    });
    const ignored = source.kind === "directory" ? "Dot files and empty directories" : "Dot files";
    const hint = source.kind === "export" ? this.renderOrigin(source.origin) : `${ignored} are ignored.`;
    const first = error ? null : this.findFirstZnode(source);
    const landing =
      first &&
      html`${renderZnodePath(first.sourcePath)} becomes
        <b>${renderZnodePath(first.relativePath ? joinPath(path, first.relativePath) : path)}</b>`;
    return html`${source.kind === "zip" ? directoryField : nothing} ${this.destination.render({ hint, error })}
    ${landing ? note("plain", landing) : nothing}`;
  }

  /** Returns the first znode's path in the source, and its path relative to the destination, if they are known. */
  private findFirstZnode(source: ImportSource): { sourcePath: string; relativePath: string } | null {
    if (source.kind === "export") {
      if (!source.origin) return null;
      const { root, firstPath } = source.origin;
      return { sourcePath: firstPath, relativePath: firstPath.slice(root.length).replace(/^\//, "") };
    }
    const prefix = [...this.zipDirectory.split("/").filter(Boolean), ""].join("/");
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

/** Recognizes a file by its content, whatever its name is. Returns null if nothing was chosen. */
async function readSource(files: readonly File[]): Promise<ImportSource | null> {
  const [file] = files;
  if (!file) return null;
  if (file.webkitRelativePath) {
    const zip = await createDirectoryZip(files);
    const label = `${file.webkitRelativePath.split("/")[0]}, ${pluralize(files.length, "file")}`;
    return { kind: "directory", file: zip, label, filePaths: await listZippedFiles(zip) };
  }
  const label = `${file.name}, ${formatBytes(file.size)}`;
  if (await isZip(file)) return { kind: "zip", file, label, filePaths: await listZippedFiles(file) };
  return { kind: "export", file, label, origin: await readExportOrigin(file) };
}

/** Zips the contents of a directory, without dot files such as those in `.git`. Throws if it is too large. */
async function createDirectoryZip(files: readonly File[]): Promise<File> {
  const filesByPath = new Map<string, File>();
  let totalBytes = 0;
  for (const file of files) {
    // The first segment is the name of the chosen directory.
    const segments = file.webkitRelativePath.split("/").slice(1);
    const path = segments.join("/");
    // `OMITTED_FILE` is the only dot file to keep. It lists the znodes that the upload must not delete.
    if (path !== OMITTED_FILE && segments.some((segment) => segment.startsWith("."))) continue;
    filesByPath.set(path, file);
    totalBytes += file.size;
  }
  if (filesByPath.size > MAX_ZIP_ZNODES || totalBytes > MAX_ZIP_EXPANDED_BYTES) {
    const limits = `${formatCount(MAX_ZIP_ZNODES)} files and ${formatBytes(MAX_ZIP_EXPANDED_BYTES)}`;
    throw new Error(`The directory is too large. An upload can have at most ${limits}.`);
  }
  const chunks: BlobPart[] = [];
  const zip = new Zip((error, chunk) => {
    if (error) throw error;
    chunks.push(chunk as Uint8Array<ArrayBuffer>);
  });
  for (const [path, file] of filesByPath) {
    const entry = new ZipPassThrough(path);
    zip.add(entry);
    entry.push(new Uint8Array(await file.arrayBuffer()), true);
  }
  zip.end();
  return new File(chunks, "directory.zip");
}
