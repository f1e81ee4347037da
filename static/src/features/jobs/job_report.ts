// The report of a job. Each difference in it says how one znode differs, or what the job does to it.
import { html, nothing, type PropertyValues, type TemplateResult } from "lit";
import { customElement, property, state } from "lit/decorators.js";
import { repeat } from "lit/directives/repeat.js";
import type { Difference, Job, Report } from "../../api/endpoints";
import { reportOutcome } from "../../api/outcomes";
import { escapeInvisible, renderZnodePath } from "../../format/names";
import { formatCount } from "../../format/numbers";
import { formatTimeAgo } from "../../format/times";
import { MISSING_VALUE_LABELS } from "../../format/znode_labels";
import { AppComponent } from "../../ui/app_component";
import { styles } from "../../ui/styles_directive";
import { resolveDifferencePath } from "./comparison";
import { formatWriteTimes, isDiff, isDryRun, isTransfer } from "./job_summary";
import "./value_diff";
import type { WriteNotice } from "./value_diff";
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
  "no-acl": { sign: "?", label: "ACL unavailable" },
  "wider-acl": { sign: "?", label: "wider ACL" },
  exposed: { sign: "?", label: "private data" },
  delete: { label: "delete" },
  overwrite: { label: "overwrite" },
  different: { label: "keep", countLabel: "to keep" },
  create: { label: "create" },
  extra: { label: "stays", countLabel: "extra" },
  skip: { label: "skip" },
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
  "only-left": { sign: "−", label: "only on the left" },
  "only-right": { sign: "+", label: "only on the right" },
  delete: { sign: "−", label: "to delete", appliedLabel: "deleted" },
  overwrite: { sign: "~", label: "to overwrite", appliedLabel: "overwritten" },
  different: { sign: "≠", label: "different, but kept" },
  rewritten: { sign: "≠", label: "written since the dry run, and kept" },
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
  unreadable: "unreadable",
  secret: "ACL not fully known",
  withheld: "no permission to copy the digest",
  digests: "password digest not compared",
  written: "written, value not recorded",
  ...MISSING_VALUE_LABELS,
  // What happened to a znode after the dry run.
  changed: "changed",
  "acl-changed": "ACL changed",
  recreated: "re-created",
  "parent-deleted": "parent deleted",
  "parent-acl-changed": "inherited ACL changed",
  // The reasons why a znode is not copied or not deleted.
  ephemeral: "is ephemeral",
  excluded: "left out",
  children: "has children",
  "dot-file": "dot file",
  "unsafe-name": "not a valid file name",
  omitted: "omitted from the download",
  source: "contains the source",
  sequential: "is sequential",
  older: "not known to be newer",
};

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
  "",
  "extra",
];

/** The number of rows that each section shows at first. */
const INITIAL_ROW_COUNT = 100;
const USES_ARROW_KEYS = 'input:not([type="checkbox"]), select, textarea, .value-diff, .note, p[tabindex]';
const MAX_WRITE_NOTICES = 4;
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
  /** Called with the ID of a finished diff that supersedes this one. */
  @property({ attribute: false }) onRerun: (jobId: string) => void = () => {};

  /** The only status to list, or "" to list all differences. */
  @state() private statusFilter = "";
  @state() private showsAllRows = false;
  /** The relative path of the difference whose two values are shown. "" is the subtree's root, and null is none. */
  @state() private expandedPath: string | null = null;
  /** Confirmations of the latest writes that the user made to resolve differences. */
  @state() private writeNotices: readonly WriteNotice[] = [];
  /** If several reruns of the diff overlap, only the one with this job ID replaces the report. */
  private latestRerunId = "";
  private hasShownReport = false;
  /** In a review, the status that each path had before the user left it out. */
  private readonly includedStatuses = new Map<string, string>();

  protected override willUpdate(changed: PropertyValues<this>): void {
    if (changed.has("job") && this.hasCheckboxes) {
      const rows = this.job.report?.differences ?? [];
      for (const row of rows) if (!isLeftOut(row)) this.includedStatuses.set(row.path, row.status);
    }
    // A new plan may have no rows with the selected status.
    if (changed.has("job") && !this.job.report?.differences.some(this.matchesFilter)) this.statusFilter = "";
    // When a diff is first shown, expand its first changed value. Do not do that again after a rerun, so that the user
    // can continue from the row that they have just resolved.
    if (!this.hasShownReport && this.job.report) {
      this.hasShownReport = true;
      const first = this.job.report.differences
        .slice(0, INITIAL_ROW_COUNT)
        .find(({ differs }) => differs?.includes("data"));
      if (first && this.canCompareValues) this.expandedPath = first.path;
    }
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
      const status = this.getPlacedStatus(row);
      const index = splitsByStatus ? SECTIONS.indexOf(SECTIONS.includes(status) ? status : "") : 0;
      const key = `${hasCheckboxes ? getRank(row) : Number(row.frequent ?? 0)} ${index.toString(36)} ${row.source ?? false}`;
      if (!sections.has(key)) sections.set(key, []);
      sections.get(key)!.push(row);
    }
    return [...sections.keys()].toSorted().map((key) => sections.get(key)!.toSorted(byPath));
  }

  /** Lets the up and down keys show the values of the neighboring row, unless the focused control uses them. */
  handleArrowKey(event: KeyboardEvent): void {
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    const target = event.target as Element;
    if (!step || event.altKey || event.ctrlKey || event.metaKey || target.closest(USES_ARROW_KEYS)) return;
    const links = [...this.querySelectorAll<HTMLElement>("li > .link:is([aria-current], [aria-expanded])")];
    if (!links.length) return;
    event.preventDefault();
    const isShown = (link: Element) => link.matches('[aria-current="true"], [aria-expanded="true"]');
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
      ${this.writeNotices.map(renderWriteNotice)} ${this.renderDifferences(report)}
      ${report.truncated ? html`<p class="field-message">Only ${listedCount} differences are listed.</p>` : nothing}
    </div>`;
  }

  private renderCount({ counts, differences }: Report, status: string): TemplateResult {
    const reviewLabel = this.selection ? REVIEW_STATUSES[status]?.countLabel : undefined;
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
    const sections = this.splitIntoSections(matches).map((rows) =>
      this.showsAllRows ? rows : rows.slice(0, INITIAL_ROW_COUNT),
    );
    const visible = sections.flat();
    const showAllButton = html`<button type="button" class="btn-text" @click=${() => (this.showsAllRows = true)}>
      Show ${formatCount(matches.length - visible.length)} more
    </button>`;
    return html`<ul tabindex=${this.showZnode || this.selection || this.canCompareValues ? nothing : 0}>
        ${sections.map((section) =>
          repeat(
            buildDifferenceTree(section),
            ({ difference, path }) => (this.selection ? path : `${difference?.status} ${path}`),
            (row) => this.renderRow(row, section),
          ),
        )}
      </ul>
      ${matches.length > visible.length ? showAllButton : nothing}`;
  }

  private renderRow(row: DifferenceRow, section: readonly Difference[]): TemplateResult {
    const { difference, path, depth } = row;
    const { job, selection } = this;
    const indent = styles({ "padding-left": `${Math.min(depth, MAX_INDENT_DEPTH) * INDENT_PX}px` });
    // A row without a difference only groups the rows below it under their parent.
    if (!difference) {
      const first = section.find((row) => isDescendant(row.path, path))!;
      const fullPath = resolveDifferencePath(job, { path, status: "", source: first.source ?? false }) ?? path;
      return html`<li style=${indent}>
        ${selection?.renderControl(fullPath, first, true)}<span class="report-sign"></span
        >${renderRowLabel(row, fullPath)}
      </li>`;
    }
    const { status } = difference;
    const labels = (difference.differs ?? []).map((detail) => DETAIL_LABELS[detail] ?? detail);
    if (difference.mtimes && !selection) labels.push(`written ${formatWriteTimes(difference.mtimes)}`);
    const details = difference.frequent ? "changes often" : labels.join(", ");
    if (selection) {
      const fullPath = resolveDifferencePath(job, difference)!;
      const { sign = DIFFERENCE_STATUSES[status]?.sign, label = status } = REVIEW_STATUSES[status] ?? {};
      const select = () => selection.select(difference);
      return html`<li data-status=${status} style=${indent}>
        ${selection.renderControl(fullPath, difference, false)}<span class="report-sign" aria-hidden="true"
          >${sign}</span
        >
        <button type="button" class="link" aria-current=${selection.row === difference} @click=${select}>
          ${renderRowLabel(row, fullPath)}
        </button>
        <small
          >${label}${details && `: ${details}`}${difference.mtime ? this.renderWriteTime(difference.mtime) : nothing}</small
        >
        ${difference.had_children ? html`<p class="review-idle">Had children, so it may be an idle lock or queue.</p>` : nothing}
      </li>`;
    }
    return html`<li data-status=${status} style=${indent}>
        <span class="report-sign" aria-hidden="true">${DIFFERENCE_STATUSES[status]?.sign ?? "?"}</span
        ><span class="visually-hidden">${formatDifferenceStatus(status, !isDryRun(job))}:</span>
        ${this.renderLink(row, difference)} ${details ? html`<small>${details}</small>` : nothing}
      </li>
      ${this.expandedPath === path ? this.renderValueDiff(difference) : nothing}`;
  }

  private renderWriteTime(timeMs: number): TemplateResult {
    return html`<span class="review-written"> written ${formatTimeAgo(this.view.serverNow - timeMs)}</span>`;
  }

  /** Renders a row's label. A click expands a comparison of the two values if possible, or else opens the znode. */
  private renderLink(row: DifferenceRow, difference: Difference): unknown {
    const { showZnode, canCompareValues } = this;
    const absolutePath = resolveDifferencePath(this.job, difference);
    // A znode that exists only in an uploaded file has no path in the cluster, so there is nothing to open.
    if (absolutePath === null) return renderRowLabel(row, `/${difference.path}`);
    const label = renderRowLabel(row, absolutePath);
    if (!showZnode && !canCompareValues) return label;
    const isExpanded = this.expandedPath === difference.path;
    const handleClick = (): void => {
      if (canCompareValues) this.expandedPath = isExpanded ? null : difference.path;
      else showZnode?.(absolutePath);
    };
    const ariaExpanded = canCompareValues ? isExpanded : nothing;
    return html`<button type="button" class="link" aria-expanded=${ariaExpanded} @click=${handleClick}>
      ${label}
    </button>`;
  }

  private renderValueDiff(difference: Difference): TemplateResult {
    return html`<li class="report-values">
      <zs-value-diff
        .job=${this.job}
        .difference=${difference}
        .showZnode=${this.showZnode}
        .onWrite=${this.addWriteNotice}
        .onResolved=${() => this.rerunDiff(difference.path)}
      ></zs-value-diff>
    </li>`;
  }

  /** Whether the page can load both sides of a difference. */
  private get canCompareValues(): boolean {
    const { id, kind } = this.job;
    // A job does not name a private cluster, and the page remembers that name only until it is reloaded.
    const otherCluster = this.services.jobs.getOtherCluster(this.job);
    const isOtherKnown = !otherCluster || this.view.clusters.some(({ name }) => name === otherCluster);
    if (!isDiff(this.job) || !isOtherKnown) return false;
    // The page keeps an uploaded file only until it is reloaded.
    return kind !== "subtree.diff-file" || this.services.jobs.uploads.has(id);
  }

  private readonly addWriteNotice = (notice: WriteNotice): void => {
    this.writeNotices = [...this.writeNotices, notice].slice(-MAX_WRITE_NOTICES);
  };

  /**
   * Runs the whole diff again, because resolving one difference may have resolved those of its descendants.
   *
   * Only a diff of two subtrees, or of a subtree and an export file, gets here. A write cannot resolve a difference
   * between two past times.
   */
  private async rerunDiff(resolvedPath: string): Promise<void> {
    const { toasts, jobs } = this.services;
    const { id, path, parameters } = this.job;
    const { left, right } = parameters;
    const uploadedFile = jobs.uploads.get(id);
    const outcome = uploadedFile
      ? await jobs.upload("/api/jobs/diff-file", { path }, uploadedFile)
      : await jobs.start("/api/jobs/diff", { body: { left: String(left), right: String(right) } });
    if (outcome.ok) {
      const rerunId = outcome.value.job.id;
      this.latestRerunId = rerunId;
      await jobs.waitFor(rerunId);
      if (this.latestRerunId === rerunId) this.onRerun(rerunId);
    } else {
      reportOutcome(toasts, "Rerun diff", outcome);
    }
    if (this.expandedPath === resolvedPath) this.collapseAndFocusNext();
  }

  /** Closes the comparison, and moves the focus to the next difference so that the user can resolve that one. */
  private collapseAndFocusNext(): void {
    const toggles = [...this.querySelectorAll<HTMLElement>("li > [aria-expanded]")];
    const expandedIndex = toggles.findIndex((toggle) => toggle.getAttribute("aria-expanded") === "true");
    toggles[expandedIndex + 1]?.focus();
    this.expandedPath = null;
  }
}

/** Compares by path segment, as the backend does. */
function byPath(a: Difference, b: Difference): number {
  const [left, right] = [a.path.replaceAll("/", "\0"), b.path.replaceAll("/", "\0")];
  return left < right ? -1 : Number(left > right);
}

/**
 * Ranks a review's rows: the overwrites and creations, the extra znodes that may be an idle lock or queue, the other
 * extra znodes, those that it cannot change, and those that change often. The user's answers never change a rank.
 */
function getRank({ status, differs = [], frequent, had_children: hadChildren }: Difference): number {
  if (frequent) return 4;
  const hasReason = (status === "skip" || status === "extra") && differs.some((reason) => reason !== "excluded");
  if (hasReason || status === "unknown-acl") return 3;
  if (status !== "extra" && status !== "delete") return 0;
  return hadChildren ? 1 : 2;
}

/** Whether the user's exclusions may be the only reason for a row's status. A new parent's descendants have none. */
function isLeftOut({ status, differs = [] }: Difference): boolean {
  return differs.includes("excluded") || (status === "skip" && !differs.length);
}

/** A top-level row shows its full path. A nested row shows its `name`, which is relative to its parent row. */
function renderRowLabel({ depth, name }: DifferenceRow, fullPath: string): unknown {
  return renderZnodePath(depth === 0 ? fullPath : name);
}

function renderWriteNotice({ message, undo }: WriteNotice): TemplateResult {
  const undoButton = html`<button type="button" class="link" @click=${undo}>Undo…</button>`;
  return html`<p class="field-message" role="status">${message} ${undo ? undoButton : nothing}</p>`;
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
