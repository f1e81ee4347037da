// The History tab, and the notice that replaces the details of a deleted znode.
import { html, nothing, type PropertyValues, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { ROOT } from "../../format/paths";
import { formatPointInTime, formatTimeAgo } from "../../format/times";
import type { Znode } from "../../live/protocol";
import { formatChangeTime } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import { errorNote } from "../../ui/form";
import type { TimeRange } from "../../ui/navigation";
import { QueryParam } from "../../ui/query_param";
import { HistoryController } from "./history_controller";
import { type HistoryHost, HistoryList, renderChangeAuthor, renderRestoreButton, UNKNOWN_AUTHOR } from "./history_list";
import "./history.css";

type HistoryScope = "znode" | "subtree";

/** Lists the recorded changes of a znode or its subtree, with their time, author and diff. */
@customElement("zs-history-tab")
export class HistoryTab extends AppComponent {
  @property() path = "";
  /** The last known state of the znode, which is kept after its deletion. */
  @property({ attribute: false }) znode: Znode | null = null;
  @property({ attribute: false }) deletedAtMs: number | null = null;
  /** A time range that another page has linked to. Setting it shows the changes of the whole subtree in that range. */
  @property({ attribute: false }) requestedRange: TimeRange | null = null;

  /** The last path that was seen with children and no data. Losing its last child does not change the scope. */
  private folderPath = "";

  // The filters are kept in the URL, in the query parameters "history" and "history-range".
  private readonly scopeParam = new QueryParam<HistoryScope | "">(this, "history", /* default */ "", [
    "znode",
    "subtree",
  ]);
  private readonly rangeParam = new QueryParam<string>(this, "history-range", /* default */ "");
  /** Loads the changes that match the filters, and reloads them when `revision` changes. */
  private readonly history = new HistoryController(
    this,
    () => ({ path: this.path, recursive: this.scope === "subtree", range: this.range }),
    () => this.revision,
  );
  /** With a time range, the list does not show whether a deletion is the znode's latest change. */
  private readonly ownHistory = new HistoryController(
    this,
    () => (this.range && this.listsOwnDeletion ? { path: this.path, recursive: false, range: null } : null),
    () => this.revision,
  );
  private readonly list = new HistoryList(this, this.history, () =>
    this.range ? this.ownHistory.entries : this.history.entries,
  );

  constructor() {
    super();
    this.observe(() => this.services.permissions);
  }

  private get defaultScope(): HistoryScope {
    return this.folderPath === this.path ? "subtree" : "znode";
  }

  private get scope(): HistoryScope {
    return this.scopeParam.value || this.defaultScope;
  }

  /** The URL stores the range together with its znode's path, so that it does not apply to the next selected znode. */
  private get range(): TimeRange | null {
    return parseHistoryRange(this.rangeParam.value, this.path);
  }

  private get listsOwnDeletion(): boolean {
    return this.history.entries?.some(({ change }) => change.kind === "deleted" && change.path === this.path) ?? false;
  }

  /**
   * A value that changes whenever the history may have new entries. The page does not watch descendants, so for a
   * subtree it includes the cluster's zxid, which changes with every transaction. If Zooscope shows a ZooKeeper data
   * directory instead of a live cluster, the value also changes when the files have finished loading. Zooscope's own
   * session changes with the bridge, and another bridge has other IDs for the same changes.
   */
  private get revision(): string {
    const { status } = this.view;
    const clusterZxid = this.scope === "subtree" ? status?.zxid : "";
    const source = [status?.session, status?.data_directory?.loading];
    return [
      this.znode?.stat?.mzxid,
      this.znode?.stat?.aversion,
      this.deletedAtMs,
      clusterZxid,
      ...source,
      isCauseDue(this),
    ].join();
  }

  protected override willUpdate(changed: PropertyValues<this>): void {
    const { stat, redacted } = this.znode ?? {};
    if (stat?.children && !stat.data_length && !redacted && this.path !== ROOT) this.folderPath = this.path;
    if (!changed.has("requestedRange") || !this.requestedRange) return;
    this.scopeParam.value = "subtree";
    this.rangeParam.value = formatHistoryRange(this.requestedRange, this.path);
  }

  protected override render(): TemplateResult {
    const { entries, error } = this.history;
    const placeholder = error ? nothing : html`<p class="znode-empty">Loading…</p>`;
    return html`<div class="history-filters">
        <div class="segments" role="group" aria-label="History scope">
          ${this.renderScopeButton("znode", "This znode")}${this.renderScopeButton("subtree", "Include descendants")}
        </div>
        ${this.renderRange()}
      </div>
      ${errorNote(error)} ${entries ? this.list.render(entries) : placeholder}`;
  }

  private renderScopeButton(scope: HistoryScope, label: string): TemplateResult {
    const select = () => (this.scopeParam.value = scope === this.defaultScope ? "" : scope);
    return html`<button type="button" aria-pressed=${this.scope === scope} @click=${select}>${label}</button>`;
  }

  private renderRange(): TemplateResult | typeof nothing {
    const { range } = this;
    if (!range) return nothing;
    return html`<p>
      ${range.from ? `From ${this.formatTime(range.from)} to` : "Until"} ${this.formatTime(range.to)}.
      <button type="button" class="link" @click=${() => (this.rangeParam.value = "")}>Show all times</button>
    </p>`;
  }

  private formatTime(timeMs: number): string {
    return formatPointInTime(timeMs, this.view.serverNow);
  }
}

/** Says when the displayed znode was deleted and by whom, and offers to restore it. */
@customElement("zs-deletion-notice")
export class DeletionNotice extends AppComponent {
  @property() path = "";
  /** The last known state of the znode. */
  @property({ attribute: false }) znode: Znode | null = null;
  /** When the page noticed the deletion. This can be late, so it is used only if the history lacks the deletion. */
  @property({ attribute: false }) deletedAtMs = 0;

  /** Loads the znode's changes, newest first, if recording is enabled. */
  private readonly history = new HistoryController(
    this,
    () => (this.view.recording ? { path: this.path, recursive: false, range: null } : null),
    // The changes are loaded again whenever this key changes.
    () => `${this.deletedAtMs} ${this.view.status?.session} ${isCauseDue(this)}`,
  );

  constructor() {
    super();
    // Renders again every second, to update the time since the deletion.
    new ClockController(this);
    this.observe(() => this.services.permissions);
  }

  protected override render(): TemplateResult {
    const { view } = this;
    const latestChange = this.history.entries?.find(({ change }) => change.path === this.path)?.change;
    const deletion = latestChange?.kind === "deleted" ? latestChange : null;
    const elapsedMs = Math.max(0, view.now - (deletion?.at ?? this.deletedAtMs));
    // `from` is set if the deletion happened during a gap in the history, so that only a time range is known.
    const time = deletion?.from ? formatChangeTime(deletion, view.serverNow) : formatTimeAgo(elapsedMs);
    const author = deletion && renderChangeAuthor(this, deletion);
    return html`<div class="znode-deleted">
      <p role="status">
        <b>Deleted ${time}</b>${author ? html`${deletion.removal_cause ? "." : " by"} ${author}` : nothing}.
        ${deletion && !author ? UNKNOWN_AUTHOR : nothing} Showing its last value.
      </p>
      ${deletion ? renderRestoreButton(this, "Restore") : nothing}
    </div>`;
  }
}

/** Polling shows the end of a session a few seconds after the deletion of its znodes. */
const REMOVAL_CAUSE_DELAY_MS = 5_000;

function isCauseDue({ view, znode, deletedAtMs }: HistoryHost): boolean {
  return znode?.kind === "ephemeral" && deletedAtMs !== null && view.now - deletedAtMs > REMOVAL_CAUSE_DELAY_MS;
}

function formatHistoryRange({ from, to }: TimeRange, path: string): string {
  return `${Math.floor(from)}-${Math.ceil(to)}:${path}`;
}

/** Returns null if the parameter is malformed or belongs to another znode. */
function parseHistoryRange(param: string, path: string): TimeRange | null {
  const [, from, to, rangePath] = /^(\d+)-(\d+):(.*)$/s.exec(param) ?? [];
  return rangePath === path ? { from: Number(from), to: Number(to) } : null;
}
