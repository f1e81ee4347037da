import { Task } from "@lit/task";
import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import type { RecordedChange, SessionActivity, SessionActivityDetail, SessionActivityList } from "../../api/endpoints";
import { escapeInvisible, renderMessage, renderZnodePath } from "../../format/names";
import { formatCount, formatRate, pluralize } from "../../format/numbers";
import { ROOT } from "../../format/paths";
import { capitalize } from "../../format/text";
import { formatDuration, formatPointInTime, formatTimeAgo } from "../../format/times";
import { LEARNER_ADVICE } from "../../live/cluster_status";
import type { ErrorInfo } from "../../live/protocol";
import { formatChangeTime } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import "../../ui/filter_field";
import { errorNote } from "../../ui/form";
import { QueryParam } from "../../ui/query_param";
import type { QueryParams } from "../../ui/services";
import { renderTable } from "../../ui/table";
import { timeRangeButtons } from "../../ui/time_range_buttons";
import { NO_VALUE } from "./columns";
import {
  formatActivityState,
  formatClientAddress,
  renderInspectLink,
  renderMissingDataNotice,
  renderMutedNote,
  renderRowToggle,
} from "./labels";
import "./top_writers.css";

const HOUR_MS = 3_600_000;
/** A write rate is computed over at least this long, so that a very short session does not get an absurd rate. */
const MIN_RATE_PERIOD_MS = 1_000;
/** The value of the `hours` parameter that selects the whole history. */
const ALL_HOURS = "0";
const FILTER_PARAM = "writers";
const EXPANDED_ID_PARAM = "writer";

interface WritersResult {
  writers: SessionActivityList | null;
  error: ErrorInfo | null;
}

/** Sets the URL so that `TopWriters` shows only one session, expanded, over the whole history. */
export function filterTopWriters(query: QueryParams, sessionId: string): void {
  query.setParam("hours", ALL_HOURS);
  query.setParam(FILTER_PARAM, sessionId);
  query.setParam(EXPANDED_ID_PARAM, sessionId);
}

/** Ranks current and past sessions by their number of writes in the recorded history. */
@customElement("zs-top-writers")
export class TopWriters extends AppComponent {
  private readonly hours = new QueryParam<string>(this, "hours", "1", ["1", "24", ALL_HOURS]);
  private readonly filter = new QueryParam<string>(this, FILTER_PARAM, "");
  private readonly expandedId = new QueryParam<string>(this, EXPANDED_ID_PARAM, "");

  /** Reloads when the range or filter changes, and when the files of a ZooKeeper data directory finish loading. */
  private readonly task = new Task(this, {
    args: () =>
      [Number(this.hours.value), this.filter.value.trim(), this.view.status?.data_directory?.loading] as const,
    task: ([hours, filter], { signal }) => this.load(hours, filter, signal),
  });

  constructor() {
    super();
    new ClockController(this);
  }

  /** Loads the top writers. After an error, it returns the previous list, so that it stays on screen. */
  private async load(hours: number, filter: string, signal: AbortSignal): Promise<WritersResult> {
    const from = hours > 0 ? Math.floor(this.view.serverNow - hours * HOUR_MS) : 0;
    const options = { query: { from, q: filter }, timeoutMs: ACTIVITY_TIMEOUT_MS, signal };
    const { ok, value, error } = await this.services.api.request("GET", "/api/history/sessions", options);
    return { writers: ok ? value : (this.task.value?.writers ?? null), error };
  }

  protected override render(): TemplateResult {
    const { writers, error = null } = this.task.value ?? {};
    const placeholder = error ? nothing : renderMutedNote("Loading…");
    const hasLearner = this.view.status?.has_learner ?? false;
    const content = writers ? [renderUnattributedWrites(writers, hasLearner), this.renderTable(writers)] : placeholder;
    return html`<div class="sessions-tools">
        <zs-filter-field
          .label=${"Search current and past sessions"}
          .placeholder=${"Name, address or session ID"}
          .value=${this.filter.value}
          .onChange=${(text: string) => (this.filter.value = text)}
        ></zs-filter-field>
        <div class="segments sessions-segments" role="group" aria-label="Time range">
          ${timeRangeButtons(Number(this.hours.value), (hours) => (this.hours.value = String(hours)))}
        </div>
        <button type="button" class="btn-quiet" @click=${() => void this.task.run()}>Refresh</button>
      </div>
      ${errorNote(error)} ${content}`;
  }

  private renderTable({ sessions, since }: SessionActivityList): TemplateResult {
    if (!sessions.length) {
      const message = this.filter.value.trim()
        ? "No session matches."
        : "No writes are attributed to a session in this time range.";
      return html`<p class="sessions-empty">${message}</p>`;
    }
    const now = this.view.serverNow;
    return renderTable({
      label: "Sessions by number of writes",
      className: "sessions-table has-cards",
      columns: [
        { label: "Session", className: "sessions-identity", render: (session) => this.renderName(session) },
        { label: "Writes", render: (session) => renderWrites(session, since, now) },
        { label: "Created", render: ({ created = 0 }) => formatCount(created) },
        { label: "Deleted", render: ({ deleted = 0 }) => formatCount(deleted) },
        { label: "Last write", render: ({ last_write_at: at }) => (at ? formatTimeAgo(now - at) : NO_VALUE) },
        { label: "State", render: (session) => formatActivityState(session, now) },
      ],
      rows: sessions,
      getKey: ({ id }) => id,
      getRowClasses: () => ({ "sessions-row": true }),
      renderDetails: ({ id }) =>
        id === this.expandedId.value ? html`<zs-writer-details .sessionId=${id}></zs-writer-details>` : null,
    });
  }

  private renderName({ id, name, client }: SessionActivity): TemplateResult {
    const isExpanded = this.expandedId.value === id;
    const toggle = (): string => (this.expandedId.value = isExpanded ? "" : id);
    const title = name || client || `Session ${id}`;
    // The subtitle has the ID and the client, unless the title already shows them.
    return html`${renderRowToggle(escapeInvisible(title), isExpanded, toggle)}
      <small class="sessions-id">
        <span class="mono">${name || client ? id : nothing}</span>
        ${name && client ? escapeInvisible(client) : nothing}
      </small>`;
  }
}

function renderWrites(session: SessionActivity, since: number, now: number): TemplateResult {
  const { writes = 0 } = session;
  const rate = writes > 0 ? html`<small>${formatRate(writes, getActiveMs(session, since, now))}</small>` : nothing;
  return html`${formatCount(writes)}${rate}`;
}

/** Returns how long the session existed within the time range that starts at `since`. */
function getActiveMs(session: SessionActivity, since: number, now: number): number {
  const firstSeenAt = session.started_at ?? session.first_write_at;
  const start = Math.max(since, firstSeenAt ?? since);
  // If the session is gone but its end was not recorded, assume that it ended with its last write.
  const estimatedEnd = session.exists === false ? session.last_write_at : undefined;
  const end = session.ended_at ?? estimatedEnd ?? now;
  return Math.max(MIN_RATE_PERIOD_MS, end - start);
}

/** Explains why some writes have no session. `unknown` is the number of such writes, and `writes` is the total. */
function renderUnattributedWrites(writers: SessionActivityList, hasLearner: boolean): unknown {
  const { writes, unattributed_writes: unknown } = writers;
  if (unknown === 0) return nothing;
  const total = pluralize(writes, "write");
  const share = unknown === writes ? total : `${formatCount(unknown)} of ${total}`;
  const reason = hasLearner
    ? "Zooscope missed these transactions and detected the changes later."
    : renderMessage(`Without the transaction stream, only the owners of ephemeral znodes are known. ${LEARNER_ADVICE}`);
  return renderMissingDataNotice(`The session is unknown for ${share} in this time range.`, reason);
}

/** The timeout for requests about session activity. It is long, because aggregating a large history is slow. */
const ACTIVITY_TIMEOUT_MS = 60_000;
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
    if (!activity.ok) return errorNote(activity.error);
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
    const { started_at: startedAt, ended_at: endedAt, timeout_ms: timeout, client } = session;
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
