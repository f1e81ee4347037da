import { Task, TaskStatus } from "@lit/task";
import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import { ACTION_TIMEOUTS_MS } from "../../api/client";
import type { Preview, ReconfigRequest } from "../../api/endpoints";
import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import type { ErrorInfo, Quorum } from "../../live/protocol";
import { IntervalController } from "../../ui/clock";
import { Dialog } from "../../ui/dialog";
import { FormController, messageDialog, problemNote } from "../../ui/form";
import { checkbox } from "../../ui/form_fields";
import { icon } from "../../ui/icons";
import { ReconfigDraft } from "./reconfig_draft";
import { renderMember } from "./reconfig_member";
import { renderNewServer } from "./reconfig_new_server";
import "./reconfig_dialog.css";

const TITLE = "Reconfigure the ensemble";
const PREVIEW_DEBOUNCE_MS = 300;
/** The preview is refreshed periodically, because servers can fail or recover while the dialog is open. */
const PREVIEW_REFRESH_INTERVAL_MS = 3_000;

/** Adds or removes servers or changes their roles, with a preview of the quorum before and after. */
@customElement("zs-reconfig-dialog")
export class ReconfigDialog extends Dialog {
  readonly kind = "reconfig";

  /** The configuration with the user's edits, or null until it has loaded. Each edit replaces the object. */
  @state() private draft: ReconfigDraft | null = null;
  /** The last successful preview. It can belong to an earlier draft. */
  @state() private preview: Preview | null = null;
  /** Why the last request for a preview failed. */
  @state() private previewProblem: ErrorInfo | null = null;
  /** True from an edit until the preview of that edit has arrived. */
  @state() private isPreviewStale = false;
  private debounceTimer: ReturnType<typeof setTimeout> | undefined;

  /** Loads the current configuration, by requesting the preview of an empty change. */
  private readonly loadConfiguration = new Task(this, {
    args: () => [],
    task: () => this.requestPreview({}),
    onComplete: ({ ok, value, problem }) => {
      this.previewProblem = problem;
      this.form.setProblem(null);
      if (!ok) return;
      this.draft = new ReconfigDraft(value.version, value.before);
      this.preview = value;
      this.isPreviewStale = false;
    },
  });

  private readonly loadPreview = new Task(this, {
    autoRun: false,
    task: async ([draft]: [ReconfigDraft]) => ({ draft, outcome: await this.requestPreview(draft.toRequest()) }),
    onComplete: ({ draft, outcome }) => {
      // Ignore the response if the user has edited the draft since the request.
      if (draft !== this.draft) return;
      if (outcome.ok) this.preview = outcome.value;
      this.previewProblem = outcome.problem;
      this.isPreviewStale = false;
    },
  });

  private readonly form = new FormController(this, {
    describe: () => this.draft!.describe(),
    isValid: () => Boolean(this.draft?.hasChanges && this.draft.isValid && !this.isPreviewStale && !this.rejection),
    send: () =>
      this.services.api.request("POST", "/api/ensemble/reconfig", {
        body: this.draft!.toRequest(),
        timeoutMs: ACTION_TIMEOUTS_MS["ensemble.reconfig"]!,
      }),
    onSuccess: ({ message }) => {
      this.close();
      this.services.toasts.add("done", `${this.draft!.describe()}: done.`, `${message}.`);
    },
  });

  constructor() {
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
    return this.previewProblem ?? this.preview?.refused ?? null;
  }

  private edit(draft: ReconfigDraft): void {
    this.draft = draft;
    this.isPreviewStale = true;
    this.form.setProblem(null);
    clearTimeout(this.debounceTimer);
    this.debounceTimer = setTimeout(() => this.refreshPreview(), PREVIEW_DEBOUNCE_MS);
  }

  private refreshPreview(): void {
    if (this.draft?.isValid && !this.form.isSubmitting) void this.loadPreview.run([this.draft]);
  }

  private requestPreview(body: ReconfigRequest) {
    return this.services.api.request("POST", "/api/ensemble/preview", { body });
  }

  protected override render(): TemplateResult {
    const { draft, preview, previewProblem } = this;
    if (!draft || !preview) {
      const content = previewProblem ? problemNote(previewProblem) : html`<p>Loading the configuration…</p>`;
      return messageDialog(TITLE, content, this.close);
    }
    const onEdit = (editedDraft: ReconfigDraft) => this.edit(editedDraft);
    // The form shows the error of a failed submission itself, and one error is enough.
    const rejectionNote = this.form.problem ? nothing : problemNote(this.rejection);
    const fields = html`<h2 id="dialog-title">${TITLE}</h2>
      <p class="reconfig-version">
        Configuration version <span class="mono">${escapeInvisible(draft.version)}</span>. Your change is rejected if
        the configuration changes first.
      </p>
      <ul class="reconfig-members">
        ${draft.members.map((member) => renderMember(member, draft, preview, onEdit))}
      </ul>
      ${renderNewServer(draft, preview, onEdit)}
      ${draft.hasChanges && draft.isValid ? this.renderPreview(preview) : nothing} ${rejectionNote}
      ${this.renderRecoveryOptions(draft)}`;
    return this.form.render(fields, { label: draft.describe() });
  }

  private renderPreview(preview: Preview): TemplateResult {
    if (this.isPreviewStale) return html`<p class="reconfig-loading" aria-live="polite">Loading the preview…</p>`;
    return html`<section class="reconfig-preview" aria-live="polite">
      <dl>
        ${renderQuorum("Before", preview.quorum_before)}
        <i aria-hidden="true">${icon("i-right")}</i>
        ${renderQuorum("After", preview.quorum_after)}
      </dl>
      <p>${escapeInvisible(preview.message)}.</p>
      ${preview.notes?.map((text) => html`<p class="reconfig-note">${escapeInvisible(text)}</p>`)}
    </section>`;
  }

  /** Offers to reload after a concurrent change to the configuration, or to add an unresponsive server anyway. */
  private renderRecoveryOptions(draft: ReconfigDraft): TemplateResult {
    const errorCode = (this.form.problem ?? this.rejection)?.code;
    const { newServer, force } = draft.edits;
    const reload = () => void this.loadConfiguration.run();
    const reloadButton = html`<button type="button" class="btn-text" @click=${reload}>
      Reload the configuration
    </button>`;
    const forceHint = "Until it has joined, it counts as a server that is down.";
    const forceCheckbox = checkbox("Add anyway", forceHint, force, (value) => this.edit(draft.with({ force: value })));
    const isNewServerUnresponsive = errorCode === "invalid-state";
    // Checking the box clears that error, but the box must stay visible.
    const offersForce = newServer !== null && (isNewServerUnresponsive || force);
    return html`${errorCode === "wrong-version" ? reloadButton : nothing} ${offersForce ? forceCheckbox : nothing}`;
  }
}

function renderQuorum(label: string, quorum: Quorum): TemplateResult {
  return html`<div>
    <dt>${label}</dt>
    <dd><b>${pluralize(quorum.size, "voter")}</b> ${escapeInvisible(quorum.message)}</dd>
  </div>`;
}
