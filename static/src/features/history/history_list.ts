import { html, nothing, type TemplateResult } from "lit";
import type { RecordedChange } from "../../api/endpoints";
import { aclsEqual, OPEN_ACL } from "../../format/acl";
import { splitLines } from "../../format/lines";
import { MISSING_VALUE_MESSAGES } from "../../format/missing_value";
import { renderTextRun, renderZnodePath } from "../../format/names";
import { formatCount, pluralize } from "../../format/numbers";
import { formatPointInTime } from "../../format/times";
import { aclList } from "../../ui/acl_list";
import { renderChangeAuthor, UNKNOWN_AUTHOR } from "./change_author";
import { renderChangeTime, renderChangeTimeRange } from "./change_time";
import type { HistoryController } from "./history_controller";
import { groupDeletions, type HistoryEntry, type HistoryGroup, isDataWrite } from "./history_entries";
import type { DiffLine } from "./line_diff";
import { type HistoryHost, renderRestoreButton, renderRevertButton } from "./undo_buttons";

const COLLAPSED_LINE_COUNT = 12;

/** Renders the recorded changes of the znode at `host.path` and its descendants, newest first. */
export class HistoryList {
  /** The IDs of the changes whose full diff, or full list of deleted paths, the user has opened. */
  private readonly expandedIds = new Set<string>();

  constructor(
    private readonly host: HistoryHost,
    private readonly history: HistoryController,
  ) {}

  render(entries: readonly HistoryEntry[]): TemplateResult {
    // Consecutive deletions by one author form a group. Every other entry is a group of one.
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
    const isDescendant = path !== this.host.path;
    const writesNote = writeCount > 1 ? ` ${pluralize(writeCount, "write")}; only the last value was recorded.` : "";
    const renderUndoButton = kind === "deleted" ? renderRestoreButton : renderRevertButton;
    const undoButton = isDescendant ? nothing : renderUndoButton(this.host, change);
    return html`<h3>${formatTitle(change)} ${this.renderTime(change)}</h3>
      ${isDescendant ? html`<p class="history-path">${this.renderPathLink(path)}</p>` : nothing}
      <p class="history-author">${renderChangeAuthor(this.host, change) ?? UNKNOWN_AUTHOR}${writesNote}</p>
      ${this.renderValue(entry)} ${renderAcl(change)} ${undoButton}`;
  }

  /** Describes a period that was not recorded. A gap without a start is the time before the history began. */
  private describeGap({ from, at }: RecordedChange): string {
    const { serverNow } = this.host.view;
    const gapEnd = formatPointInTime(at, serverNow);
    if (!from) return `The history starts at ${gapEnd}.`;
    return `Gap from ${formatPointInTime(from, serverNow)} to ${gapEnd}: changes may be missing.`;
  }

  /** Renders the diff of a write, or the last value of a deleted znode. */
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
    const times = renderChangeTimeRange(this.host.view, oldest, newest);
    // If the group reaches the end of the loaded entries, more of its deletions may be on the next page.
    const mayContinue = this.history.hasOlder && oldest === this.history.entries?.at(-1)?.change;
    const ownDeletion = changes.find(({ path }) => path === this.host.path);
    return html`<h3>
        ${mayContinue ? "At least " : ""}${pluralize(changes.length, "znode")} deleted<span>${times}</span>
      </h3>
      <p class="history-author">${renderChangeAuthor(this.host, newest) ?? UNKNOWN_AUTHOR}</p>
      ${this.renderDeletedPaths(changes)} ${ownDeletion ? renderRestoreButton(this.host, ownDeletion) : nothing}`;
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
    const expand = () => {
      this.expandedIds.add(changeId);
      this.host.requestUpdate();
    };
    return html`<button type="button" class="btn-text" @click=${expand}>${label}</button>`;
  }

  private renderPathLink(path: string): TemplateResult {
    const show = () => this.host.services.navigation.showZnode(path);
    return html`<button type="button" class="link" @click=${show}>${renderZnodePath(path)}</button>`;
  }

  private renderTime(change: RecordedChange): TemplateResult {
    return renderChangeTime(this.host.view, change);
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
