import { html, nothing, type TemplateResult } from "lit";
import { live } from "lit/directives/live.js";
import { TEXT_DECODER_PREFIX } from "../../api/decoded_data";
import { renderEscaped } from "../../format/names";
import { pluralize } from "../../format/numbers";
import { type VersionedData, wasRecreated } from "./versioned_data";
import type { ValueMetadata } from "./edit_buffer";
import type { EditorController } from "./editor_controller";
import { describeEncodings } from "./encodings";
import { FORMATTABLE_SYNTAXES } from "./format_text";
import { type Syntax, SYNTAX_LABELS, SYNTAXES } from "./syntax";
import { describeLayout } from "./text_layout";

/** Renders the title, a summary of the value, and the toolbar. */
export function renderEditorHeader(editor: EditorController): TemplateResult {
  const { path, codeEditor, metadata } = editor;
  const isReviewing = editor.saveWorkflow.review !== null;
  return html`<header class="edit-head">
    <h2 id="edit-title">${isReviewing ? "Save" : "Edit"} <bdi class="edit-path">${renderEscaped(path)}</bdi></h2>
    <p class="edit-summary">${summarize(editor)}</p>
    ${codeEditor && metadata && !isReviewing ? renderToolbar(editor, codeEditor.syntax, metadata) : nothing}
  </header>`;
}

/** Returns a line such as "Version 3 · UTF-8 · 12 bytes". */
function summarize(editor: EditorController): string {
  const { session, metadata } = editor;
  const { base, conflict } = session;
  if (!base || !metadata) return "";
  if (conflict) return summarizeConflict(conflict, base);
  return [`Version ${base.version}`, ...describeValue(editor, metadata)].join(" · ");
}

/**
 * Lists how the value will be saved, as in ["gzip", "UTF-8, CRLF line endings", "12 bytes decoded"]. `encodings` are
 * the layers, such as gzip, that were removed for editing.
 */
function describeValue({ keepsEncodings, changes }: EditorController, { encodings, layout }: ValueMetadata): string[] {
  const { byteLength } = changes;
  // `describeLayout` appends the text's properties, such as its line endings, to the label. Binary data has no layout.
  const describeContent = (label: string) => (layout ? describeLayout(layout, label) : "bytes");
  const describeSize = (suffix = "") => (byteLength === null ? [] : [pluralize(byteLength, "byte") + suffix]);
  if (encodings.length === 0) return [describeContent("UTF-8"), ...describeSize()];

  const encodingNames = describeEncodings(encodings);
  if (!keepsEncodings) return [`${encodingNames} (removed on save)`, describeContent("UTF-8"), ...describeSize()];

  // A charset other than UTF-8 counts as an encoding, so it is already named, and the label is just "text".
  // `byteLength` assumes UTF-8, so omit the size.
  const hasOtherCharset = encodings.some(({ name }) => name.startsWith(TEXT_DECODER_PREFIX));
  if (hasOtherCharset) return [encodingNames, describeContent("text")];

  return [encodingNames, describeContent("UTF-8"), ...describeSize(" decoded")];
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

function renderToolbar(editor: EditorController, syntax: Syntax, { encodings }: ValueMetadata): TemplateResult {
  const isBusy = editor.session.phase !== "editing";
  const selectSyntax = (event: Event) => editor.toolbar.setSyntax((event.target as HTMLSelectElement).value as Syntax);
  const syntaxOptions = SYNTAXES.map(
    (option) => html`<option value=${option} ?selected=${option === syntax}>${SYNTAX_LABELS[option]}</option>`,
  );
  const formatButton = html`<button
    type="button"
    class="btn-quiet"
    ?disabled=${isBusy || editor.toolbar.isFormatting}
    @click=${() => void editor.toolbar.format()}
  >
    Format
  </button>`;
  const oneLineOption = renderCheckbox("Save on one line", {
    isChecked: editor.savesOnOneLine,
    isDisabled: isBusy,
    onChange: (isChecked) => editor.toolbar.setSavesOnOneLine(isChecked),
  });
  const encodingOption = renderCheckbox(`Re-encode as ${describeEncodings(encodings)}`, {
    isChecked: editor.keepsEncodings,
    isDisabled: isBusy,
    onChange: (isChecked) => editor.toolbar.setKeepsEncodings(isChecked),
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
