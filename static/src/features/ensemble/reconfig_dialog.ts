// The dialog that changes the ensemble's membership. A draft holds its unsaved edits, and every edit makes a new copy.
import { Task, TaskStatus } from "@lit/task";
import { html, nothing, type TemplateResult } from "lit";
import { customElement, property, state } from "lit/decorators.js";
import { ref } from "lit/directives/ref.js";
import type { ReconfigPreview, Reconfigure, ServerSpec } from "../../api/endpoints";
import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import { isStandalone } from "../../format/servers";
import type { ErrorInfo, Quorum } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { AppComponent } from "../../ui/app_component";
import { IntervalController } from "../../ui/clock";
import { Dialog } from "../../ui/dialog";
import { FormController, messageDialog, note, errorNote, scrollIntoView } from "../../ui/form";
import { type Choice, radioGroup, textField } from "../../ui/form_fields";
import { icon } from "../../ui/icons";
import {
  createNewServer,
  getFieldError,
  type MemberChange,
  type MemberRole,
  type NewServerField,
  type NewServerInput,
  ReconfigDraft,
  withFieldValue,
} from "./reconfig_draft";
import "./reconfig_dialog.css";

const TITLE = "Reconfigure the ensemble";
const PREVIEW_DEBOUNCE_MS = 300;
/** The preview is refreshed periodically, because servers can fail or recover while the dialog is open. */
const PREVIEW_REFRESH_INTERVAL_MS = 3_000;

/** The edit with which the dialog opens: a new server, or the removal of the server with an ID. */
type InitialChange = "add" | { remove: string } | null;

/** Adds or removes servers or changes their roles, with a preview of the quorum before and after. */
@customElement("zs-reconfig-dialog")
export class ReconfigDialog extends Dialog {
  readonly kind = "reconfig";

  /** The configuration with the user's edits, or null until it has loaded. Each edit replaces the object. */
  @state() private draft: ReconfigDraft | null = null;
  /** The last successful preview. It can belong to an earlier draft. */
  @state() private preview: ReconfigPreview | null = null;
  /** Why the last request for a preview failed. */
  @state() private previewError: ErrorInfo | null = null;
  /** True from an edit until the preview of that edit has arrived. */
  @state() private isPreviewStale = false;
  private debounceTimer: ReturnType<typeof setTimeout> | undefined;

  /** Loads the current configuration, by requesting the preview of an empty change. */
  private readonly loadConfiguration = new Task(this, {
    args: () => [],
    task: () => this.requestPreview({}),
    onComplete: ({ ok, value, error }) => {
      this.previewError = error;
      this.form.setError(null);
      if (!ok) return;
      this.draft = new ReconfigDraft(value.version, value.before);
      this.preview = value;
      this.isPreviewStale = false;
      this.applyInitialChange(this.draft);
    },
  });

  private readonly loadPreview = new Task(this, {
    autoRun: false,
    task: async ([draft]: [ReconfigDraft]) => ({ draft, outcome: await this.requestPreview(draft.toRequest()) }),
    onComplete: ({ draft, outcome }) => {
      // Ignore the response if the user has edited the draft since the request.
      if (draft !== this.draft) return;
      // Without a new preview, what the last one said about each member may no longer be true.
      this.preview = outcome.ok ? outcome.value : this.preview && { ...this.preview, member_status: {} };
      this.previewError = outcome.error;
      this.isPreviewStale = false;
    },
  });

  private readonly form = new FormController(this, {
    describe: () => this.draft!.describe(),
    isValid: () => Boolean(this.draft?.hasChanges && this.draft.isValid && !this.isPreviewStale && !this.rejection),
    send: async () => {
      const outcome = await this.services.api.request("POST", "/api/ensemble/reconfig", {
        body: this.draft!.toRequest(),
      });
      if (!outcome.ok) {
        // A refusal suggests that the ensemble has changed since the preview.
        this.isPreviewStale = true;
        void this.loadPreview.run([this.draft!]);
      }
      return outcome;
    },
    onSuccess: ({ message }) => {
      this.close();
      this.services.toasts.add("done", `${this.draft!.describe()}: done.`, `${message}.`);
    },
  });

  constructor(private readonly initialChange: InitialChange = null) {
    super();
    new IntervalController(this, PREVIEW_REFRESH_INTERVAL_MS, () => {
      if (this.loadPreview.status !== TaskStatus.PENDING) this.refreshPreview();
    });
  }

  /** A dirty dialog asks before it closes. Only typed input counts, because the other edits are easy to repeat. */
  override get isDirty(): boolean {
    return Boolean(this.draft?.edits.newServer?.editedFields.size);
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback();
    clearTimeout(this.debounceTimer);
  }

  /** Why the draft cannot be submitted: its preview failed to load, or says that the change would be refused. */
  private get rejection(): ErrorInfo | null {
    return this.previewError ?? this.preview?.refusal ?? null;
  }

  private applyInitialChange(draft: ReconfigDraft): void {
    const change = this.initialChange;
    if (change === "add") return this.edit(draft.with({ newServer: createNewServer(draft.members) }));
    const member = draft.members.find(({ id }) => id === change?.remove);
    if (member) this.edit(draft.withMemberChange(member, "remove"));
  }

  private edit(draft: ReconfigDraft): void {
    this.draft = draft;
    this.isPreviewStale = true;
    this.form.setError(null);
    clearTimeout(this.debounceTimer);
    this.debounceTimer = setTimeout(() => this.refreshPreview(), PREVIEW_DEBOUNCE_MS);
  }

  private refreshPreview(): void {
    if (this.draft?.isValid && !this.form.isSubmitting) void this.loadPreview.run([this.draft]);
  }

  private requestPreview(body: Reconfigure) {
    return this.services.api.request("POST", "/api/ensemble/preview", { body });
  }

  protected override render(): TemplateResult {
    const { draft, preview, previewError } = this;
    if (!draft || !preview) {
      const content = previewError ? errorNote(previewError) : html`<p>Loading the configuration…</p>`;
      return messageDialog(TITLE, content, this.close);
    }
    const onEdit = (editedDraft: ReconfigDraft) => this.edit(editedDraft);
    // The form shows the error of a failed submission itself, and one error is enough.
    const rejectionNote = this.form.error ? nothing : errorNote(this.rejection);
    // This form needs a server that is already running. The lab has its own button, which also starts one.
    const newServer = this.view.status?.lab ? nothing : renderNewServer(draft, preview, onEdit);
    const fields = html`<h2 id="dialog-title">${TITLE}</h2>
      <p class="reconfig-version">
        Configuration version <span class="mono">${escapeInvisible(draft.version)}</span>. Your change is rejected if
        the configuration changes first.
      </p>
      <ul class="reconfig-members">
        ${draft.members.map((member) => renderMember(member, draft, preview, onEdit))}
      </ul>
      ${newServer} ${draft.hasChanges && draft.isValid ? this.renderPreview(preview) : nothing} ${rejectionNote}
      ${this.renderReloadButton()}`;
    return this.form.render(fields, { label: draft.describe() });
  }

  private renderPreview(preview: ReconfigPreview): unknown {
    if (this.isPreviewStale) return html`<p class="reconfig-loading" aria-live="polite">Loading the preview…</p>`;
    if (this.previewError) return nothing;
    // The submit button is always in view, so a warning must be too, except while the user types.
    const onAppear = this.draft?.edits.newServer ? nothing : ref(scrollIntoView);
    const warnings = preview.warnings?.map((text) => note("unknown", escapeInvisible(text))) ?? [];
    return html`<section class="reconfig-preview" aria-live="polite">
        <dl>
          ${renderQuorum("Before", preview.quorum_before)}
          <i aria-hidden="true">${icon("i-right")}</i>
          ${renderQuorum("After", preview.quorum_after)}
        </dl>
        <p>${escapeInvisible(preview.message)}.</p>
        ${preview.notes?.map((text) => html`<p class="reconfig-note">${escapeInvisible(text)}</p>`)}
      </section>
      ${warnings.length ? html`<div class="reconfig-warnings" role="alert" ${onAppear}>${warnings}</div>` : nothing}`;
  }

  /** Offers to reload after a concurrent change to the configuration. */
  private renderReloadButton(): TemplateResult | typeof nothing {
    if ((this.form.error ?? this.rejection)?.code !== "wrong-version") return nothing;
    const reload = () => void this.loadConfiguration.run();
    return html`<button type="button" class="btn-text" @click=${reload}>Reload the configuration</button>`;
  }
}

function renderQuorum(label: string, quorum: Quorum): TemplateResult {
  return html`<div>
    <dt>${label}</dt>
    <dd><b>${pluralize(quorum.size, "voter")}</b> ${escapeInvisible(quorum.message)}</dd>
  </div>`;
}

const CHANGE_LABELS: Record<MemberChange, string> = {
  remove: "will be removed",
  observer: "becomes an observer",
  participant: "becomes a participant",
};

/** Renders a server in the reconfiguration dialog. Its buttons call `onEdit` with an edited copy of the draft. */
function renderMember(
  member: ServerSpec,
  draft: ReconfigDraft,
  preview: ReconfigPreview,
  onEdit: (draft: ReconfigDraft) => void,
): TemplateResult {
  const name = `server ${escapeInvisible(member.id)}`;
  const change = draft.edits.memberChanges.get(member.id);
  const isRemoved = change === "remove";
  const configuredRole = member.role ?? "participant";
  const changesRole = change === "observer" || change === "participant";
  const role = changesRole ? change : configuredRole;
  const otherRole = role === "observer" ? "participant" : "observer";
  const status = escapeInvisible(preview.member_status[member.id]?.message ?? "");
  const toggleRole = () => onEdit(draft.withMemberChange(member, otherRole));
  const toggleRemoval = () => onEdit(draft.withMemberChange(member, isRemoved ? null : "remove"));
  return html`<li data-change=${change ?? nothing}>
    <p>
      <b>${name}</b> ${change ? html`<em>${CHANGE_LABELS[change]}</em>` : html`<span>(${role}) ${status}</span>`}
      <small class="mono">${renderAddresses(member)}</small>
    </p>
    <button type="button" class="btn-line" ?disabled=${isRemoved} @click=${toggleRole}>
      Make ${otherRole}<span class="visually-hidden"> ${name}</span>
    </button>
    <button type="button" class="btn-line" aria-pressed=${isRemoved} @click=${toggleRemoval}>
      ${isRemoved ? "Keep" : "Remove"}<span class="visually-hidden"> ${name}</span>
    </button>
  </li>`;
}

/** Renders "host:quorumPort:electionPort" as in zoo.cfg, followed by the client address if there is one. */
function renderAddresses({
  host,
  quorum_port: quorumPort,
  election_port: electionPort,
  client_port: clientPort,
  client_host: clientHost,
}: ServerSpec): TemplateResult {
  const peerAddress = html`<span>${escapeInvisible(formatHostPort(host, quorumPort))}:${electionPort}</span>`;
  // The port is 0 if the server's entry in the configuration has no client address.
  if (clientPort === 0) return peerAddress;
  return html`${peerAddress} · <span>${escapeInvisible(formatHostPort(clientHost || host, clientPort))}</span>`;
}

/** Formats host:port as in a connect string, with brackets around an IPv6 address. */
function formatHostPort(host: string, port: number): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

const ROLE_CHOICES: Choice<MemberRole>[] = [
  { value: "participant", label: "Participant", description: "Votes and counts toward the quorum." },
  { value: "observer", label: "Observer", description: "Serves clients but does not vote." },
];

/** Renders the fields of the draft's new server, or a button that adds one. */
function renderNewServer(
  draft: ReconfigDraft,
  preview: ReconfigPreview,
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
  preview: ReconfigPreview,
  onEdit: (draft: ReconfigDraft) => void,
): TemplateResult {
  const update = (newServer: NewServerInput) => onEdit(draft.with({ newServer }));
  const discard = () => onEdit(draft.with({ newServer: null }));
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
    : note(
        "plain",
        "Start the new server first, with an empty dataDir and dataLogDir. Its configuration must list the current " +
          "members and itself.",
      );
  return html`<fieldset class="reconfig-new-server">
    <legend>New server</legend>
    <div class="reconfig-fields">
      ${renderField("host", "Host", "Must be reachable from the other servers.")}
      ${renderField("id", "Server ID", "The value in myid.")} ${renderField("client", "Client port", "For clients.")}
      ${renderField("quorum", "Quorum port", "For followers.")}
      ${renderField("election", "Election port", "For elections.")}
      ${renderField("clientHost", "Client address", `If empty, ${server.listensOnHost ? "the host" : "all interfaces"}.`)}
    </div>
    ${radioGroup("role", "Role", server.role, ROLE_CHOICES, (role) => update({ ...server, role }))} ${statusNote}
    <button type="button" class="btn-text" @click=${discard}>Discard new server</button>
  </fieldset>`;
}

export function canReconfigure(view: ViewState): boolean {
  return view.permissions.has("ensemble.reconfig") && !view.readOnly && !isStandalone(view.ensemble?.servers);
}

/** The button that opens the reconfiguration dialog. It renders nothing if the user cannot reconfigure. */
@customElement("zs-reconfig-button")
export class ReconfigButton extends AppComponent {
  @property({ attribute: false }) change: InitialChange = null;

  protected override render(): unknown {
    if (!canReconfigure(this.view)) return nothing;
    const open = () => this.services.dialogs.open(new ReconfigDialog(this.change));
    let label = html`${icon("i-servers")}Reconfigure…`;
    if (this.change) label = this.change === "add" ? html`${icon("i-plus")}Add server…` : html`${icon("i-out")}Remove…`;
    return html`<button class="btn-small" ?disabled=${this.view.connection.stale} @click=${open}>${label}</button>`;
  }
}
