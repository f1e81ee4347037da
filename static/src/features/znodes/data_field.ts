// The field for the data of a new znode, which is typed or read from a file.
import { Task } from "@lit/task";
import { html, nothing, type ReactiveController, type TemplateResult } from "lit";
import { LARGER_VALUE_ADVICE, MAX_DATA_BYTES, type Outcome } from "../../api/client";
import { toBase64 } from "../../format/bytes";
import { findDeclaredCharset, guessSyntax } from "../../format/content";
import { escapeInvisible } from "../../format/names";
import { formatCount, pluralize } from "../../format/numbers";
import type { AppComponent } from "../../ui/app_component";
import type { FieldEditor, FieldIssue, FieldSyntax } from "../../ui/editor_launcher";

export type InputFormat = "text" | "hex" | "base64" | "file";

interface InputFile {
  name: string;
  size: number;
  base64: string;
}

/** The data that the user has entered for a new znode. Instances are immutable, so a value is validated only once. */
export class DataInput {
  /** The size of the data in bytes. */
  readonly size: number;
  /** Why the data is invalid, or "" if it is valid. */
  readonly error: string;

  constructor(
    readonly format: InputFormat = "text",
    readonly text = "",
    readonly file: InputFile | null = null,
  ) {
    this.size = this.measure();
    this.error = this.getSyntaxError() || getSizeError(this.size);
  }

  /** The data for the request. JSON is sent as text, because parsing it would round large numbers. */
  get requestData(): { encoding: "text" | "hex" | "base64"; value: string } {
    const { format, text, file } = this;
    if (format === "file") return { encoding: "base64", value: file?.base64 ?? "" };
    if (format === "hex" || format === "base64") return { encoding: format, value: stripWhitespace(text) };
    return { encoding: "text", value: text };
  }

  private measure(): number {
    switch (this.format) {
      case "file":
        return this.file?.size ?? 0;
      case "hex":
        return Math.floor(stripWhitespace(this.text).length / 2);
      case "base64":
        // Four base64 characters encode three bytes.
        return Math.floor((stripWhitespace(this.text).replace(/=+$/, "").length * 3) / 4);
      default:
        return new TextEncoder().encode(this.text).length;
    }
  }

  private getSyntaxError(): string {
    switch (this.format) {
      case "hex":
        return getHexError(this.text);
      case "base64":
        return getBase64Error(this.text);
      case "file":
        return this.file ? "" : "Choose a file.";
      case "text":
        // With the `u` flag, \p{Cs} matches only surrogates that are not part of a pair.
        if (!/\p{Cs}/u.test(this.text)) return "";
        return "The text contains an unpaired surrogate, which cannot be encoded as UTF-8.";
    }
  }
}

/** Reads a file. If it is too large to send, only its name and size are returned, and `base64` is "". */
export async function readInputFile(file: File): Promise<InputFile> {
  const base64 = file.size > MAX_DATA_BYTES ? "" : toBase64(new Uint8Array(await file.arrayBuffer()));
  return { name: file.name, size: file.size, base64 };
}

function getSizeError(size: number): string {
  if (size <= MAX_DATA_BYTES) return "";
  const limit = `The limit here is ${formatCount(MAX_DATA_BYTES)} bytes.`;
  return `The data is ${pluralize(size, "byte")}. ${limit} ${LARGER_VALUE_ADVICE}`;
}

function getHexError(text: string): string {
  const invalid = /[^0-9a-f\s]/i.exec(text);
  if (invalid) return `'${invalid[0]}' is not a hex digit (position ${invalid.index + 1}).`;
  return stripWhitespace(text).length % 2 !== 0 ? "A hex digit is missing. Each byte has two." : "";
}

function getBase64Error(text: string): string {
  const invalid = /[^0-9a-z+/=\s]/i.exec(text);
  if (invalid) return `'${invalid[0]}' is not allowed in base64 (position ${invalid.index + 1}).`;
  const digits = stripWhitespace(text);
  return digits.length % 4 === 0 && /^[^=]*={0,2}$/.test(digits) ? "" : "The base64 text is incomplete.";
}

function stripWhitespace(text: string): string {
  return text.replace(/\s+/g, "");
}

const FORMATS: readonly InputFormat[] = ["text", "hex", "base64", "file"];

/** The hint names only the default limit, because Zooscope cannot find out the servers' actual limit in advance. */
const LIMIT_HINT = "ZooKeeper accepts about 1 MiB by default (jute.maxbuffer).";
const LARGE_DATA_BYTES = 500_000;

/** The field for the data of a new znode. */
export class DataField implements ReactiveController {
  input = new DataInput();
  /** The first syntax error, or "". The user can insist, because ZooKeeper accepts any bytes. */
  syntaxWarning = "";
  private editor: FieldEditor | null = null;
  private readonly editorClass;

  constructor(
    private readonly host: AppComponent,
    private readonly getName: () => string,
  ) {
    host.addController(this);
    this.editorClass = new Task(host, { args: () => [], task: async () => host.services.editor.loadField?.() });
  }

  private get syntax(): FieldSyntax {
    const { format, text } = this.input;
    if (format !== "text") return format === "hex" ? "hex" : "text";
    return guessSyntax(this.getName(), text);
  }

  /** Returns the data for the request, in the encoding that it declares. Fails on a syntax error, unless it is ignored. */
  async prepare({ ignoreIssues = false }): Promise<Outcome<DataInput["requestData"]>> {
    // Enter can come before the editor has loaded.
    await this.editorClass.taskComplete.catch(() => {});
    await this.host.updateComplete;
    const { input, editor } = this;
    if (editor && !ignoreIssues) {
      editor.setSyntax(this.syntax);
      this.showIssues(await editor.findIssues());
      if (this.syntaxWarning) return { ok: false, error: null, value: {} };
    }
    if (input.format !== "text" || !findDeclaredCharset(input.text))
      return { ok: true, error: null, value: input.requestData };
    const body = { text: input.text, as: "xml" } as const;
    const outcome = await this.host.services.api.request("POST", "/api/encode", { body });
    return outcome.ok ? { ...outcome, value: { encoding: "base64", value: outcome.value.data } } : outcome;
  }

  private readonly showIssues = ([issue]: readonly FieldIssue[]): void => {
    this.syntaxWarning = issue ? `Line ${issue.line}: ${issue.message}` : "";
    this.host.requestUpdate();
  };

  hostUpdated(): void {
    const Editor = this.editorClass.value;
    if (!Editor || !this.host.isConnected) return;
    const { syntax } = this;
    this.editor ??= new Editor(this.host.querySelector(".payload-editor")!, {
      text: this.input.text,
      syntax,
      eol: "\n",
      onChange: () => {
        this.syntaxWarning = "";
        this.update({ text: this.editor!.text });
      },
      onValidate: this.showIssues,
    });
    if (this.editor.syntax !== syntax) this.editor.setSyntax(syntax);
  }

  hostDisconnected(): void {
    this.editor?.destroy();
    this.editor = null;
  }

  render(createAnyway: () => void): TemplateResult {
    const { format, size } = this.input;
    const isFile = format === "file";
    const loadError = this.editorClass.error ? "The editor could not be loaded. Reload the page." : "";
    const error = this.input.error || this.syntaxWarning || loadError;
    const hint = `${pluralize(size, "byte")}. ${size > LARGE_DATA_BYTES ? LIMIT_HINT : ""}`;
    return html`<fieldset class="payload">
      <legend>Data</legend>
      <div class="payload-editor" ?hidden=${isFile}></div>
      ${isFile ? this.renderFileInput() : nothing}
      <p class="field-message" aria-live="polite" data-invalid=${error !== ""}>${error || hint}</p>
      ${this.syntaxWarning && !this.input.error ? html`<button type="button" class="btn-small" @click=${createAnyway}>Create anyway</button>` : nothing}
    </fieldset>`;
  }

  renderFormats(): TemplateResult {
    const buttons = FORMATS.map(
      (format) =>
        html`<button type="button" aria-pressed=${format === this.input.format} @click=${() => this.update({ format })}>
          ${format}
        </button>`,
    );
    return html`<fieldset class="payload">
      <legend>Input format</legend>
      <div class="segments payload-formats">${buttons}</div>
    </fieldset>`;
  }

  private renderFileInput(): TemplateResult {
    const handleChange = async (event: Event): Promise<void> => {
      const selectedFile = (event.target as HTMLInputElement).files?.[0];
      if (selectedFile) this.update({ file: await readInputFile(selectedFile) });
    };
    return html`<label class="payload-file">
      <input type="file" aria-label="Data file" @change=${handleChange} />
      <span>${escapeInvisible(this.input.file?.name ?? "")}</span>
    </label>`;
  }

  private update({ format = this.input.format, text = this.input.text, file = this.input.file }): void {
    this.input = new DataInput(format, text, file);
    this.host.requestUpdate();
  }
}
