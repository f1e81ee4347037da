import { html, nothing, type PropertyValues, type TemplateResult } from "lit";
import { customElement, property, state } from "lit/decorators.js";
import { keyed } from "lit/directives/keyed.js";
import type { SearchMatch } from "../../format/content";
import { decodeUrlName, escapeInvisible, renderEscaped, renderZnodeName } from "../../format/names";
import { formatZxid } from "../../format/numbers";
import { ancestorsOf, nameOf, parentOf, ROOT } from "../../format/paths";
import { parseSequentialName } from "../../format/sequential_names";
import { formatPointInTime, formatTimestamp } from "../../format/times";
import { getLeaderQualifier } from "../../live/nodes";
import { explainNeedsMirror, getUnreadReason, isOnDemand } from "../../live/on_demand";
import type { Znode } from "../../live/protocol";
import { znodeTopic } from "../../live/topics";
import type { ViewState } from "../../live/view";
import { AppComponent } from "../../ui/app_component";
import "../../ui/clipboard";
import { note, errorNote } from "../../ui/form";
import { glyph } from "../../ui/icons";
import type { TimeRange } from "../../ui/navigation";
import { QueryParam } from "../../ui/query_param";
import { TopicController } from "../../ui/topic_controller";
import { renderAlertButton, suggestServiceRule } from "../health";
import "../history";
import "./acl_tab";
import "./action_menu";
import type { ActionTarget } from "./actions";
import "./data_tab";
import { toActionTarget } from "./selection";
import "./watches";
import "./pane.css";

/**
 * These fields are hidden for a deleted znode. Its children had to be deleted first, so the fields' last values
 * describe that cleanup and not the znode's normal state.
 */
const CHILD_FIELDS: ReadonlySet<string> = new Set(["numChildren", "cversion", "pzxid"]);

/** Later times are treated as invalid. */
const MAX_TIMESTAMP_MS = Date.UTC(9999, 0);

const TABS = ["data", "stat", "acl", "history"] as const;

type ZnodeTab = (typeof TABS)[number];

const TAB_LABELS: Record<ZnodeTab, string> = { data: "Data", stat: "Stat", acl: "ACL", history: "History" };

/** The pane that shows a znode's details. If the znode is deleted, the pane keeps showing its last value. */
@customElement("zs-znode-pane")
export class ZnodePane extends AppComponent {
  @property() path = "";
  /** The search match to highlight in the Data tab. */
  @state() private match: SearchMatch | null = null;

  // The next two fields are not `@state`, because every change of the znode would then cause a render. Instead,
  // `this.topic` requests at most one render per animation frame.
  /** The last state in which the znode existed. */
  private znode: Znode | null = null;
  private deletedAtMs: number | null = null;
  private openedAtMs = 0;

  private readonly tab = new QueryParam(this, "znode-tab", "data", TABS);
  /** The subscription to the znode's live state. */
  private readonly topic = new TopicController(this, () => znodeTopic(this.path), {
    onValue: (value) => this.handleValue(value),
  });
  /** A time range that has not yet been handed to the History tab. */
  private pendingRange: TimeRange | null = null;

  constructor() {
    super();
    // A navigation request triggers an update, which applies it.
    this.observe(() => this.services.navigation);
    this.observe(() => this.services.jobs);
  }

  private get isDeleted(): boolean {
    return this.deletedAtMs !== null;
  }

  /** The znode as a target for actions, or undefined if it has been deleted or has not loaded yet. */
  private get target(): ActionTarget | undefined {
    return this.isDeleted ? undefined : toActionTarget(this.path, this.znode);
  }

  protected override willUpdate(changes: PropertyValues): void {
    if (changes.has("path")) {
      this.znode = null;
      this.deletedAtMs = null;
      this.openedAtMs = this.view.serverNow;
      this.match = null;
      this.pendingRange = null;
    }
    this.applyNavigationRequest();
    // ZooKeeper has no watch for ACLs, so also reload the ACL after each job, such as a recursive change or its undo.
    const { jobs, znodeActions } = this.services;
    const endedJobs = jobs.all.filter(({ state }) => state !== "running").map(({ id }) => id);
    const { stat, unreadable } = this.znode ?? {};
    znodeActions.inspectedAcl.setRevision([stat?.czxid, stat?.aversion, unreadable, ...endedJobs].join());
  }

  /** Another component can ask this pane to show the changes in a time range, or to highlight a search match. */
  private applyNavigationRequest(): void {
    const request = this.services.navigation.takeZnodeRequest(this.path);
    if (!request) return;
    if ("range" in request) {
      this.tab.value = "history";
      this.pendingRange = request.range;
    } else {
      this.tab.value = "data";
      this.match = request.match;
    }
  }

  /** A "changed" rule ignores ephemeral znodes, so it suits neither one of them nor their parent. */
  private suggestRule() {
    const { path, target } = this;
    if (!target || target.ephemeral) return { kind: "missing", path } as const;
    if (this.view.groups?.groups[path]?.is_service) return suggestServiceRule(path);
    const below = this.znode?.member_count;
    if (below) return { kind: "members", path, below } as const;
    return { kind: "changed", path, recursive: target.children > 0 } as const;
  }

  protected override render(): TemplateResult {
    const { path, target } = this;
    const copyButton = html`<zs-copy-button name="path" label="Copy path" .getText=${() => path}></zs-copy-button>`;
    return html`<section class="znode-pane ${this.isDeleted ? "past" : ""}" aria-label="Znode ${escapeInvisible(path)}">
      <header class="znode-header">
        <div class="znode-path">${this.renderBreadcrumbs()}${this.renderHeading()}</div>
        ${keyed(path, copyButton)}
        ${this.topic.value ? renderAlertButton(this, this.suggestRule(), { className: "btn-text" }) : nothing}
        ${target ? html`<zs-znode-action-bar .target=${target}></zs-znode-action-bar>` : nothing}
      </header>
      <zs-subject-problems kind="znode" .subject=${path}></zs-subject-problems>
      ${this.renderReadStatus()} ${this.znode ? this.renderBody(this.znode) : this.renderPlaceholder()}
    </section>`;
  }

  protected override updated(): void {
    // The History tab has now received the range, which must be applied only once.
    if (this.querySelector("zs-history-tab")) this.pendingRange = null;
    const { jobs, navigation } = this.services;
    const movedPath = this.isDeleted && !this.view.playback && jobs.findMovedPath(this.path, this.openedAtMs);
    if (movedPath) navigation.showZnode(movedPath);
  }

  private renderBreadcrumbs(): TemplateResult | typeof nothing {
    const ancestors = ancestorsOf(this.path).filter((path) => path !== ROOT);
    if (!ancestors.length) return nothing;
    const buttons = ancestors.map((path) => {
      const show = (): void => this.services.navigation.showZnode(path);
      return html`<button type="button" @click=${show}>
        /${renderZnodeName(nameOf(path), { sequential: false })}
      </button>`;
    });
    return html`<p class="znode-breadcrumbs">${buttons}/</p>`;
  }

  private renderHeading(): TemplateResult {
    const { path, znode } = this;
    // A top-level znode has no breadcrumbs, so the heading shows its whole path.
    const isTopLevel = path === ROOT || parentOf(path) === ROOT;
    const name = isTopLevel ? path : nameOf(path);
    // Until the znode has loaded, guess from its name.
    const isSequential = znode?.sequential ?? (!isTopLevel && parseSequentialName(name) !== null);
    return html`<h2 class="znode-name ${decodeUrlName(name) === name ? "" : "is-url"}" tabindex="-1">
      ${renderZnodeName(decodeUrlName(name), { sequential: isSequential })}
    </h2>`;
  }

  /** Says what the znode is, above its Stat. If its kind is unknown, the description of `ephemeralOwner` says why. */
  private renderSummary(znode: Znode): TemplateResult {
    const { kind, label } = this.services.znodeActions.kinds.describe(znode);
    return html`${znode.summary && !this.isDeleted ? html`<p class="znode-message">${renderEscaped(znode.summary)}</p>` : nothing}
    ${kind === "unknown" ? nothing : html`<p class="znode-kind">${glyph(kind, { sequential: znode.sequential })}${label}</p>`}`;
  }

  /** Says why the znode could not be read and, in on-demand mode, when it was last read. */
  private renderReadStatus(): unknown {
    const { read_at: readAt, problem: error = null } = this.topic.value ?? {};
    if (!readAt) return errorNote(error);
    const text = `Read at ${formatPointInTime(readAt, this.view.serverNow)}.`;
    return error ? note("unknown", `${text} ${error.message}`) : html`<p class="znode-read-time">${text}</p>`;
  }

  private renderPlaceholder(): unknown {
    const { value, error } = this.topic;
    if (getUnreadReason(value)) return isOnDemand(this.view) ? nothing : this.renderHistory();
    if (value && !value.exists) {
      return html`<p class="znode-message">There is no znode at this path.</p>
        ${this.renderHistory()}`;
    }
    return html`<p class="znode-message">${error ? `${error.message} ${error.hint ?? ""}` : "Loading…"}</p>`;
  }

  private renderBody(znode: Znode): TemplateResult {
    if (znode.unreadable) {
      const isTopLevel = this.path.lastIndexOf("/") === 0;
      const hint =
        isTopLevel && this.view.pathPermissions.hasZooKeeperAuth ? " Zooscope’s credentials may be wrong." : "";
      return html`<p class="znode-message">
          No read access. The ACL of this znode does not grant Zooscope READ.${hint}
        </p>
        ${this.renderTabPanel("acl", znode)}`;
    }
    const { view, path, isDeleted } = this;
    const tab = this.tab.value;
    const showSession = (id: string): void => this.services.navigation.showSession(id);
    const watchers = keyed(path, html`<zs-znode-watchers .path=${path}></zs-znode-watchers>`);
    return html`${isDeleted ? this.renderDeletionNotice() : nothing}
      <div class="znode-tabs" role="tablist" aria-label="Znode details" @keydown=${this.handleTabKeyDown}>
        ${TABS.map((candidate) => this.renderTab(candidate))}
      </div>
      <div class="znode-panel" role="tabpanel" id="znode-panel" aria-labelledby="znode-tab-${tab}">
        ${tab === "data" || tab === "stat" ? renderOwnerLine(view, znode, isDeleted, showSession) : nothing}
        ${this.renderTabPanel(tab, znode)}
        ${tab === "stat" && view.permissions.has("watches.read") ? watchers : nothing}
      </div>`;
  }

  private renderDeletionNotice(): TemplateResult {
    const { path, znode, deletedAtMs } = this;
    return html`<zs-deletion-notice .path=${path} .znode=${znode} .deletedAtMs=${deletedAtMs}></zs-deletion-notice>`;
  }

  private renderHistory(): TemplateResult {
    if (isOnDemand(this.view)) return html`<p class="znode-empty">${explainNeedsMirror("The history")}</p>`;
    return html`<zs-history-tab
      .path=${this.path}
      .znode=${this.znode}
      .deletedAtMs=${this.deletedAtMs}
      .requestedRange=${this.pendingRange}
    ></zs-history-tab>`;
  }

  private renderTab(tab: ZnodeTab): TemplateResult {
    const isSelected = tab === this.tab.value;
    return html`<button
      type="button"
      role="tab"
      id="znode-tab-${tab}"
      aria-controls="znode-panel"
      aria-selected=${isSelected}
      tabindex=${isSelected ? 0 : -1}
      @click=${() => (this.tab.value = tab)}
    >
      ${TAB_LABELS[tab]}
    </button>`;
  }

  private renderTabPanel(tab: ZnodeTab, znode: Znode): unknown {
    const { path, isDeleted, match } = this;
    switch (tab) {
      case "data":
        return keyed(path, html`<zs-data-tab .znode=${znode} .isDeleted=${isDeleted} .match=${match}></zs-data-tab>`);
      case "stat":
        return [this.renderSummary(znode), renderStatTab(znode, isDeleted)];
      case "acl":
        return html`<zs-acl-tab .path=${path} .target=${this.target}></zs-acl-tab>`;
      case "history":
        return this.renderHistory();
    }
  }

  /** `value` is null while the znode is loading. */
  private handleValue(value: Znode | null): void {
    if (getUnreadReason(value)) return;
    const isMissing = value !== null && !value.exists;
    if (isMissing) {
      // If the pane has seen the znode before, it has been deleted. Its last state stays on display.
      if (this.znode) this.deletedAtMs ??= this.services.clock.read().now;
      return;
    }
    this.znode = value;
    this.deletedAtMs = null;
  }

  private readonly handleTabKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== "ArrowRight" && event.key !== "ArrowLeft") return;
    event.preventDefault();
    const step = event.key === "ArrowRight" ? 1 : -1;
    const wrappedIndex = (TABS.indexOf(this.tab.value) + step + TABS.length) % TABS.length;
    const tab = TABS[wrappedIndex]!;
    this.tab.value = tab;
    this.querySelector<HTMLElement>(`#znode-tab-${tab}`)?.focus();
  };
}

/** Names the owner of an ephemeral znode, with links to its client in the diagram and to its session. */
function renderOwnerLine(
  view: ViewState,
  znode: Znode,
  isDeleted: boolean,
  showSession: (sessionId: string) => void,
): TemplateResult | typeof nothing {
  // Only an ephemeral znode has a session ID as its owner. For other kinds, the field is 0, a container flag or a TTL.
  const sessionId = (znode.kind === "ephemeral" && znode.stat?.owner) || "";
  const name = znode.owner_name;
  const prefix = isDeleted ? "Was owned by" : "Owned by";
  const handleClick = (): void => showSession(sessionId);
  const sessionLink = html`<button type="button" class="link" @click=${handleClick}>session ${sessionId}</button>`;
  if (!name) return sessionId ? html`<p class="znode-owner">${prefix} ${sessionLink}</p>` : nothing;

  const crown = html`<svg class="crown" aria-hidden="true"><use href="#i-crown"></use></svg>`;
  const title = view.groups?.groups[znode.group ?? ""]?.kind === "lock" ? "holder" : "leader";
  const leader = znode.is_leader && !isDeleted ? html`${crown}the ${getLeaderQualifier(view)}${title}` : nothing;
  const session = sessionId ? html`<span>in ${sessionLink}</span>` : nothing;
  return html`<p class="znode-owner">
    ${prefix} ${renderOwnerName(view, name, isDeleted ? "" : sessionId)}${leader}${session}
  </p>`;
}

function renderOwnerName(view: ViewState, name: string, sessionId: string): TemplateResult {
  // Outside the lab, a node's ID is its session ID, and the pane loads it even if it is not in the diagram.
  const isLoadable = sessionId && !view.status?.lab && !view.playback && !view.status?.data_directory;
  const id = isLoadable ? sessionId : Object.values(view.diagram?.nodes ?? {}).find((node) => node.name === name)?.id;
  if (!id) return html`<b>${escapeInvisible(name)}</b>`;
  const select = (): void => view.dispatch({ type: "select", selection: { kind: "node", id } });
  return html`<button type="button" class="link" @click=${select}>${escapeInvisible(name)}</button>`;
}

/** Shows a znode's Stat as a table. The explanations are folded, so that the watchers below stay on the screen. */
function renderStatTab(znode: Znode, isDeleted: boolean): unknown {
  const fields = (znode.stat_fields ?? []).filter(({ field }) => !(isDeleted && CHILD_FIELDS.has(field)));
  if (!fields.length) return nothing;
  const rows = fields.map(
    ({ field, value }) =>
      html`<tr>
        <th scope="row">${field}</th>
        <td>${renderEscaped(field.endsWith("zxid") ? formatZxid(value) : (formatTimeField(znode, field) ?? value))}</td>
      </tr>`,
  );
  const explanations = fields.map(({ field, description }) =>
    description ? html`<p><code>${field}</code> ${renderEscaped(description)}</p>` : nothing,
  );
  return html`<table class="znode-stat" aria-label="Stat">
      <tbody>
        ${rows}
      </tbody>
    </table>
    <details class="znode-stat-explanations">
      <summary>What these values mean</summary>
      ${explanations}
    </details>`;
}

/**
 * Formats ctime or mtime in the user's time zone, to replace the UTC text in `stat_fields`. Returns undefined for other
 * fields, and for unset or invalid times.
 */
function formatTimeField(znode: Znode, field: string): string | undefined {
  const timeMs = field === "ctime" || field === "mtime" ? znode.stat?.[field] : undefined;
  return timeMs && timeMs > 0 && timeMs < MAX_TIMESTAMP_MS ? formatTimestamp(timeMs, 3) : undefined;
}
