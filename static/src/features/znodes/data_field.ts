import { html, type TemplateResult } from "lit";
import { live } from "lit/directives/live.js";
import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import { DataInput, type InputFormat, readInputFile } from "./data_input";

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
