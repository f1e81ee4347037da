// The part of the reconfiguration dialog that adds a server. The draft holds the dialog's unsaved edits, and every
// change calls `onEdit` with a new copy of it.
import { html, type TemplateResult } from "lit";
import type { Preview } from "../../api/endpoints";
import { escapeInvisible } from "../../format/names";
import { note } from "../../ui/form";
import { type Choice, radioGroup, textField } from "../../ui/form_fields";
import { icon } from "../../ui/icons";
import {
  createNewServer,
  getFieldError,
  type MemberRole,
  type NewServerField,
  type NewServerInput,
  withFieldValue,
} from "./new_server";
import type { ReconfigDraft } from "./reconfig_draft";

const ROLE_CHOICES: Choice<MemberRole>[] = [
  { value: "participant", label: "Participant", description: "Votes and counts toward the quorum." },
  { value: "observer", label: "Observer", description: "Serves clients but does not vote." },
];

/** Renders the fields of the draft's new server, or a button that adds one. */
export function renderNewServer(
  draft: ReconfigDraft,
  preview: Preview,
  onEdit: (draft: ReconfigDraft) => void,
): TemplateResult {
  const { newServer } = draft.edits;
  return newServer ? renderFields(newServer, draft, preview, onEdit) : renderAddButton(draft, onEdit);
}

function renderAddButton(draft: ReconfigDraft, onEdit: (draft: ReconfigDraft) => void): TemplateResult {
  const add = () => onEdit(draft.with({ newServer: createNewServer(draft.members) }));
  return html`<button type="button" class="btn-small reconfig-add" @click=${add}>${icon("i-plus")}Add server</button>`;
}

function renderFields(
  server: NewServerInput,
  draft: ReconfigDraft,
  preview: Preview,
  onEdit: (draft: ReconfigDraft) => void,
): TemplateResult {
  const update = (newServer: NewServerInput) => onEdit(draft.with({ newServer }));
  // `force` is the "Add anyway" checkbox for a new server that does not respond. It is reset with the server.
  const discard = () => onEdit(draft.with({ newServer: null, force: false }));
  const renderField = (field: NewServerField, label: string, hint: string) =>
    textField({
      label,
      hint,
      value: server.values[field],
      error: server.editedFields.has(field) ? getFieldError(server, field) : "",
      autofocus: field === "host",
      onInput: (value) => update(withFieldValue(server, field, value)),
    });
  // The backend previews only a valid draft. The new server's status has a message such as "is a follower, in sync".
  const status = draft.isValid ? preview.member_status[server.values.id] : undefined;
  const statusNote = status
    ? html`<p class="reconfig-status">
        ${icon(status.in_sync ? "i-check" : "i-warn")}It ${escapeInvisible(status.message)}.
      </p>`
    : note("plain", "Start the new server first. Its configuration must list the current members and itself.");
  return html`<fieldset class="reconfig-new-server">
    <legend>New server</legend>
    <div class="reconfig-fields">
      ${renderField("host", "Host", "Must be reachable from the other servers.")}
      ${renderField("id", "Server ID", "The value in myid.")} ${renderField("client", "Client port", "For clients.")}
      ${renderField("quorum", "Quorum port", "For followers.")}
      ${renderField("election", "Election port", "For elections.")}
    </div>
    ${radioGroup("role", "Role", server.role, ROLE_CHOICES, (role) => update({ ...server, role }))} ${statusNote}
    <button type="button" class="btn-text" @click=${discard}>Discard new server</button>
  </fieldset>`;
}
