import { Task, TaskStatus } from "@lit/task";
import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import type { EndedSession } from "../../api/endpoints";
import { formatApplication } from "../../format/groups";
import { escapeInvisible, renderMessage } from "../../format/names";
import { pluralize } from "../../format/numbers";
import { ROLE_LABELS } from "../../format/servers";
import { capitalize } from "../../format/text";
import { formatDuration, formatPointInTime } from "../../format/times";
import { timeTravelLink } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { IntervalController } from "../../ui/clock";
import { errorNote } from "../../ui/form";
import { renderLink } from "../../ui/links";
import { QueryParam } from "../../ui/query_param";
import { renderTable } from "../../ui/table";
import { formatInterval, renderEvents } from "../events";
import { formatEndCause, formatServer, renderMutedNote, renderRowToggle } from "./labels";

const REFRESH_INTERVAL_MS = 5_000;
const UNKNOWN = html`<span class="none">Unknown</span>`;

/** The sessions that have ended, with the facts that tell a failure of the client from one of the ensemble. */
@customElement("zs-ended-sessions")
export class EndedSessions extends AppComponent {
  @property({ attribute: false }) onShowWrites: (sessionId: string) => void = () => {};

  /** The session that was open when the list appeared. It comes first, however old it is. */
  private linkedId: string | undefined;
  private readonly expandedId = new QueryParam<string>(this, "ended", "");
  private readonly task = new Task(this, {
    args: () => [],
    task: (_, { signal }) => {
      const read = (session?: string) =>
        this.services.api.request("GET", "/api/sessions/ended", { query: { session }, signal });
      this.linkedId ??= this.expandedId.value;
      return Promise.all([read(), this.linkedId ? read(this.linkedId) : null]);
    },
  });

  constructor() {
    super();
    // A new row would move the one that the user is reading.
    new IntervalController(this, REFRESH_INTERVAL_MS, () => {
      if (this.task.status !== TaskStatus.PENDING && !this.querySelector(".row-details")) void this.task.run();
    });
  }

  protected override render(): unknown {
    const [outcome, linked] = this.task.value ?? [];
    if (!outcome?.ok) return outcome ? errorNote(outcome.error) : renderMutedNote("Loading…");
    const { sessions: latest, has_more: hasOlder } = outcome.value;
    const first = linked?.ok ? linked.value.sessions : [];
    const sessions = [...first, ...latest.filter(({ id }) => id !== first[0]?.id)];
    const absence = linked?.ok && !first.length ? this.renderAbsence(this.linkedId!) : null;
    if (!sessions.length) return absence ?? html`<p class="sessions-empty">Zooscope has not seen any session end.</p>`;
    return html`${absence}
      <p class="sessions-tools sessions-note">Was it the client or the ensemble? Open a session to see the evidence.</p>
      ${this.renderTable(sessions)}
      ${hasOlder ? renderMutedNote("GET /api/sessions/ended lists older sessions.") : nothing}`;
  }

  private renderAbsence(id: string): TemplateResult {
    return html`<p class="sessions-tools sessions-note">
      Session ${escapeInvisible(id)} has ended, but it is not in this list. ${this.renderWritesButton(id)}
    </p>`;
  }

  private renderWritesButton(id: string): TemplateResult {
    return html`<button type="button" class="link" @click=${() => this.onShowWrites(id)}>Show its writes</button>`;
  }

  private renderTable(sessions: readonly EndedSession[]): TemplateResult {
    const formatTime = (at?: number) => (at === undefined ? UNKNOWN : formatPointInTime(at, this.view.now));
    return renderTable({
      label: "Ended sessions",
      className: "sessions-table has-cards",
      columns: [
        { label: "Session", className: "sessions-identity", render: (session) => this.renderName(session) },
        { label: "Ended", render: ({ at }) => timeTravelLink(this.view, at, formatPointInTime(at, this.view.now)) },
        { label: "Cause", render: renderCause, hasValue: ({ cause, timeout_ms }) => Boolean(cause || timeout_ms) },
        {
          label: "Last contact",
          render: (session) => formatTime(session.last_seen_at),
          hasValue: (session) => session.last_seen_at !== undefined,
        },
        { label: "Client", render: renderClient, hasValue: ({ client }) => Boolean(client) },
        { label: "Server", render: renderServer, hasValue: ({ server }) => Boolean(server) },
        { label: "Ensemble", render: renderEnsembleState },
      ],
      rows: sessions,
      getKey: ({ id, at }) => `${id} ${at}`,
      getRowClasses: () => ({ "sessions-row": true }),
      renderDetails: (session) => (session.id === this.expandedId.value ? this.renderDetails(session) : null),
    });
  }

  private renderName({ id, name }: EndedSession): TemplateResult {
    const isExpanded = id === this.expandedId.value;
    const toggle = () => (this.expandedId.value = isExpanded ? "" : id);
    return html`${renderRowToggle(escapeInvisible(name || id), isExpanded, toggle)}
    ${name && name !== id ? html`<small class="sessions-id"><span class="mono">${id}</span></small>` : nothing}`;
  }

  private renderDetails(session: EndedSession): TemplateResult {
    const { application, evidence = "", events = [] } = session;
    const interval = formatInterval(session, this.view.now);
    const label = application && formatApplication(application, this.view.groups?.groups[application]?.product);
    const link = label && renderLink(this, { group: application }, label, "link");
    return html`<div class="sessions-detail-grid">
      <section>
        <h3>Evidence</h3>
        <p>${renderMessage(evidence)}</p>
        ${interval ? html`<p>It ended ${interval}.</p>` : nothing} ${link ? html`<p>Member of ${link}.</p>` : nothing}
        <p>${this.renderWritesButton(session.id)}</p>
      </section>
      <section>
        <h3>The ensemble before the session ended</h3>
        ${events.length ? renderEvents(this, events) : renderMutedNote("Zooscope observed no events.")}
      </section>
    </div>`;
  }
}

function renderCause(session: EndedSession): unknown {
  return withNote(formatCause(session), session.timeout_ms && `timeout ${formatDuration(session.timeout_ms)}`);
}

function renderClient({ client }: EndedSession): unknown {
  return client ? html`<span class="mono">${escapeInvisible(client)}</span>` : UNKNOWN;
}

function formatCause(session: EndedSession): unknown {
  if (!session.cause) return UNKNOWN;
  return capitalize(`${session.estimated ? "probably " : ""}${formatEndCause(session)}`);
}

function renderServer({ server, server_role: role }: EndedSession): unknown {
  return server ? withNote(formatServer(server), role && ROLE_LABELS[role]) : UNKNOWN;
}

function renderEnsembleState({ has_quorum: hasQuorum, leader, events = [] }: EndedSession): unknown {
  const state = hasQuorum === undefined ? UNKNOWN : hasQuorum ? "Had a quorum" : html`<b>Had no quorum</b>`;
  // The ensemble may have recovered before the session ended, so the events matter more than its state at the end.
  return withNote(
    state,
    events.length ? `after ${pluralize(events.length, "ensemble event")}` : leader && `led by ${formatServer(leader)}`,
  );
}

function withNote(value: unknown, note: string | 0 | undefined): TemplateResult {
  return html`${value} ${note ? html`<small>${note}</small>` : nothing}`;
}
