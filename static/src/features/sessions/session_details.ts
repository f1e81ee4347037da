import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { escapeInvisible, renderZnodePath } from "../../format/names";
import { parseSequentialName } from "../../format/sequential_names";
import { formatTimeAgo } from "../../format/times";
import { explainNeedsMirror, isOnDemand } from "../../live/on_demand";
import type { ExpiryPreview, Session } from "../../live/protocol";
import { sessionTopic } from "../../live/topics";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import { note } from "../../ui/form";
import { glyph, icon } from "../../ui/icons";
import { TopicController } from "../../ui/topic_controller";
import "../health";
import { renderSessionWatches, WatchQuery } from "../znodes";
import { ExpireDialog, renderImpactList } from "./expire_dialog";
import { formatClientAddress, renderInspectLink, renderMutedNote, renderOmittedCount } from "./labels";
import "./session_details.css";

const MAX_LISTED_EPHEMERALS = 24;

/** The expanded row of a session: its identity, ephemeral znodes and watches, and the impact of its expiry. */
@customElement("zs-session-details")
export class SessionDetails extends AppComponent {
  @property({ attribute: false }) session!: Session;
  @property({ attribute: false }) onShowWrites: () => void = () => {};

  /** What expiring the session would do: the znodes that it would delete, and the applications that it would affect. */
  private readonly preview = new TopicController(this, () =>
    isOnDemand(this.view) ? null : sessionTopic(this.session.id),
  );
  private readonly watchQuery = new WatchQuery(() => this.requestUpdate());

  constructor() {
    super();
    // Keeps "Last seen" up to date.
    new ClockController(this);
  }

  protected override render(): TemplateResult {
    if (isOnDemand(this.view)) return this.renderWithoutTree();
    const { value: preview, error } = this.preview;
    if (!preview) return renderMutedNote(error?.message ?? "Loading…");
    if (!preview.exists) return renderMutedNote("This session has ended.");
    // A group is a detected election, lock or registry. `impacts` may list only some of the affected groups.
    const { impacts = [], group_count: groupCount = 0 } = preview;
    return html`<zs-subject-problems kind="session" .subject=${this.session.id}></zs-subject-problems>
      <div class="sessions-detail-grid">
        <section>
          <h3>Identity</h3>
          ${this.renderIdentity()} ${this.renderExpireButton(preview)}
        </section>
        <section>
          <h3>Ephemeral znodes</h3>
          ${this.renderEphemerals(preview)}
        </section>
        <section>
          <h3>Impact of expiry</h3>
          ${impacts.length ? renderImpactList(impacts) : renderMutedNote("No detected group would be affected.")}
          ${renderOmittedCount(groupCount - impacts.length)}
        </section>
        ${this.view.permissions.has("watches.read") ? this.renderWatches() : nothing}
      </div>`;
  }

  private renderWithoutTree(): TemplateResult {
    return html`<zs-subject-problems kind="session" .subject=${this.session.id}></zs-subject-problems>
      <div class="sessions-detail-grid">
        <section>
          <h3>Identity</h3>
          ${this.renderIdentity()}
        </section>
        <section>
          <h3>Impact of expiry</h3>
          ${renderMutedNote(explainNeedsMirror("Expiring a session"))}
        </section>
        ${this.view.permissions.has("watches.read") ? this.renderWatches() : nothing}
      </div>`;
  }

  private renderIdentity(): TemplateResult {
    const { id, client, node, last_seen_at: lastSeenAt } = this.session;
    const lastSeen = lastSeenAt === undefined ? nothing : `Last seen ${formatTimeAgo(this.view.now - lastSeenAt)}.`;
    // In the demo lab, `node` names the client process that owns the session.
    const nodeLink = node && renderInspectLink(this.view, { kind: "node", id: node }, `Show ${escapeInvisible(node)}`);
    return html`<p class="mono">${escapeInvisible(id)}</p>
      <p>${formatClientAddress(client)} ${lastSeen}</p>
      ${nodeLink ? html`<p>${nodeLink}</p>` : nothing}
      <p><button type="button" class="link" @click=${this.onShowWrites}>Show writes</button></p>`;
  }

  /** Renders the "Expire session" button. If the backend would refuse the request, renders its reason instead. */
  private renderExpireButton({ refusal }: ExpiryPreview): unknown {
    if (!this.view.permissions.has("session.expire")) return nothing;
    // "too-large" is a danger that the user must fix: the session owns so many ephemeral znodes that the transaction
    // that closes it could take the ensemble down, even if the session just times out.
    if (refusal?.code === "too-large") return note("problem", `${refusal.message} ${refusal.hint ?? ""}`);
    if (refusal) return renderMutedNote(refusal.message);
    const isDisconnected = this.view.connection.stale;
    const hint = isDisconnected
      ? "Unavailable while disconnected."
      : "Closes the session immediately, even if its client is connected.";
    const openDialog = (): void => this.services.dialogs.open(new ExpireDialog(this.session.id));
    return html`<button type="button" class="sessions-expire" ?disabled=${isDisconnected} @click=${openDialog}>
        ${icon("i-x")}Expire session…
      </button>
      ${renderMutedNote(hint)}`;
  }

  private renderEphemerals({ ephemerals = [], session }: ExpiryPreview): TemplateResult {
    if (!ephemerals.length) return renderMutedNote("No visible ephemeral znodes.");
    const links = ephemerals.slice(0, MAX_LISTED_EPHEMERALS).map((path) => {
      const sequential = parseSequentialName(path) !== null;
      const content = html`${glyph("ephemeral", { sequential })}${renderZnodePath(path)}`;
      return renderInspectLink(this.view, { kind: "znode", path }, content, "znode-link");
    });
    // The session's own count also covers the ephemeral znodes that the preview does not list.
    const totalCount = session?.ephemeral_count ?? ephemerals.length;
    return html`<div class="sessions-ephemerals">${links}</div>
      ${renderOmittedCount(totalCount - links.length)}`;
  }

  private renderWatches(): TemplateResult {
    const { watchQuery, session } = this;
    const label = watchQuery.value ? "Refresh" : "List watches";
    return html`<section>
      <h3>Watches</h3>
      <button
        type="button"
        class="btn-quiet"
        ?disabled=${this.view.connection.stale}
        aria-busy=${watchQuery.isLoading}
        @click=${() => void watchQuery.load(this.services.api, { session: session.id })}
      >
        ${icon("i-bolt")}${watchQuery.isLoading ? "Loading…" : label}
      </button>
      ${renderSessionWatches(this.view, watchQuery, session.id)}
    </section>`;
  }
}
