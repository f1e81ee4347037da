// The details of an application, on its page. The details of an unrecognized layout are in the inspector.
import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { clusterUrl } from "../../api/urls";
import { escapeInvisible, renderZnodePath } from "../../format/names";
import { nameOf } from "../../format/paths";
import { capitalize } from "../../format/text";
import { formatAge, formatPointInTime } from "../../format/times";
import { renderTruncatedName } from "../../format/truncated_names";
import { getLeaderQualifier } from "../../live/nodes";
import { explainNeedsMirror, isOnDemand } from "../../live/on_demand";
import type { Group, Groups, Leadership, LockHold } from "../../live/protocol";
import type { Selection, ViewState } from "../../live/view";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import "../events";
import "../health";
import {
  formatLayout,
  getApplicationName,
  getLeaderNoun,
  getMemberName,
  renderStateIcon,
  renderStatusMessage,
} from "./application";
import { renderFailovers } from "./leader_history";
import "./member_list";
import "./application_pane.css";

/** A shorter prefix is not distinctive enough to identify an application's znodes. */
const MIN_PREFIX_LENGTH = 3;

/** Shows an application's state, leader, successor, members and failovers. */
@customElement("zs-application-pane")
export class ApplicationPane extends AppComponent {
  @property() path = "";
  /** Omits what the application's page shows itself: the name, the status and the events. */
  @property({ type: Boolean }) isOnPage = false;
  /** Omits the members that the diagram or a table shows. */
  @property({ type: Boolean }) isBesideDiagram = false;
  /** False if the page lists the members itself. */
  @property({ attribute: false }) hasMemberList = true;

  constructor() {
    super();
    new ClockController(this);
  }

  protected override render(): TemplateResult {
    const { view, path } = this;
    const group = view.groups?.groups[path];
    if (!group) {
      return html`<h2 class="title">${escapeInvisible(path)}</h2>
        <p class="explanation">
          ${isOnDemand(view) ? explainNeedsMirror("Application monitoring") : explainAbsence(view.groups)}
        </p>`;
    }
    const history = view.groups?.leader_history?.[path] ?? [];
    const isLayoutRecognized = Boolean(group.kind);
    const selectZnode = () => this.select({ kind: "znode", path });
    const heading = html`<h2 class="title">
        ${renderStateIcon(view, group)}${escapeInvisible(getApplicationName(group))} <span>${formatLayout(group)}</span>
      </h2>
      <p class="explanation">${renderStatusMessage(view, group)}</p>`;
    const memberList = html`<zs-member-list .group=${group} .isBesideDiagram=${this.isBesideDiagram}></zs-member-list>`;
    return html`<div class="application-pane">
      ${this.isOnPage ? html`<h2 class="visually-hidden">Details</h2>` : heading}
      <zs-subject-problems kind="application" .subject=${path}></zs-subject-problems>
      <dl class="facts">
        ${getLeaderQualifier(view) ? nothing : renderCurrentTerm(group, history.at(-1), view.now)}
        ${renderSuccessor(group)}
        <dt>Znode</dt>
        <dd><button class="znode-link" @click=${selectZnode}>${renderZnodePath(path)}</button></dd>
      </dl>
      ${isLayoutRecognized ? renderCaveat(view) : nothing}
      ${this.isOnPage ? nothing : renderApplicationEvents(view, path)} ${this.hasMemberList ? memberList : nothing}
      ${renderFailovers(history, view.now, getLeaderNoun(group))}
      ${isLayoutRecognized ? nothing : renderDeclarationHelp(group)}
    </div>`;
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

/** Renders when the current term began. A term is a period in which the group had the same leader, or none. */
function renderCurrentTerm(group: Group, term: Leadership | undefined, now: number): unknown {
  if (group.hold) return renderHold(group.hold, now);
  const isCurrent = term && term.until === undefined && (!term.leader || term.session === group.leader_session);
  if (!isCurrent) return nothing;
  const suffix = term.since_or_earlier ? " or earlier" : `, ${formatAge(now - term.since)}`;
  const title = getLeaderNoun(group);
  return html`<dt>${term.leader ? capitalize(title) : `No ${title}`} since</dt>
    <dd>${formatPointInTime(term.since, now)}${suffix}</dd>`;
}

function renderHold({ since, since_or_earlier: isLowerBound, has_own_waiter: hasOwnWaiter }: LockHold, now: number) {
  return html`<dt>Held for</dt>
    <dd>
      ${isLowerBound ? "at least " : ""}${formatAge(now - since)}.
      ${hasOwnWaiter ? "A waiter is from the holder’s own session." : ""}
    </dd>`;
}

/** Renders the application's recent events. A data directory has none. */
export function renderApplicationEvents(view: ViewState, path: string): unknown {
  if (view.status?.data_directory) return nothing;
  return html`<section class="application-events" aria-label="Events">
    <h3 class="pane-heading">Events</h3>
    <zs-event-feed .path=${path}></zs-event-feed>
  </section>`;
}

function renderCaveat(view: ViewState): TemplateResult {
  // A recording that is opened as a file has no web server behind it.
  const isRecordingFile = view.playback?.liveStatus === null;
  const link = html`<a class="text-link" href=${clusterUrl("/applications/guide")} target="_blank"
    >What Zooscope reports</a
  >`;
  return html`<p class="pane-note application-caveat">
    ZooKeeper does not show whether an application works. ${isRecordingFile ? nothing : link}
  </p>`;
}

function renderSuccessor(group: Group): unknown {
  const successor = group.members.find(({ path }) => path === group.successor);
  if (!successor) return nothing;
  return html`<dt>Successor</dt>
    <dd>${renderTruncatedName(getMemberName(successor))}</dd>`;
}

/**
 * Explains how to make Zooscope recognize an unknown application. The user writes a declaration, which is a Python
 * object that describes the application's layout (the way it names and arranges its znodes).
 */
function renderDeclarationHelp(group: Group): TemplateResult {
  return html`<h3 class="pane-heading">Declare this application</h3>
    <p class="pane-note">
      Zooscope does not recognize this layout, so it cannot identify a leader. You can declare it in a few lines of
      Python:
    </p>
    <pre class="declaration" tabindex="0" aria-label="Declaration template">${buildDeclaration(group)}</pre>
    <p class="pane-note">
      Run <code>zooscope docs applications</code> to learn how to install a declaration and report member names and the
      leader.
    </p>`;
}

/** Returns Python code that matches the members by their common prefix or, failing that, by their parent's name. */
export function buildDeclaration(group: Group): string {
  const prefix = getCommonPrefix(group.members.map(({ path }) => nameOf(path)));
  const parent = nameOf(group.path);
  const isPrefixDistinctive = prefix.length >= MIN_PREFIX_LENGTH;
  const canUseParentUnescaped = /^[\w-]+$/.test(parent);
  const pattern = !isPrefixDistinctive && canUseParentUnescaped ? `${parent}/.+` : `${prefix}.+`;
  return (
    "from zkbridge.recognizers import Declaration\n\n" +
    `MY_APPLICATION = Declaration("My application", "${pattern}", "membership")`
  );
}

/**
 * Returns the prefix that all names share, without trailing digits, which could be part of a sequence number. The
 * prefix contains only characters that need no escaping in a regular expression.
 */
function getCommonPrefix(names: readonly string[]): string {
  let prefix = /^[\w-]*/.exec(names[0] ?? "")![0];
  for (const name of names) {
    while (!name.startsWith(prefix)) prefix = prefix.slice(0, -1);
  }
  return prefix.replace(/\d+$/, "");
}
