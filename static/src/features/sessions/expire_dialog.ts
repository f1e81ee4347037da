import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import type { Outcome } from "../../api/client";
import type { ExpiredSession } from "../../api/endpoints";
import { escapeInvisible, renderZnodePath } from "../../format/names";
import { formatCount, pluralize } from "../../format/numbers";
import { parseSequentialName } from "../../format/sequential_names";
import { formatDuration } from "../../format/times";
import type { ExpiryPreview, Node } from "../../live/protocol";
import { sessionTopic } from "../../live/topics";
import type { ViewState } from "../../live/view";
import { Dialog } from "../../ui/dialog";
import { FormController, messageDialog, note } from "../../ui/form";
import { checkbox, textField } from "../../ui/form_fields";
import { glyph, icon } from "../../ui/icons";
import { TopicController } from "../../ui/topic_controller";
import { formatServer } from "./labels";
import "./expire_dialog.css";

// Beyond either limit, the user must confirm by typing the end of the session ID.
const MAX_UNCONFIRMED_EPHEMERALS = 20;
const MAX_UNCONFIRMED_GROUPS = 2;
const CONFIRMATION_LENGTH = 5;

/**
 * Expires a session. The dialog first shows a live preview of the znodes that would be deleted, and of the groups
 * (elections, locks and registries) that would change.
 */
@customElement("zs-expire-dialog")
export class ExpireDialog extends Dialog {
  readonly kind = "expire";

  @state() private confirmation = "";
  /**
   * Whether to expire the session even if the preview is out of date. This is needed if its znodes change faster than
   * the user can confirm.
   */
  @state() private isForced = false;
  /** Whether a request was refused because the preview was out of date. */
  @state() private wasPreviewStale = false;
  /** The displayed preview. It is frozen during the request, so that the dialog keeps showing what was confirmed. */
  private preview: ExpiryPreview | null = null;

  private readonly subscription = new TopicController(this, () => sessionTopic(this.sessionId), {
    live: true,
    onValue: (preview) => {
      if (!this.form.isSubmitting) this.preview = preview;
    },
  });

  private readonly form: FormController<ExpiredSession> = new FormController(this, {
    describe: () => `Expire ${this.sessionLabel}`,
    isValid: () => this.isValid,
    send: () => this.send(),
    onSuccess: (result) => this.handleSuccess(result),
  });

  constructor(private readonly sessionId: string) {
    super();
  }

  private get sessionLabel(): string {
    const name = this.preview?.session?.name;
    return name ? `the session of ${escapeInvisible(name)}` : `session ${this.sessionId}`;
  }

  private get ephemeralCount(): number {
    return this.preview?.session?.ephemeral_count ?? 0;
  }

  private get needsConfirmation(): boolean {
    return (
      this.ephemeralCount > MAX_UNCONFIRMED_EPHEMERALS || (this.preview?.group_count ?? 0) > MAX_UNCONFIRMED_GROUPS
    );
  }

  private get expectedConfirmation(): string {
    return this.sessionId.slice(-CONFIRMATION_LENGTH);
  }

  private get isValid(): boolean {
    // `refusal` is the reason why this session cannot be expired.
    if (!this.preview?.exists || this.preview.refusal || this.view.connection.stale) return false;
    return !this.needsConfirmation || this.confirmation === this.expectedConfirmation;
  }

  private async send(): Promise<Outcome<ExpiredSession>> {
    // The request describes the preview that the user confirmed, so that it fails if the preview is out of date.
    const expected = { ephemeral_count: this.ephemeralCount, fingerprint: this.preview?.fingerprint ?? "" };
    const outcome = await this.services.api.request("POST", "/api/sessions/{id}/expire", {
      params: { id: this.sessionId },
      body: this.isForced ? {} : expected,
    });
    // The dialog stays open after a failure, so catch up with the updates that were ignored during the request.
    if (!outcome.ok) this.preview = this.subscription.value ?? this.preview;
    const isPreviewStale = outcome.error?.code === "wrong-version";
    if (isPreviewStale) this.wasPreviewStale = true;
    return outcome;
  }

  private handleSuccess({ duration_ms: durationMs, ephemeral_count: count }: ExpiredSession): void {
    const deleted = count > 0 ? pluralize(count, "znode was", "znodes were") : "No znodes were";
    const duration = durationMs === undefined ? "" : ` (${formatDuration(durationMs)})`;
    this.services.toasts.add("done", `Expired ${this.sessionLabel}.`, `${deleted} deleted${duration}.`);
    this.close();
  }

  protected override render(): TemplateResult {
    const { preview, ephemeralCount } = this;
    if (preview?.exists === false) {
      const id = html`<span class="mono">${escapeInvisible(this.sessionId)}</span>`;
      const message = html`<p>Session ${id} no longer exists. Its client may have opened a new one.</p>`;
      return messageDialog("Session not found", message, this.close);
    }
    const refusal = preview?.refusal;
    const fields = html`<h2 id="dialog-title">Expire ${this.sessionLabel}?</h2>
      ${refusal ? note("problem", html`<b>${refusal.message}</b> ${refusal.hint ?? ""}`) : nothing}
      ${preview ? renderPreview(this.sessionId, preview) : html`<p>Loading…</p>`}
      ${refusal ? nothing : this.renderConfirmation()} ${this.wasPreviewStale ? this.renderForceCheckbox() : nothing}`;
    return this.form.render(fields, {
      label: ephemeralCount > 0 ? `Expire session and delete ${pluralize(ephemeralCount, "znode")}` : "Expire session",
      destructive: true,
      // If there is a confirmation field, it takes the focus instead.
      ...(this.needsConfirmation ? {} : { focus: "cancel" }),
    });
  }

  private renderConfirmation(): unknown {
    if (!this.needsConfirmation) return nothing;
    return textField({
      label: `To confirm, type the last ${CONFIRMATION_LENGTH} characters of the session ID`,
      value: this.confirmation,
      autofocus: true,
      hint: html`<b class="mono">${this.expectedConfirmation}</b>`,
      error: this.expectedConfirmation.startsWith(this.confirmation) ? "" : "This does not match the session ID.",
      onInput: (value) => (this.confirmation = value.trim()),
    });
  }

  private renderForceCheckbox(): TemplateResult {
    return checkbox(
      "Expire anyway",
      "Its znodes are changing, so znodes that are not shown here may be deleted too.",
      this.isForced,
      (isChecked) => (this.isForced = isChecked),
    );
  }
}

const MAX_LISTED_ITEMS = 8;

/** Renders what expiring a session would do: the groups that it affects, and the znodes that it deletes. */
function renderPreview(sessionId: string, preview: ExpiryPreview): TemplateResult {
  const { warnings = [], refusal, close_bytes_is_lower_bound: isTreePartial } = preview;
  const partialTreeNote = html`<p>
    Part of the tree is not visible, so it may own more.
    ${refusal ? nothing : "Zooscope checks the full size with the server before closing the session."}
  </p>`;
  // The backend's first warning always states the number of ephemeral znodes, which `renderDeletions` already shows.
  const otherWarnings = warnings.slice(1);
  return html`${renderImpacts(preview)}
    ${refusal ? nothing : html`<p>Zooscope takes over the session and closes it. You cannot undo this.</p>`}
    ${otherWarnings.length ? html`<p class="sessions-warnings">${otherWarnings.join(" ")}</p>` : nothing}
    ${renderDeletions(preview)} ${isTreePartial ? partialTreeNote : nothing}
    <p class="sessions-identity mono">${describeSession(sessionId, preview)}</p>`;
}

/** Returns the session's ID, followed by its client and its server if they are known. */
function describeSession(sessionId: string, { session }: ExpiryPreview): string {
  const details = [
    escapeInvisible(sessionId),
    session?.client && `client ${escapeInvisible(session.client)}`,
    session?.server && `on ${formatServer(session.server)}`,
  ];
  return details.filter(Boolean).join(", ");
}

/** Lists the session's ephemeral znodes, and the size of the transaction that deletes them. */
function renderDeletions(preview: ExpiryPreview): TemplateResult {
  // If Zooscope cannot see the whole tree, the count and the size are only lower bounds.
  const { ephemerals = [], close_bytes: transactionBytes = 0, close_bytes_is_lower_bound: isTreePartial } = preview;
  const count = preview.session?.ephemeral_count ?? ephemerals.length;
  if (count === 0 && isTreePartial) return html`<p>It owns no visible ephemeral znodes.</p>`;
  if (count === 0) return html`<p>It owns no ephemeral znodes, so the tree does not change.</p>`;
  const items = ephemerals
    .slice(0, MAX_LISTED_ITEMS)
    .map(
      (path) =>
        html`<li>
          ${glyph("ephemeral", { sequential: parseSequentialName(path) !== null })}${renderZnodePath(path)}
        </li>`,
    );
  // Without a known role, the paths are the only hint at the consequences.
  return html`<details ?open=${!preview.impacts?.length}>
    <summary class="sessions-subheading">${pluralize(count, "ephemeral znode")} will be deleted</summary>
    <ul class="sessions-deletions">
      ${items}${renderOverflowItem({ total: count, listed: items.length })}
    </ul>
    <p>Transaction size: ${isTreePartial ? "at least " : ""}${formatCount(transactionBytes)} bytes.</p>
  </details>`;
}

/** Lists the effects on the groups (elections, locks and registries) in which the session takes part. */
function renderImpacts({ impacts = [], group_count: groupCount = 0 }: ExpiryPreview): unknown {
  if (!impacts.length) return nothing;
  const listedImpacts = impacts.slice(0, MAX_LISTED_ITEMS);
  const overflowItem = renderOverflowItem({ total: groupCount, listed: listedImpacts.length });
  return renderImpactList(listedImpacts, overflowItem);
}

/** Renders the last item of a list that was too long to show in full. */
function renderOverflowItem({ total, listed }: { total: number; listed: number }): unknown {
  return total > listed ? html`<li class="more">and ${formatCount(total - listed)} more</li>` : nothing;
}

/** Lists what the expiry of a session would do to elections, locks and other groups. */
export function renderImpactList(impacts: NonNullable<ExpiryPreview["impacts"]>, footer?: unknown): TemplateResult {
  const items = impacts.map(
    ({ is_leader: isLeader = false, message = "" }) =>
      html`<li data-leader=${isLeader}>${escapeInvisible(message)}</li>`,
  );
  return html`<ul class="sessions-impacts">
    ${items}${footer}
  </ul>`;
}

/** Renders the "Expire session" action in the panel with the details of a node. */
export function renderExpireAction(view: ViewState, node: Node): TemplateResult | typeof nothing {
  const { session } = node;
  if (!view.permissions.has("session.expire") || !session) return nothing;
  // Its session has ended already, or cannot end because there is no quorum.
  if (node.state === "dead" || view.diagram?.leaderless) return nothing;
  // In the lab, the button shares its row with others.
  const isLab = view.status?.lab;
  return html`<button
    class="btn-line is-destructive"
    aria-label=${isLab ? `Expire the session of ${node.id}` : nothing}
    data-tooltip=${describeEffect(node)}
    ?disabled=${view.connection.stale}
    @click=${() => view.dispatch({ type: "expire-session", sessionId: session })}
  >
    ${icon("i-bolt")}${isLab ? "Expire…" : "Expire session…"}
  </button>`;
}

function describeEffect(node: Node): string {
  const effect = "Closes its session and deletes its ephemeral znodes immediately.";
  const isRunning = node.lab?.exited_at === undefined && node.state !== "unresponsive";
  return isRunning ? `${effect} Its process keeps running.` : effect;
}
