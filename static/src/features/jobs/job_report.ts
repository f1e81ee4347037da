// The report of a job. Each difference in it says how one znode differs, or what the job does to it.
import { html, nothing, type PropertyValues, type TemplateResult } from "lit";
import { customElement, property, state } from "lit/decorators.js";
import { repeat } from "lit/directives/repeat.js";
import type { Difference, Job, Report } from "../../api/endpoints";
import { decodeUrlPath, escapeInvisible, renderZnodePath } from "../../format/names";
import { formatCount } from "../../format/numbers";
import { formatTimeAgo } from "../../format/times";
import { truncateName } from "../../format/truncated_names";
import { MISSING_VALUE_LABELS } from "../../format/znode_labels";
import { AppComponent } from "../../ui/app_component";
import { styles } from "../../ui/styles_directive";
import { formatWriteTimes, getClusterTitles, isDryRun, isTransfer, resolveDifferencePath } from "./job_summary";
import "./job_report.css";

interface DifferenceRow {
  /** Null for a row that only groups several differences under their parent. */
  difference: Difference | null;
  path: string;
  depth: number;
  /** The path relative to the parent row. */
  name: string;
}

/** In a review, a click selects a row instead of opening it. */
export interface RowSelection {
  row: Difference;
  select(row: Difference): void;
  /**
   * Renders the control at the start of a row, such as a checkbox. A row that only groups other rows has no difference
   * of its own, so it passes the difference of the first row in its group.
   */
  renderControl(path: string, difference: Difference, isGroup: boolean): unknown;
}

/**
 * The labels for the rows of a review, which say what the job would do. In a review, a conflict is not an error: it
 * only means that the user has not yet chosen between overwriting and keeping the znode.
 */
const REVIEW_STATUSES: Record<string, { sign?: string; label: string; countLabel?: string }> = {
  conflict: { sign: "≠", label: "differs", countLabel: "different" },
  differs: { label: "differs" },
  "no-acl": { sign: "?", label: "ACL unavailable" },
  "wider-acl": { sign: "?", label: "wider ACL" },
  exposed: { sign: "?", label: "private data" },
  delete: { label: "delete" },
  overwrite: { label: "overwrite" },
  different: { label: "keep", countLabel: "to keep" },
  create: { label: "create" },
  extra: { label: "stays", countLabel: "extra" },
  skip: { label: "skip" },
  "not-restored": { label: "not restored: created and deleted during the burst", countLabel: "not restored" },
  "unknown-acl": { label: "ACL unknown", countLabel: "ACL unknown" },
};

/** A review with fewer rows needs no filters. */
const MIN_FILTERED_ROWS = 20;

/**
 * The statuses that a difference can have, in display order. `appliedLabel` replaces `label` once the change has been
 * made.
 */
const DIFFERENCE_STATUSES: Record<string, { sign: string; label: string; appliedLabel?: string }> = {
  conflict: { sign: "!", label: "in conflict" },
  "no-acl": { sign: "!", label: "with an unavailable ACL" },
  "wider-acl": { sign: "!", label: "with a wider ACL" },
  exposed: { sign: "!", label: "with private data" },
  refused: { sign: "!", label: "rejected" },
  differs: { sign: "≠", label: "differ" },
  unreadable: { sign: "?", label: "unreadable" },
  // A review names the side of these two.
  "only-left": { sign: "+", label: "only on one side" },
  "only-right": { sign: "−", label: "only on one side" },
  delete: { sign: "−", label: "to delete", appliedLabel: "deleted" },
  overwrite: { sign: "~", label: "to overwrite", appliedLabel: "overwritten" },
  different: { sign: "≠", label: "different, but kept" },
  rewritten: { sign: "≠", label: "written since the dry run, and kept" },
  "not-restored": { sign: "!", label: "created and deleted during the burst, and not restored" },
  create: { sign: "+", label: "to create", appliedLabel: "created" },
  changed: { sign: "~", label: "changed" },
  created: { sign: "+", label: "created" },
  deleted: { sign: "−", label: "deleted" },
  extra: { sign: "·", label: "only at the destination" },
  keep: { sign: "=", label: "kept" },
  skip: { sign: "·", label: "skipped" },
  "unknown-acl": { sign: "?", label: "with the same data and an unknown ACL" },
  same: { sign: "=", label: "identical" },
};

/** Labels the entries of `Difference.differs`, which say what differs or why a znode was skipped. */
const DETAIL_LABELS: Record<string, string> = {
  data: "data",
  acl: "ACL",
  kind: "type",
  counter: "sequence counter too low on one side",
  version: "version, from which Kafka generates broker IDs",
  unreadable: "unreadable",
  wider: "may grant more access",
  secret: "ACL not fully known",
  withheld: "no permission to copy the digest",
  digests: "password digest not compared",
  written: "written, value not recorded",
  ...MISSING_VALUE_LABELS,
  // What happened to a znode after the dry run.
  changed: "changed",
  "acl-changed": "ACL changed",
  recreated: "re-created",
  used: "had a child meanwhile",
  "parent-deleted": "parent deleted",
  "parent-acl-changed": "inherited ACL changed",
  // The reasons why a znode is not copied or not deleted.
  ephemeral: "is ephemeral",
  excluded: "left out",
  children: "has children",
  unrecorded: "the history lacks its earlier version",
  "dot-file": "dot file",
  "unsafe-name": "not a valid file name",
  omitted: "omitted from the download",
  ignored: "listed in .zooscopeignore",
  "no-file": "file deleted",
  source: "contains the source",
  sequential: "is sequential",
  older: "not known to be newer",
  "had-children": "had children, so it may be an idle lock or queue",
  undated: "last used at an unknown time",
};

/** What has changed since the user's last upload. */
const SIDE_LABELS = { file: "file changed", znode: "znode changed", both: "file changed, and znode changed" };

/** The statuses that have a section of their own, in the backend's order. "" stands for all others. */
const SECTIONS = [
  "conflict",
  "no-acl",
  "wider-acl",
  "exposed",
  "refused",
  "delete",
  "overwrite",
  "different",
  "rewritten",
  "not-restored",
  "",
  "extra",
];

/** The number of rows that each section shows at first. */
const INITIAL_ROW_COUNT = 100;
const USES_ARROW_KEYS = 'input:not([type="checkbox"]), select, textarea, .value-diff, .note, p[tabindex]';
const MAX_ROOT_LENGTH = 24;
const MAX_INDENT_DEPTH = 6;
const INDENT_PX = 20;

/**
 * The result of a background job, such as a diff, a dry run or a copy: the number of znodes with each status, and a
 * list of the differences.
 */
@customElement("zs-job-report")
export class JobReport extends AppComponent {
  @property({ attribute: false }) job!: Job;
  /** Navigates to a znode of the report. Null if the user has no access to its cluster. */
  @property({ attribute: false }) showZnode: ((path: string) => void) | null = null;
  @property({ attribute: false }) selection: RowSelection | null = null;

  /** The only status to list, or "" to list all differences. */
  @state() private statusFilter = "";
  @state() private showsAllRows = false;
  @state() private showsFrequentRows = false;
  /** In a review, the status that each path had before the user left it out. */
  private readonly includedStatuses = new Map<string, string>();

  protected override willUpdate(changed: PropertyValues<this>): void {
    if (changed.has("job") && this.hasCheckboxes) {
      const rows = this.job.report?.differences ?? [];
      for (const row of rows) if (!isLeftOut(row)) this.includedStatuses.set(row.path, row.status);
    }
    // A new plan may have no rows with the selected status.
    if (changed.has("job") && !this.job.report?.differences.some(this.matchesFilter)) this.statusFilter = "";
  }

  private get hasCheckboxes(): boolean {
    return this.selection !== null && isTransfer(this.job) && this.job.kind !== "subtree.move";
  }

  /** Clearing a row's checkbox changes its status. The row keeps its place, or it would jump away from the pointer. */
  private getPlacedStatus(row: Difference): string {
    return (isLeftOut(row) && this.includedStatuses.get(row.path)) || row.status;
  }

  private readonly matchesFilter = (row: Difference): boolean =>
    ["", row.status, this.getPlacedStatus(row)].includes(this.statusFilter);

  /** Splits rows into runs that are each sorted by path, and belong to one subtree. */
  private splitIntoSections(rows: readonly Difference[]): Difference[][] {
    const { hasCheckboxes } = this;
    // A short review is one tree. In a long one, many creations must not hide an overwrite.
    const splitsByStatus = !hasCheckboxes || rows.length > INITIAL_ROW_COUNT;
    const sections = new Map<string, Difference[]>();
    for (const row of rows) {
      // The rows that somebody has changed since come first, because they need a decision.
      const status = row.changed_since ? "conflict" : this.getPlacedStatus(row);
      const index = splitsByStatus ? SECTIONS.indexOf(SECTIONS.includes(status) ? status : "") : 0;
      const key = `${hasCheckboxes ? getRank(row) : Number(row.frequent ?? 0)} ${index.toString(36)} ${row.source ?? false}`;
      if (!sections.has(key)) sections.set(key, []);
      sections.get(key)!.push(row);
    }
    return [...sections.keys()]
      .toSorted()
      .map((key) => (hasCheckboxes ? sections.get(key)!.toSorted(byPath) : sections.get(key)!));
  }

  /** Lets the up and down keys show the values of the neighboring row, unless the focused control uses them. */
  handleArrowKey(event: KeyboardEvent): void {
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    const target = event.target as Element;
    if (!step || event.altKey || event.ctrlKey || event.metaKey || target.closest(USES_ARROW_KEYS)) return;
    const links = [...this.querySelectorAll<HTMLElement>("li > .link[aria-current]")];
    if (!links.length) return;
    event.preventDefault();
    const isShown = (link: Element) => link.matches('[aria-current="true"]');
    const focusedIndex = links.findIndex((link) => link.parentElement!.contains(target));
    const next = links[(focusedIndex < 0 ? links.findIndex(isShown) : focusedIndex) + step];
    next?.focus();
    if (next && !isShown(next)) next.click();
  }

  protected override render(): TemplateResult | typeof nothing {
    const { report } = this.job;
    if (!report) return nothing;
    // Show the counts in the order in which `DIFFERENCE_STATUSES` defines the statuses.
    const statuses = Object.keys(DIFFERENCE_STATUSES).filter(
      (status) => report.counts[status] || status === this.statusFilter,
    );
    const listedStatuses = new Set([this.statusFilter, ...report.differences.map(({ status }) => status)]);
    const hasCounts = !this.selection || report.differences.length >= MIN_FILTERED_ROWS;
    const inheritedAcls = this.selection ? [] : report.inherited_acls;
    const listedCount = formatCount(report.differences.length);
    return html`<div class="report">
      ${inheritedAcls?.map((sentence) => html`<p class="field-message report-acl">${escapeInvisible(sentence)}</p>`)}
      <div class="report-counts" role="group" aria-label="Filter by status" ?hidden=${!hasCounts}>
        ${statuses.filter((status) => !this.selection || listedStatuses.has(status)).map((status) => this.renderCount(report, status))}
      </div>
      ${this.renderDifferences(report)}
      ${report.truncated ? html`<p class="field-message">Only ${listedCount} differences are listed.</p>` : nothing}
    </div>`;
  }

  private renderCount({ counts, differences }: Report, status: string): TemplateResult {
    const reviewLabel = this.selection ? this.describeStatus(status).countLabel : undefined;
    const statusLabel = reviewLabel ?? formatDifferenceStatus(status, !isDryRun(this.job));
    const label = html`<b>${formatCount(counts[status] ?? 0)}</b> ${statusLabel}`;
    const isActive = this.statusFilter === status;
    if (!isActive && !differences.some((difference) => difference.status === status))
      return html`<span>${label}</span>`;
    const toggle = () => (this.statusFilter = isActive ? "" : status);
    return html`<button type="button" aria-pressed=${isActive} @click=${toggle}>${label}</button>`;
  }

  private renderDifferences({ differences }: Report): TemplateResult | typeof nothing {
    const matches = differences.filter(this.matchesFilter);
    if (!matches.length) return nothing;
    const foldsFrequent = this.selection && this.job.parameters.exclude_frequent && !this.showsFrequentRows;
    const unfolded = matches.filter(({ frequent }) => !(frequent && foldsFrequent));
    const unfoldButton = html`<button type="button" class="btn-text" @click=${() => (this.showsFrequentRows = true)}>
      Show ${formatCount(matches.length - unfolded.length)} left out as changing often
    </button>`;
    const sections = this.splitIntoSections(unfolded).map((rows) =>
      this.showsAllRows ? rows : rows.slice(0, INITIAL_ROW_COUNT),
    );
    const visible = sections.flat();
    const showAllButton = html`<button type="button" class="btn-text" @click=${() => (this.showsAllRows = true)}>
      Show ${formatCount(unfolded.length - visible.length)} more
    </button>`;
    return html`<ul tabindex=${this.showZnode || this.selection ? nothing : 0}>
        ${sections.map((section) =>
          repeat(
            buildDifferenceTree(section),
            ({ difference, path }) => (this.selection ? path : `${difference?.status} ${path}`),
            (row) => this.renderRow(row, section),
          ),
        )}
      </ul>
      ${unfolded.length > visible.length ? showAllButton : nothing}
      ${matches.length > unfolded.length ? unfoldButton : nothing}`;
  }

  private renderRow(row: DifferenceRow, section: readonly Difference[]): TemplateResult {
    const { difference, path, depth } = row;
    const { job, selection } = this;
    const indent = styles({ "padding-left": `${Math.min(depth, MAX_INDENT_DEPTH) * INDENT_PX}px` });
    // A row without a difference only groups the rows below it under their parent.
    if (!difference) {
      const first = section.find((row) => isDescendant(row.path, path))!;
      const fullPath = resolveDifferencePath(job, { path, status: "", source: first.source ?? false });
      return html`<li style=${indent}>
        ${selection?.renderControl(fullPath, first, true)}<span class="report-sign"></span
        >${renderRowLabel(row, fullPath)}
      </li>`;
    }
    const { status } = difference;
    const differs = (difference.differs ?? []).filter((detail) => !(difference.changed_since && detail === "excluded"));
    const labels = differs.map((detail) => DETAIL_LABELS[detail] ?? detail);
    if (difference.changed_since && !selection) labels.push(this.formatChangedSince(difference));
    if (difference.mtimes && !selection) labels.push(`written ${formatWriteTimes(difference.mtimes)}`);
    const details = difference.frequent ? "changes often" : labels.join(", ");
    if (selection) {
      const fullPath = resolveDifferencePath(job, difference);
      const { sign, label } = this.describeStatus(status);
      const select = () => selection.select(difference);
      return html`<li data-status=${status} style=${indent}>
        ${selection.renderControl(fullPath, difference, false)}<span class="report-sign" aria-hidden="true"
          >${sign}</span
        >
        <button type="button" class="link" aria-current=${selection.row === difference} @click=${select}>
          ${renderRowLabel(row, fullPath)}
        </button>
        <small
          >${label}${details && `: ${details}`}${difference.changed_since ? html`<b class="review-written"> ${this.formatChangedSince(difference)}</b>` : nothing}${difference.mtime && !difference.changed_at ? this.renderWriteTime(difference.mtime) : nothing}</small
        >
        ${this.renderSide(difference)}
      </li>`;
    }
    return html`<li data-status=${status} style=${indent}>
      <span class="report-sign" aria-hidden="true">${DIFFERENCE_STATUSES[status]?.sign ?? "?"}</span
      ><span class="visually-hidden">${formatDifferenceStatus(status, !isDryRun(job))}:</span>
      ${this.renderLink(row, difference)} ${details ? html`<small>${details}</small>` : nothing}
      ${this.renderSide(difference)}
    </li>`;
  }

  private renderSide(difference: Difference): unknown {
    if (!difference.side) return nothing;
    // A znode that the last upload did not cover may be older than that upload, so it is not called changed.
    const isUncovered = difference.side === "znode" && ["extra", "delete", "only-left"].includes(difference.status);
    const author = this.formatAuthor(difference);
    const label = isUncovered ? `not in your last upload${author && ", written"}` : SIDE_LABELS[difference.side];
    return html`<span class="report-side">${label}${author}</span>`;
  }

  private formatChangedSince(difference: Difference): string {
    const author = this.formatAuthor(difference);
    return author ? `changed since,${author}` : "changed since";
  }

  /** Returns " 5 min ago by ann", as far as that is known. */
  private formatAuthor({ changed_by: author, changed_at: changedAtMs }: Difference): string {
    const by = author ? ` by ${escapeInvisible(truncateName(author))}` : "";
    return (changedAtMs ? ` ${formatTimeAgo(this.view.serverNow - changedAtMs)}` : "") + by;
  }

  private renderWriteTime(timeMs: number): TemplateResult {
    return html`<span class="review-written"> written ${formatTimeAgo(this.view.serverNow - timeMs)}</span>`;
  }

  private renderLink(row: DifferenceRow, difference: Difference): unknown {
    const { showZnode } = this;
    const path = resolveDifferencePath(this.job, difference);
    const label = renderRowLabel(row, path);
    return showZnode
      ? html`<button type="button" class="link" @click=${() => showZnode(path)}>${label}</button>`
      : label;
  }

  /** Describes a status in a review. In a diff, + marks what a copy to the other subtree, or an import, would create. */
  private describeStatus(status: string): { sign?: string; label: string; countLabel?: string } {
    const { job } = this;
    if (status !== "only-left" && status !== "only-right")
      return { label: status, ...DIFFERENCE_STATUSES[status], ...REVIEW_STATUSES[status] };
    const isLeft = status === "only-left";
    const title = getClusterTitles(this.view, this.services.jobs.getOtherCluster(job))[isLeft ? 0 : 1];
    const root = isLeft ? job.path : (job.parameters.right ?? this.services.jobs.uploads.get(job.id)?.name);
    const label = title ? `only on ${title}` : `only in ${root ? truncateName(root, MAX_ROOT_LENGTH) : "the file"}`;
    return { sign: isLeft === (job.kind === "subtree.diff") ? "+" : "−", label, countLabel: label };
  }
}

/** Compares by path segment, as the backend does. */
function byPath(a: Difference, b: Difference): number {
  const [left, right] = [a.path.replaceAll("/", "\0"), b.path.replaceAll("/", "\0")];
  return left < right ? -1 : Number(left > right);
}

/**
 * Ranks a review's rows: the overwrites and creations, the extra znodes, those that it cannot change, and those that
 * change often. The user's answers never change a rank.
 */
function getRank({ status, differs = [], frequent }: Difference): number {
  if (frequent) return 3;
  const hasReason = (status === "skip" || status === "extra") && differs.some((reason) => reason !== "excluded");
  if (hasReason || status === "unknown-acl") return 2;
  return status === "extra" || status === "delete" ? 1 : 0;
}

/** Whether the user's exclusions may be the only reason for a row's status. A new parent's descendants have none. */
function isLeftOut({ status, differs = [] }: Difference): boolean {
  return differs.includes("excluded") || (status === "skip" && !differs.length);
}

/** A top-level row shows its full path. A nested row shows its `name`, which is relative to its parent row. */
function renderRowLabel({ depth, name }: DifferenceRow, fullPath: string): unknown {
  return renderZnodePath(decodeUrlPath(depth === 0 ? fullPath : name));
}

/**
 * Arranges differences as a tree. They must be sorted by path segment, so that parents come first.
 *
 * For example, "a/x", "a/y" and "b/z" become a grouping row "a" with the rows "x" and "y" below it, and a row "b/z".
 */
export function buildDifferenceTree(differences: readonly Difference[]): DifferenceRow[] {
  const rows: DifferenceRow[] = [];
  // A stack with the paths of the last row and of the rows that it is nested in, outermost first.
  const ancestors: string[] = [];
  const addRow = (difference: Difference | null, path: string): void => {
    const enclosingPath = ancestors.at(-1);
    const name = enclosingPath ? path.slice(enclosingPath.length + "/".length) : path;
    rows.push({ difference, path, depth: ancestors.length, name });
    ancestors.push(path);
  };
  for (const [index, difference] of differences.entries()) {
    const { path } = difference;
    // Keep only the ancestors of this path. The new row is nested in the last of them.
    while (ancestors.length && !isDescendant(path, ancestors.at(-1)!)) ancestors.pop();
    const parent = getRelativeParent(path);
    const isTopLevel = parent === "";
    const hasParentRow = ancestors.at(-1) === parent;
    const nextPath = differences[index + 1]?.path;
    const needsGroupingRow =
      !isTopLevel && !hasParentRow && nextPath !== undefined && isAtOrUnderSibling(nextPath, path);
    if (needsGroupingRow) addRow(null, parent);
    addRow(difference, path);
  }
  return rows;
}

/** If `path` is "a/x", this is true for "a/y" and "a/y/1", and false for "a/x/1" and "b". */
function isAtOrUnderSibling(otherPath: string, path: string): boolean {
  return isDescendant(otherPath, getRelativeParent(path)) && !isDescendant(otherPath, path);
}

/** Returns "a" for "a/b". The parent of "a" is the root of the subtree, whose relative path is "". */
function getRelativeParent(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf("/")));
}

function isDescendant(path: string, ancestor: string): boolean {
  return path !== ancestor && (ancestor === "" || path.startsWith(`${ancestor}/`));
}

export function formatDifferenceStatus(status: string, isApplied: boolean): string {
  const { label = status, appliedLabel = label } = DIFFERENCE_STATUSES[status] ?? {};
  return isApplied ? appliedLabel : label;
}
