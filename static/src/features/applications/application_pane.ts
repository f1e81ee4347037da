import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { escapeInvisible, renderTruncatedName, renderZnodePath } from "../../format/names";
import { formatCount, pluralize } from "../../format/numbers";
import { formatAge, formatPointInTime, formatTimeOfDay } from "../../format/times";
import type { Group, Groups, Leadership, Member } from "../../live/protocol";
import type { Selection } from "../../live/view";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock_controller";
import { icon } from "../../ui/icons";
import { formatLayout, getApplicationName, getMemberName } from "./application";
import { renderStateIcon, renderStatusMessage } from "./application_status";
import { renderDeclarationHelp } from "./declaration_help";
import { renderFailovers } from "./failovers";
import { getMemberEntries, type MemberEntry, renderMemberAvatar, sortByImportance } from "./member_avatars";
import "./application_pane.css";

const MAX_LISTED_MEMBERS = 40;

/** The inspector's content for an application: its state, leader, successor, members and failovers. */
@customElement("zs-application-pane")
export class ApplicationPane extends AppComponent {
  @property() path = "";
  /** Omits the name and the status, for a page that shows them itself. */
  @property({ type: Boolean }) withoutHeading = false;

  constructor() {
    super();
    new ClockController(this);
  }

  protected override render(): TemplateResult {
    const { view, path } = this;
    const group = view.groups?.groups[path];
    if (!group) {
      return html`<h2 class="title">${escapeInvisible(path)}</h2>
        <p class="explanation">${explainAbsence(view.groups)}</p>`;
    }
    const history = view.groups?.leader_history?.[path] ?? [];
    const selectZnode = () => this.select({ kind: "znode", path });
    const heading = html`<h2 class="title">
        ${renderStateIcon(view, group)}${escapeInvisible(getApplicationName(group))} <span>${formatLayout(group)}</span>
      </h2>
      <p class="explanation">${renderStatusMessage(group)}</p>`;
    return html`<div class="application-pane">
      ${this.withoutHeading ? html`<h2 class="visually-hidden">Details</h2>` : heading}
      <dl class="facts">
        ${renderCurrentTerm(group, history.at(-1), view.now)} ${renderSuccessor(group)}
        <dt>Znode</dt>
        <dd><button class="znode-link" @click=${selectZnode}>${renderZnodePath(path)}</button></dd>
      </dl>
      ${this.renderMembers(group)} ${renderFailovers(history, view.now)}
      ${group.kind ? this.renderDiagramButton(group) : renderDeclarationHelp(group)}
    </div>`;
  }

  private renderMembers(group: Group): TemplateResult {
    // The members of a lock or an election (`line`) keep their order, because it shows who is next.
    const entries = group.line ? getMemberEntries(group) : sortByImportance(getMemberEntries(group));
    const hiddenCount = entries.length - MAX_LISTED_MEMBERS;
    const missingCount = group.missing?.length ? `, ${formatCount(group.missing.length)} missing` : "";
    return html`<h3 class="pane-heading">${pluralize(group.members.length, "member")}${missingCount}</h3>
      <ul class="application-members">
        ${entries.slice(0, MAX_LISTED_MEMBERS).map((entry) => html`<li>${this.renderMember(group, entry)}</li>`)}
      </ul>
      ${hiddenCount > 0 ? html`<p class="pane-note">and ${formatCount(hiddenCount)} more</p>` : nothing}`;
  }

  private renderMember(group: Group, entry: MemberEntry): TemplateResult {
    const { member } = entry;
    if (!member) return renderMissingMember(group, entry);
    const role = getMemberRole(group, member);
    const { note = "", session, path } = member;
    const details = [note.includes(role) ? "" : role, note].filter(Boolean).join(", ");
    const selection: Selection = session ? { kind: "node", id: session } : { kind: "znode", path };
    return html`<button @click=${() => this.select(selection)}>
      ${renderMemberAvatar(group, entry)}
      <span><b>${escapeInvisible(entry.name)}</b> <small>${escapeInvisible(details)}</small></span>
    </button>`;
  }

  private renderDiagramButton(group: Group): unknown {
    if (!group.members.length || this.view.status?.data_directory) return nothing;
    return html`<button
      class="btn-line"
      data-tooltip="Show its members, sessions, watches and servers (p)"
      @click=${() => this.view.dispatch({ type: "toggle-presentation" })}
    >
      ${icon("i-screen")}Show diagram
    </button>`;
  }

  private select(selection: Selection): void {
    this.view.dispatch({ type: "select", selection });
  }
}

function explainAbsence(groups: Groups | null): string {
  if (!groups) return "No data yet.";
  return groups.omitted_count
    ? "This application was removed, or is omitted because the list is too large."
    : "This application no longer exists.";
}

function renderCurrentTerm(group: Group, term: Leadership | undefined, now: number): unknown {
  const isCurrent = term && term.until === undefined && (!term.leader || term.session === group.leader_session);
  if (!isCurrent) return nothing;
  const suffix = term.since_or_earlier ? " or earlier" : `, ${formatAge(now - term.since)}`;
  return html`<dt>${term.leader ? "Leader since" : "No leader since"}</dt>
    <dd>${formatPointInTime(term.since, now)}${suffix}</dd>`;
}

function renderSuccessor(group: Group): unknown {
  const successor = group.members.find(({ path }) => path === group.next);
  if (!successor) return nothing;
  return html`<dt>Successor</dt>
    <dd>${renderTruncatedName(getMemberName(successor))}</dd>`;
}

/** Returns "" for an ordinary member. */
function getMemberRole(group: Group, member: Member): string {
  if (member.path === group.leader) return group.role || "leader";
  if (member.path === group.next) return "next in line";
  return member.session ? "" : "persistent znode";
}

function renderMissingMember(group: Group, entry: MemberEntry): TemplateResult {
  const since = group.missing?.find(({ name }) => name === entry.name)?.since;
  const status = since === undefined ? "missing" : `missing since ${formatTimeOfDay(since)}`;
  return html`<div>
    ${renderMemberAvatar(group, entry)}
    <span><b>${escapeInvisible(entry.name)}</b> <small class="is-critical">${status}</small></span>
  </div>`;
}
