import { Task, TaskStatus } from "@lit/task";
import { Zip, ZipPassThrough } from "fflate";
import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import { escapeInvisible } from "../../format/names";
import { formatBytes, formatCount, pluralize } from "../../format/numbers";
import { Dialog } from "../../ui/dialog";
import { note, pathHeading } from "../../ui/form";
import { type Choice, fileField, radioGroup, textField } from "../../ui/form_fields";
import { DestinationField, renderReviewForm } from "./dry_run_form";
import { MAX_ZIP_EXPANDED_BYTES, MAX_ZIP_ZNODES, OMITTED_FILE } from "./export_file";
import { ReviewDialog } from "./review_dialog";

type UploadSource = "directory" | "zip";

const SOURCES: readonly Choice<UploadSource>[] = [
  { value: "directory", label: "directory", description: "Browsers omit empty directories." },
  { value: "zip", label: "zip", description: "For example, a zip that you exported and edited." },
];

/** Uploads a directory or a zip to a subtree. It always starts with a dry run. */
@customElement("zs-upload-dialog")
export class UploadDialog extends Dialog {
  readonly kind = "import";

  @state() private source: UploadSource = "directory";
  /** The zip, or the files of the directory. */
  @state() private files: readonly File[] = [];
  /** The directory within the zip whose contents are uploaded, or "" for the whole zip. */
  @state() private zipDirectory = "";

  private readonly destination: DestinationField;
  /** The zip to upload. A directory is zipped in the browser. */
  private readonly zip = new Task(this, {
    args: () => [this.source, this.files] as const,
    task: ([source, files]) =>
      source === "directory" && files.length ? createDirectoryZip(files) : (files[0] ?? null),
  });

  constructor(private readonly path: string) {
    super();
    this.destination = new DestinationField(this, { initialPath: path, permission: "subtree.import" });
  }

  override get isDirty(): boolean {
    return this.files.length > 0;
  }

  protected override render(): TemplateResult {
    const selectSource = (source: UploadSource): void => {
      this.source = source;
      this.files = [];
    };
    const fields = html`${pathHeading("Upload to", this.path)}
    ${radioGroup("source", "Source", this.source, SOURCES, selectSource)}
    ${this.source === "zip" ? this.renderZipFields() : this.renderDirectoryField()}
    ${this.destination.render({ hint: "Each file becomes a znode under this path. Dot files are ignored." })}`;
    const isReading = this.zip.status === TaskStatus.PENDING && this.files.length > 0;
    return renderReviewForm(this, fields, {
      isValid: () =>
        this.zip.status === TaskStatus.COMPLETE && Boolean(this.zip.value) && this.destination.error === "",
      openReview: () => this.openReview(),
      pendingLabel: isReading ? "Reading…" : "",
    });
  }

  private openReview(): void {
    const parameters = { path: this.destination.path, directory: this.source === "zip" ? this.zipDirectory : "" };
    this.services.dialogs.open(new ReviewDialog("upload", parameters, { file: this.zip.value!, form: this }));
  }

  private renderZipFields(): TemplateResult {
    return html`<div class="payload">
        ${fileField("Zip to upload", this.files[0] ?? null, (file) => (this.files = file ? [file] : []))}
      </div>
      ${textField({
        label: "Directory in the zip",
        value: this.zipDirectory,
        hint: "Upload only the contents of this directory, such as conf. Leave empty for the whole zip.",
        onInput: (value) => (this.zipDirectory = value),
      })}`;
  }

  private renderDirectoryField(): TemplateResult {
    const { files, zip } = this;
    const name = escapeInvisible(files[0]?.webkitRelativePath.split("/")[0] ?? "");
    const selectFiles = (event: Event) => (this.files = [...((event.target as HTMLInputElement).files ?? [])]);
    // Clear the input on each click, so that choosing the same directory again after editing it fires `change`.
    const clear = (event: Event) => ((event.target as HTMLInputElement).value = "");
    return html`<div class="payload">
        <label class="payload-file">
          <input type="file" webkitdirectory aria-label="Directory to upload" @click=${clear} @change=${selectFiles} />
          <span>${files.length ? `${name}, ${pluralize(files.length, "file")}` : "No directory selected."}</span>
        </label>
      </div>
      ${zip.status === TaskStatus.ERROR ? note("problem", (zip.error as Error).message) : nothing}`;
  }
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
