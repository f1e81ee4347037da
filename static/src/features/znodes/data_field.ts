// The field for the data of a new znode, which is typed or read from a file.
import { html, type TemplateResult } from "lit";
import { live } from "lit/directives/live.js";
import { LARGER_VALUE_ADVICE, MAX_DATA_BYTES } from "../../api/client";
import { toBase64 } from "../../format/bytes";
import { escapeInvisible } from "../../format/names";
import { formatCount, pluralize } from "../../format/numbers";

export type InputFormat = "text" | "json" | "hex" | "base64" | "file";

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
      case "json":
        return getJsonError(this.text);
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

function getJsonError(text: string): string {
  if (text.trim() === "") return "Enter a JSON value, such as {}.";
  try {
    JSON.parse(text);
    return "";
  } catch (error) {
    return `This is not valid JSON: ${(error as Error).message}.`;
  }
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

const FORMATS: readonly InputFormat[] = ["text", "json", "hex", "base64", "file"];
const PLACEHOLDERS = { text: "", json: `{"key": "value"}`, hex: "de ad be ef", base64: "aGVsbG8=", file: "" };

/** The hint names only the default limit, because Zooscope cannot find out the servers' actual limit in advance. */
const LIMIT_HINT = "ZooKeeper accepts about 1 MiB by default (jute.maxbuffer).";

type ChangeHandler = (input: DataInput) => void;

/** Renders the field for the data of a new znode. */
export function renderDataField(input: DataInput, onChange: ChangeHandler): TemplateResult {
  const { text, file, size } = input;
  const isFile = input.format === "file";
  const isEmpty = isFile ? file === null : text === "";
  // No error is shown until the user has entered something.
  const error = isEmpty ? "" : input.error;
  const sizeText = size === 0 ? "No data" : pluralize(size, "byte");
  const hint = isFile && isEmpty ? LIMIT_HINT : `${sizeText}. ${LIMIT_HINT}`;
  const formatButtons = FORMATS.map(
    (format) =>
      html`<button
        type="button"
        aria-pressed=${format === input.format}
        @click=${() => onChange(new DataInput(format, text, file))}
      >
        ${format === "json" ? "JSON" : format}
      </button>`,
  );
  return html`<fieldset class="payload">
    <legend>Data</legend>
    <div class="segments payload-formats" role="group" aria-label="Input format">${formatButtons}</div>
    ${isFile ? renderFileInput(input, onChange) : renderTextArea(input, error !== "", onChange)}
    <p class="field-message" id="payload-hint" aria-live="polite" data-invalid=${error !== ""}>${error || hint}</p>
  </fieldset>`;
}

function renderFileInput({ text, file }: DataInput, onChange: ChangeHandler): TemplateResult {
  const handleChange = async (event: Event): Promise<void> => {
    const selectedFile = (event.target as HTMLInputElement).files?.[0];
    if (selectedFile) onChange(new DataInput("file", text, await readInputFile(selectedFile)));
  };
  return html`<label class="payload-file">
    <input type="file" aria-label="Data file" @change=${handleChange} />
    <span>${file ? escapeInvisible(file.name) : "No file selected."}</span>
  </label>`;
}

function renderTextArea(
  { format, text, file }: DataInput,
  isInvalid: boolean,
  onChange: ChangeHandler,
): TemplateResult {
  return html`<textarea
    rows="4"
    aria-label="Data"
    spellcheck="false"
    placeholder=${PLACEHOLDERS[format]}
    .value=${live(text)}
    aria-invalid=${isInvalid}
    aria-describedby="payload-hint"
    @input=${(event: Event) => onChange(new DataInput(format, (event.target as HTMLTextAreaElement).value, file))}
  ></textarea>`;
}
