import { html, nothing, type PropertyValues, type TemplateResult } from "lit";
import { customElement, property, state } from "lit/decorators.js";
import type { RecordedChange } from "../../api/endpoints";
import { aclsEqual, OPEN_ACL } from "../../format/acl";
import { splitLines } from "../../format/lines";
import { MISSING_VALUE_MESSAGES } from "../../format/missing_value";
import { renderTextRun, renderZnodePath } from "../../format/names";
import { formatCount, formatZxid, pluralize } from "../../format/numbers";
import { formatPointInTime, formatTimestamp } from "../../format/times";
import type { Znode } from "../../live/protocol";
import { formatChangeTime, timeTravelLink } from "../../playback/point_in_time";
import { aclList } from "../../ui/acl_list";
import { AppComponent } from "../../ui/app_component";
import { problemNote } from "../../ui/form";
import type { TimeRange } from "../../ui/navigation";
import { QueryParam } from "../../ui/query_param";
import { renderChangeAuthor, UNKNOWN_AUTHOR } from "./change_author";
import { HistoryController } from "./history_controller";
import { groupDeletions, type HistoryEntry, type HistoryGroup, isDataWrite } from "./history_entries";
import { formatHistoryRange, parseHistoryRange } from "./history_range";
import type { DiffLine } from "./line_diff";
import { renderRestoreButton, renderRevertButton } from "./undo_buttons";
import "./history.css";

const COLLAPSED_LINE_COUNT = 12;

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

  /** The IDs of the changes whose full diff, or full list of deleted paths, the user has opened. */
  @state() private expandedIds: ReadonlySet<string> = new Set();

  private readonly scope = new QueryParam<HistoryScope>(this, "history", "znode", ["znode", "subtree"]);
  private readonly rangeParam = new QueryParam<string>(this, "history-range", "");
  private readonly history = new HistoryController(
    this,
    () => ({ path: this.path, recursive: this.scope.value === "subtree", range: this.range }),
    () => this.revision,
  );

  constructor() {
    super();
    this.observe(() => this.services.permissions);
  }

  private get range(): TimeRange | null {
    return parseHistoryRange(this.rangeParam.value, this.path);
  }

  /**
   * A value that changes whenever the history may have new entries. The page does not watch descendants, so for a
   * subtree it includes the cluster's zxid, which changes with every transaction. If Zooscope shows a ZooKeeper data
   * directory instead of a live cluster, the value also changes when the files have finished loading.
   */
  private get revision(): string {
    const clusterZxid = this.scope.value === "subtree" ? this.view.status?.zxid : "";
    const loading = this.view.status?.data_directory?.loading;
    return [this.znode?.stat?.mzxid, this.znode?.stat?.aversion, this.deletedAtMs, clusterZxid, loading].join();
  }

  protected override willUpdate(changed: PropertyValues<this>): void {
    if (!changed.has("requestedRange") || !this.requestedRange) return;
    this.scope.value = "subtree";
    this.rangeParam.value = formatHistoryRange(this.requestedRange, this.path);
  }

  protected override render(): TemplateResult {
    const { entries, problem } = this.history;
    const placeholder = problem ? nothing : html`<p class="znode-empty">Loading…</p>`;
    return html`<div class="history-filters">
        <div class="segments" role="group" aria-label="History scope">
          ${this.renderScopeButton("znode", "This znode")}${this.renderScopeButton("subtree", "Include descendants")}
        </div>
        ${this.renderRange()}
      </div>
      ${problemNote(problem)} ${entries ? this.renderList(entries) : placeholder}`;
  }

  private renderScopeButton(scope: HistoryScope, label: string): TemplateResult {
    const select = () => (this.scope.value = scope);
    return html`<button type="button" aria-pressed=${this.scope.value === scope} @click=${select}>${label}</button>`;
  }

  private renderRange(): TemplateResult | typeof nothing {
    const { range } = this;
    if (!range) return nothing;
    return html`<p>
      From ${this.formatTime(range.from)} to ${this.formatTime(range.to)}.
      <button type="button" class="link" @click=${() => (this.rangeParam.value = "")}>Show all times</button>
    </p>`;
  }

  private renderList(entries: readonly HistoryEntry[]): TemplateResult {
    const items = groupDeletions(entries).map((group) => {
      const content = group.length > 1 ? this.renderDeletions(group) : this.renderEntry(group[0]);
      return html`<li data-kind=${group[0].change.kind}>${content}</li>`;
    });
    const loadOlder = () => this.history.loadOlder();
    const olderButton = html`<button type="button" class="btn-quiet" @click=${loadOlder}>Show older changes</button>`;
    return html`${
        entries.length ? nothing : html`<p class="znode-empty">No changes were recorded in this time range.</p>`
      }
      <ol class="history" aria-label="Changes, newest first">
        ${items}
      </ol>
      ${this.history.hasOlder ? olderButton : nothing}`;
  }

  private renderEntry(entry: HistoryEntry): TemplateResult | string {
    const { change } = entry;
    const { kind, path, writes: writeCount } = change;
    if (kind === "gap") return this.describeGap(change);
    const isDescendant = path !== this.path;
    const writesNote = writeCount > 1 ? ` ${pluralize(writeCount, "write")}; only the last value was recorded.` : "";
    const renderUndoButton = kind === "deleted" ? renderRestoreButton : renderRevertButton;
    return html`<h3>${formatTitle(change)} ${this.renderTime(change)}</h3>
      ${isDescendant ? html`<p class="history-path">${this.renderPathLink(path)}</p>` : nothing}
      <p class="history-author">${renderChangeAuthor(this, change) ?? UNKNOWN_AUTHOR}${writesNote}</p>
      ${this.renderValue(entry)} ${renderAcl(change)} ${isDescendant ? nothing : renderUndoButton(this, change)}`;
  }

  /** Describes a period that was not recorded. A gap without a start is the time before the history began. */
  private describeGap({ from, at }: RecordedChange): string {
    if (!from) return `The history starts at ${this.formatTime(at)}.`;
    return `Gap from ${this.formatTime(from)} to ${this.formatTime(at)}: changes may be missing.`;
  }

  private renderValue({ change, lines }: HistoryEntry): TemplateResult | typeof nothing {
    if (change.kind === "deleted" && lines.length)
      return html`${renderNote("Last value:")} ${this.renderLines(change, lines)}`;
    if (!isDataWrite(change)) return nothing;
    if (change.missing_reason) return renderNote(MISSING_VALUE_MESSAGES[change.missing_reason]);
    if (lines.length) return this.renderLines(change, lines);
    // The diff is empty, so the write either repeated the old value or had no data.
    return renderNote(change.data ? "Data unchanged." : "No data.");
  }

  private renderLines({ id }: RecordedChange, lines: readonly DiffLine[]): TemplateResult {
    const visible = this.expandedIds.has(id) ? lines : lines.slice(0, COLLAPSED_LINE_COUNT);
    const hiddenCount = lines.length - visible.length;
    return html`<pre class="history-lines" tabindex="0" aria-label="Diff">${visible.map(renderLine)}</pre>
      ${hiddenCount > 0 ? this.renderExpandButton(id, `Show all (${pluralize(hiddenCount, "line")} more)`) : nothing}`;
  }

  /** Renders several related deletions, such as those of one subtree, as a single entry. */
  private renderDeletions(group: HistoryGroup): TemplateResult {
    const changes = group.map(({ change }) => change);
    const newest = group[0].change;
    const oldest = changes.at(-1)!;
    const times = this.renderTimeRange(oldest, newest);
    // If the group reaches the end of the loaded entries, more of its deletions may be on the next page.
    const mayContinue = this.history.hasOlder && oldest === this.history.entries?.at(-1)?.change;
    const ownDeletion = changes.find(({ path }) => path === this.path);
    return html`<h3>
        ${mayContinue ? "At least " : ""}${pluralize(changes.length, "znode")} deleted<span>${times}</span>
      </h3>
      <p class="history-author">${renderChangeAuthor(this, newest) ?? UNKNOWN_AUTHOR}</p>
      ${this.renderDeletedPaths(changes)} ${ownDeletion ? renderRestoreButton(this, ownDeletion) : nothing}`;
  }

  /** Renders "OLDEST to NEWEST", or one time if both look the same. */
  private renderTimeRange(oldest: RecordedChange, newest: RecordedChange): TemplateResult {
    const { serverNow, status } = this.view;
    const showsZxids = Boolean(status?.data_directory);
    const hasSingleTime = !showsZxids && formatChangeTime(oldest, serverNow) === formatChangeTime(newest, serverNow);
    return html`${hasSingleTime ? nothing : html`${this.renderTime(oldest)} to `}${this.renderTime(newest)}`;
  }

  private renderDeletedPaths(changes: readonly RecordedChange[]): TemplateResult | TemplateResult[] {
    // Expanding a group stores the ID of its newest change. Check every ID, because newer deletions may join the group.
    const isExpanded = changes.some(({ id }) => this.expandedIds.has(id));
    if (isExpanded) {
      return changes.map(
        (change) => html`<p class="history-path">${this.renderPathLink(change.path)} ${this.renderTime(change)}</p>`,
      );
    }
    const { id, path } = changes[0]!;
    const expandButton = this.renderExpandButton(id, `and ${formatCount(changes.length - 1)} more`);
    return html`<p class="history-path">${this.renderPathLink(path)} ${expandButton}</p>`;
  }

  private renderExpandButton(changeId: string, label: string): TemplateResult {
    const expand = () => (this.expandedIds = new Set([...this.expandedIds, changeId]));
    return html`<button type="button" class="btn-text" @click=${expand}>${label}</button>`;
  }

  private renderPathLink(path: string): TemplateResult {
    const show = () => this.services.navigation.showZnode(path);
    return html`<button type="button" class="link" @click=${show}>${renderZnodePath(path)}</button>`;
  }

  private renderTime(change: RecordedChange): TemplateResult {
    const tooltip = `${formatTimestamp(change.at)}, zxid ${formatZxid(change.zxid)}`;
    const link = timeTravelLink(this.view, change.at, formatChangeTime(change, this.view.serverNow), {
      exact: true,
      tooltip: `Time travel to ${tooltip}`,
    });
    // For a data directory, also show the zxid, because `zooscope datadir recover` takes one as its argument.
    // If `certain` is false, the zxid is only an upper bound, so it is omitted.
    const zxid = this.view.status?.data_directory && change.certain ? `zxid ${formatZxid(change.zxid)}, ` : nothing;
    return html`<time datetime=${new Date(change.at).toISOString()} data-tooltip=${tooltip}>${zxid}${link}</time>`;
  }

  private formatTime(timeMs: number): string {
    return formatPointInTime(timeMs, this.view.serverNow);
  }
}

function formatTitle({ kind, version }: RecordedChange): string {
  if (kind === "created") return "Created";
  if (kind === "deleted") return "Deleted";
  if (kind === "acl") return "ACL changed";
  return version === null ? "Changed" : `Version ${version}`;
}

/** Renders the ACL that a change set. The ACL of a new znode is omitted if it is the open default. */
function renderAcl({ kind, acl }: RecordedChange): TemplateResult | typeof nothing {
  if (!acl) return nothing;
  const isCreatedWithCustomAcl = kind === "created" && !aclsEqual(acl, OPEN_ACL);
  return kind === "acl" || isCreatedWithCustomAcl ? aclList(acl) : nothing;
}

function renderNote(text: string): TemplateResult {
  return html`<p class="history-note">${text}</p>`;
}

function renderLine({ sign, text }: DiffLine): TemplateResult {
  // `text` is a single line. `splitLines` also divides it into runs, so that invisible characters can be marked.
  const [textRuns = []] = splitLines(text);
  return html`<span data-sign=${sign}>${textRuns.map(renderTextRun)}</span>`;
}
