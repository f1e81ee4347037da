import { html, nothing, type TemplateResult } from "lit";
import { MAX_DATA_BYTES } from "../../api/limits";
import { formatCount } from "../../format/numbers";
import { formatTimeAgo, formatTimeOfDay } from "../../format/times";
import { copyToClipboard } from "../../ui/clipboard";
import { icon } from "../../ui/icons";
import type { EditSession } from "./edit_session";
import type { EditorController } from "./editor_controller";

const STORAGE_FULL_MESSAGE = "The draft could not be saved because browser storage is full.";

/** Renders the notes above the text: the restored draft, concurrent changes and errors. */
export function renderEditorNotices(editor: EditorController): TemplateResult {
  const { session, changes, metadata } = editor;
  const { problem } = session;
  return html`<div class="edit-notes">
    ${renderRestoredDraft(editor)} ${metadata?.notice ? renderNotice("plain", metadata.notice) : nothing}
    ${session.isDeleted ? renderDeleted(editor) : renderRemoteChange(session)}
    ${problem ? renderNotice("problem", html`<b>${problem.message}</b> ${problem.hint ?? ""}`) : nothing}
    ${renderUnknownSave(session)}
    ${changes.isDraftStorageFull && changes.isDirty ? renderNotice("plain", STORAGE_FULL_MESSAGE) : nothing}
    ${renderSizeLimit(editor)}
  </div>`;
}

function renderRestoredDraft(editor: EditorController): TemplateResult | typeof nothing {
  const { restoredDraft: draft, session } = editor;
  if (!draft || session.phase === "opening" || session.conflict) return nothing;
  return renderNotice(
    "plain",
    `Restored your draft from ${formatTimeOfDay(draft.editedAtMs)}, based on version ${draft.base.version}.`,
    renderLink("Discard draft", () => editor.discardDraft()),
  );
}

function renderDeleted(editor: EditorController): TemplateResult {
  // `acl` is null if the old ACL cannot be restored. The znode would then be re-created with the open ACL.
  const aclWarning = editor.session.acl ? "" : " If you re-create it, any client can modify it until you set its ACL.";
  const copyText = async () => {
    const wasCopied = await copyToClipboard(editor.text);
    editor.footer.showMessage(wasCopied ? "Copied." : "The browser denied access to the clipboard.");
  };
  const canCreate = editor.services.permissions.paths.allows("znode.create", editor.path);
  return renderNotice(
    "problem",
    html`<b>This znode was deleted.</b> Your edits are preserved.${aclWarning}`,
    renderLink("Copy text", copyText),
    canCreate ? renderLink("Re-create znode", () => editor.saveWorkflow.recreate()) : nothing,
  );
}

function renderRemoteChange(session: EditSession): TemplateResult | typeof nothing {
  if (!session.remoteChange) return nothing;
  const { version, isRecreated, noticedAtMs } = session.remoteChange;
  const headline = isRecreated ? `Deleted and re-created, now at version ${version}` : `Changed to version ${version}`;
  return renderNotice(
    "unknown",
    html`<b>${headline}</b>, ${formatTimeAgo(Math.max(0, Date.now() - noticedAtMs))}.`,
    renderLink(session.conflict ? "Show conflict" : "Show diff", () => session.loadConflict()),
  );
}

function renderUnknownSave(session: EditSession): TemplateResult | typeof nothing {
  if (!session.unknownSave) return nothing;
  return renderNotice(
    "unknown",
    html`<b>The outcome of this save is unknown.</b> ${session.unknownSave}`,
    renderLink("Show the current version", () => session.loadConflict()),
  );
}

/** Warns if the value is too large to save. */
function renderSizeLimit(editor: EditorController): TemplateResult | typeof nothing {
  const { byteLength } = editor.changes;
  const { metadata, keepsEncodings } = editor;
  // Text that was decoded for editing, for example from gzip, has an unknown size until it is encoded again on save.
  const willBeEncoded = keepsEncodings && Boolean(metadata?.encodings.length);
  if (willBeEncoded) return nothing;
  const isTooLarge = byteLength !== null && byteLength > MAX_DATA_BYTES;
  if (!isTooLarge) return nothing;
  const advice = `The editor’s limit is ${formatCount(MAX_DATA_BYTES)} bytes. Use an import for larger values.`;
  return renderNotice("problem", html`<b>The data is ${formatCount(byteLength)} bytes.</b> ${advice}`);
}

/** The tone selects the style: "plain" for information, "problem" for an error, and "unknown" for a warning. */
function renderNotice(tone: "plain" | "problem" | "unknown", content: unknown, ...links: unknown[]): TemplateResult {
  return html`<div class="note" data-tone=${tone} role=${tone === "plain" ? "note" : "status"}>
    ${icon(tone === "plain" ? "i-info" : "i-warn")}<span>${content}</span>${links}
  </div>`;
}

function renderLink(label: string, onClick: () => unknown): TemplateResult {
  return html`<button type="button" class="link" @click=${onClick}>${label}</button>`;
}
