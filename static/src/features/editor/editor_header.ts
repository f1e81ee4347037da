import { html, nothing, type TemplateResult } from "lit";
import { live } from "lit/directives/live.js";
import { TEXT_DECODER_PREFIX } from "../../api/decoded_data";
import { renderEscaped } from "../../format/names";
import { pluralize } from "../../format/numbers";
import { type VersionedData, wasRecreated } from "./edit_session";
import type { OpenedValue } from "./editable_value";
import type { EditorController } from "./editor_controller";
import { describeEncodings } from "./encodings";
import { FORMATTABLE_SYNTAXES } from "./format_text";
import { type Syntax, SYNTAX_LABELS, SYNTAXES } from "./syntax";
import { describeLayout } from "./text_layout";

/** Renders the title, a summary of the value, and the toolbar. */
export function renderEditorHeader(editor: EditorController): TemplateResult {
  const { path, codeEditor, openedValue } = editor;
  const isReviewing = editor.review !== null;
  return html`<header class="edit-head">
    <h2 id="edit-title">${isReviewing ? "Save" : "Edit"} <bdi class="edit-path">${renderEscaped(path)}</bdi></h2>
    <p class="edit-summary">${summarize(editor)}</p>
    ${codeEditor && openedValue && !isReviewing ? renderToolbar(editor, codeEditor.syntax, openedValue) : nothing}
  </header>`;
}

/** Returns a line such as "Version 3 · UTF-8 · 12 bytes". */
function summarize({ session, openedValue, keepsEncodings, byteLength }: EditorController): string {
  const { base, conflict } = session;
  if (!base || !openedValue) return "";
  if (conflict) return summarizeConflict(conflict, base);
  // `encodings` are layers such as gzip, which are removed for editing. `layout` describes the text, such as its line
  // endings, and is null for binary data.
  const { encodings, layout } = openedValue;
  const isSavedEncoded = keepsEncodings && encodings.length > 0;
  // A charset other than UTF-8 is one of the `encodings`, so `describeEncodings` already names it.
  const isSavedInOtherCharset = isSavedEncoded && encodings.some(({ name }) => name.startsWith(TEXT_DECODER_PREFIX));
  const parts = [`Version ${base.version}`];
  if (encodings.length) parts.push(describeEncodings(encodings) + (keepsEncodings ? "" : " (removed on save)"));
  parts.push(layout ? describeLayout(layout, isSavedInOtherCharset ? "text" : "UTF-8") : "bytes");
  // `byteLength` assumes UTF-8, so it would be wrong for another charset.
  if (byteLength !== null && !isSavedInOtherCharset)
    parts.push(pluralize(byteLength, "byte") + (isSavedEncoded ? " decoded" : ""));
  return parts.join(" · ");
}

/** `base` is the version that the user edited, and `conflict` is the one that another client has written since. */
function summarizeConflict(conflict: VersionedData, base: VersionedData): string {
  if (!wasRecreated(conflict, base))
    return `The znode is now at version ${conflict.version}. You edited version ${base.version}.`;
  return (
    `The znode was deleted and re-created. It is now at version ${conflict.version}, ` +
    `and you edited version ${base.version} of the original.`
  );
}

function renderToolbar(editor: EditorController, syntax: Syntax, { encodings }: OpenedValue): TemplateResult {
  const isBusy = editor.session.phase !== "editing";
  const selectSyntax = (event: Event) => editor.setSyntax((event.target as HTMLSelectElement).value as Syntax);
  const syntaxOptions = SYNTAXES.map(
    (option) => html`<option value=${option} ?selected=${option === syntax}>${SYNTAX_LABELS[option]}</option>`,
  );
  const formatButton = html`<button
    type="button"
    class="btn-quiet"
    ?disabled=${isBusy || editor.isFormatting}
    @click=${() => void editor.format()}
  >
    Format
  </button>`;
  const oneLineOption = renderCheckbox("Save on one line", {
    isChecked: editor.savesOnOneLine,
    isDisabled: isBusy,
    onChange: (isChecked) => editor.setSavesOnOneLine(isChecked),
  });
  const encodingOption = renderCheckbox(`Re-encode as ${describeEncodings(encodings)}`, {
    isChecked: editor.keepsEncodings,
    isDisabled: isBusy,
    onChange: (isChecked) => editor.setKeepsEncodings(isChecked),
  });
  return html`<div class="edit-tools">
    <label class="edit-syntax">
      <span>Syntax</span>
      <select class="znode-select" .value=${live(syntax)} ?disabled=${isBusy} @change=${selectSyntax}>
        ${syntaxOptions}
      </select>
    </label>
    ${FORMATTABLE_SYNTAXES.includes(syntax) ? formatButton : nothing} ${syntax === "json" ? oneLineOption : nothing}
    ${encodings.length ? encodingOption : nothing}
  </div>`;
}

interface CheckboxOptions {
  isChecked: boolean;
  isDisabled: boolean;
  onChange: (isChecked: boolean) => void;
}

function renderCheckbox(label: string, { isChecked, isDisabled, onChange }: CheckboxOptions): TemplateResult {
  const handleChange = (event: Event) => onChange((event.target as HTMLInputElement).checked);
  return html`<label class="edit-option">
    <input type="checkbox" .checked=${live(isChecked)} ?disabled=${isDisabled} @change=${handleChange} />
    ${label}
  </label>`;
}
