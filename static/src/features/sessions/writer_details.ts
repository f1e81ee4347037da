import { Task } from "@lit/task";
import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import type { RecordedChange, SessionActivity, SessionActivityDetail } from "../../api/endpoints";
import { renderZnodePath } from "../../format/names";
import { pluralize } from "../../format/numbers";
import { ROOT } from "../../format/paths";
import { capitalize } from "../../format/text";
import { formatDuration, formatPointInTime } from "../../format/times";
import { formatChangeTime } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import { problemNote } from "../../ui/form";
import { renderInspectLink, renderMutedNote } from "./fragments";
import { formatActivityState, formatClientAddress } from "./labels";
import "./writer_details.css";

/** The timeout for requests about session activity. It is long, because aggregating a large history is slow. */
export const ACTIVITY_TIMEOUT_MS = 60_000;
const MAX_RECENT_CHANGES = 20;

const CHANGE_VERBS: Record<RecordedChange["kind"], string> = {
  created: "created",
  data: "updated",
  deleted: "deleted",
  acl: "changed the ACL of",
  // A gap is a period in which changes were not observed, so there is no verb for it.
  gap: "",
};

/**
 * The details of one session in the table of the sessions that write the most: its lifetime, the paths that it wrote
 * to, and its most recent changes.
 */
@customElement("zs-writer-details")
export class WriterDetails extends AppComponent {
  @property() sessionId = "";

  private readonly task = new Task(this, {
    args: () => [this.sessionId] as const,
    task: ([id], { signal }) => {
      const { api } = this.services;
      const query = { path: ROOT, recursive: true, session: id, latest: true, limit: MAX_RECENT_CHANGES };
      return Promise.all([
        api.request("GET", "/api/history/sessions/{id}", {
          params: { id },
          timeoutMs: ACTIVITY_TIMEOUT_MS,
          signal,
        }),
        api.request("GET", "/api/history", { query, signal }),
      ]);
    },
  });

  constructor() {
    super();
    new ClockController(this);
  }

  protected override render(): unknown {
    if (!this.task.value) return renderMutedNote("Loading…");
    const [activity, changes] = this.task.value;
    if (!activity.ok) return problemNote(activity.problem);
    const { session, subtrees } = activity.value;
    const topPaths = subtrees.map(
      ({ path, writes = 0 }) => html`${this.renderLink(path)} <small>${pluralize(writes, "write")}</small>`,
    );
    const recentChanges = (changes.ok ? changes.value : []).toReversed().map((change) => this.renderChange(change));
    return html`<div class="sessions-detail-grid">
      ${this.renderLifetime(session)}
      <section>
        <h3>Top paths</h3>
        ${renderList(topPaths, "No writes recorded.")}
      </section>
      ${session.ended_at ? this.renderDeletedEphemerals(activity.value) : nothing}
      <section>
        <h3>Recent changes</h3>
        ${renderList(recentChanges, "No changes recorded.")}
      </section>
    </div>`;
  }

  private renderLifetime(session: SessionActivity): TemplateResult {
    const { started_at: startedAt, ended_at: endedAt, timeout, client } = session;
    const now = this.view.serverNow;
    return html`<section>
      <h3>Lifetime</h3>
      <p>
        ${startedAt ? `Started ${formatPointInTime(startedAt, now)}.` : "Start time unknown."}
        ${startedAt && endedAt ? `Duration: ${formatDuration(endedAt - startedAt)}.` : nothing}
        ${timeout ? `Timeout: ${formatDuration(timeout)}.` : nothing}
      </p>
      <p>${describeState(session, now)}</p>
      <p>${formatClientAddress(client)}</p>
    </section>`;
  }

  private renderDeletedEphemerals({ deleted_ephemerals: paths, truncated }: SessionActivityDetail): TemplateResult {
    const links = paths.map((path) => this.renderLink(path));
    return html`<section>
      <h3>Ephemeral znodes deleted</h3>
      ${renderList(links, "It owned no ephemeral znodes.")}
      ${truncated ? html`<small class="sessions-more">and more</small>` : nothing}
    </section>`;
  }

  private renderChange(change: RecordedChange): TemplateResult {
    const time = formatChangeTime(change, this.view.serverNow);
    return html`${CHANGE_VERBS[change.kind]} ${this.renderLink(change.path)} <small>${time}</small>`;
  }

  private renderLink(path: string): TemplateResult {
    return renderInspectLink(this.view, { kind: "znode", path }, path === ROOT ? ROOT : renderZnodePath(path));
  }
}

function renderList(items: readonly TemplateResult[], emptyMessage: string): TemplateResult {
  if (!items.length) return renderMutedNote(emptyMessage);
  return html`<ul class="sessions-activity">
    ${items.map((item) => html`<li>${item}</li>`)}
  </ul>`;
}

function describeState(session: SessionActivity, now: number): string {
  if (session.exists) return "The session is active.";
  if (session.ended_at) return `${capitalize(formatActivityState(session, now))}.`;
  if (session.exists === false) return "The session has ended. The time and cause are unknown.";
  return "The session’s state is unknown.";
}
