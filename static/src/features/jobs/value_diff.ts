// Compares the two values of one znode that a job has reported as different.
import { Task } from "@lit/task";
import { html, nothing, type TemplateResult } from "lit";
import { customElement, property, state } from "lit/decorators.js";
import type { Difference, Job } from "../../api/endpoints";
import { aclsEqual, isMaskedDigest } from "../../format/acl";
import { bytesEqual, toBase64 } from "../../format/bytes";
import { renderZnodePath, truncateName } from "../../format/names";
import type { Problem } from "../../live/protocol";
import { aclList } from "../../ui/acl_list";
import { AppComponent } from "../../ui/app_component";
import { problemNote } from "../../ui/form";
import { type DiffSide, loadFileSide, loadHistorySide, loadLiveSide, loadZipSide } from "./diff_side";
import { resolvePath } from "./differences";
import { isZipUpload } from "./job_summary";
import "./value_diff.css";

/** A confirmation of a write, which the job's report shows above its list of differences. */
export interface WriteNotice {
  message: string;
  undo?: (() => void) | undefined;
}

/** What a job compares. The left side is the live znode, except in "two-times", where it is the earlier state. */
type Comparison =
  | { kind: "two-subtrees"; rightRoot: string }
  | { kind: "two-times"; earlierMs: number; laterMs: number }
  | { kind: "export-file"; file: File }
  | { kind: "zip-upload"; file: File; directory: string };

interface DiffSides {
  left: DiffSide;
  right: DiffSide;
  /** Whether the left side's path does not exist in the live tree. */
  isDeleted: boolean;
}

// These classes give a caption the color of its side. They are shared with the diff in the znode editor.
const LEFT_CLASS = "is-theirs";
const RIGHT_CLASS = "is-mine";

const MASKED_ACL_PROBLEM: Problem = {
  code: "not-permitted",
  message: "Its ACL contains password digests, which are not sent to the browser.",
  hint: "Copy the subtree instead to preserve them.",
};

/** Shows both values of a difference side by side, and lets the user replace one with the other. */
@customElement("zs-value-diff")
export class ValueDiff extends AppComponent {
  @property({ attribute: false }) job!: Job;
  @property({ attribute: false }) difference!: Difference;
  /** Navigates to a znode. Null if the user has no access to its cluster. */
  @property({ attribute: false }) showZnode: ((path: string) => void) | null = null;
  @property({ attribute: false }) onWrite: (notice: WriteNotice) => void = () => {};
  /** Called when a write has made both sides equal. The buttons stay disabled until the returned promise resolves. */
  @property({ attribute: false }) onResolved: () => Promise<void> = async () => {};

  @state() private problem: Problem | null = null;
  @state() private isWriting = false;

  private readonly sides = new Task(this, {
    args: () => [this.difference.path],
    task: () => this.loadSides(),
    onComplete: (sides) => void this.mountMergeView(sides),
  });
  /** Holds the merge view, which is CodeMirror's side-by-side diff. Lit does not render this element's content. */
  private readonly mergeContainer = Object.assign(document.createElement("div"), { className: "value-diff-data" });
  private mergeView: { destroy(): void } | undefined;

  override disconnectedCallback(): void {
    super.disconnectedCallback();
    this.mergeView?.destroy();
  }

  protected override render(): TemplateResult {
    if (!this.sides.value) return html`<p class="field-message">Loading…</p>`;
    const sides = this.sides.value;
    const { left, right } = sides;
    const error = left.error || right.error;
    const message = error || (bytesEqual(left.data, right.data) ? "The data is identical." : "");
    const aclsDiffer = left.exists && right.exists && !this.haveSameAcl(left, right);
    return html`<div class="value-diff" aria-busy=${this.isWriting}>
      <div class="value-diff-sides">
        <div>${this.renderCaption(left, LEFT_CLASS)} ${error ? nothing : this.renderAction("left", sides)}</div>
        <div>${this.renderCaption(right, RIGHT_CLASS)} ${error ? nothing : this.renderAction("right", sides)}</div>
      </div>
      ${message ? html`<p class="field-message">${message}</p>` : this.mergeContainer}
      ${aclsDiffer ? html`<div class="value-diff-acls">${aclList(left.acl)}${aclList(right.acl)}</div>` : nothing}
      ${problemNote(this.problem)}
    </div>`;
  }

  private renderCaption({ source, path, caption }: DiffSide, className: string): TemplateResult {
    const show = () => this.showZnode?.(path);
    const link = html`<button type="button" class="link" @click=${show}>${renderZnodePath(path)}</button>`;
    const fileLabel = isZipUpload(this.job) ? "Uploaded file" : "Export file";
    return html`<p class=${className}>${source === "file" ? fileLabel : link} ${caption}</p>`;
  }

  /** Renders the button that writes the value of one side to the live tree. */
  private renderAction(side: "left" | "right", { left, right }: DiffSides): TemplateResult | typeof nothing {
    // For a zip upload, this diff only previews a dry run. The upload itself writes the values.
    if (isZipUpload(this.job)) return nothing;
    // A stale side is only the last known state during an outage, so it must not be used for a write.
    if (left.isStale || right.isStale) return nothing;
    const from = side === "left" ? left : right;
    const to = side === "left" ? right : left;
    if (!from.exists) return nothing;
    // If both sides are past states, the live znode can be reverted to the earlier one, which is on the left.
    const comparesTwoTimes = left.source === "history";
    if (comparesTwoTimes) return side === "left" ? this.renderRevertAction(left) : nothing;
    return to.source === "live" ? this.renderWriteAction(from, to) : nothing;
  }

  private renderWriteAction(from: DiffSide, to: DiffSide): TemplateResult | typeof nothing {
    // A missing znode is created by a copy job, which cannot read from a file.
    if (!to.exists && from.source === "file") return nothing;
    if (!this.services.permissions.paths.allows(to.exists ? "znode.set" : "subtree.copy", to.path)) return nothing;
    const verb = to.exists ? "Write to" : "Copy recursively to";
    return this.renderButton(`${verb} ${truncateName(to.path)}`, () => void this.write(from, to));
  }

  private renderRevertAction({ path, data }: DiffSide): TemplateResult | typeof nothing {
    const { editor, permissions, znodeActions } = this.services;
    if (this.sides.value?.isDeleted) {
      const restore = znodeActions.getRestoreAction(path);
      return restore ? this.renderButton("Restore…", restore) : nothing;
    }
    const edit = editor.open;
    if (!edit || !permissions.paths.allows("znode.set", path)) return nothing;
    return this.renderButton("Revert…", () => edit(path, data));
  }

  private renderButton(label: string, onClick: () => void): TemplateResult {
    return html`<button type="button" class="btn-quiet" ?disabled=${this.isWriting} @click=${onClick}>
      ${label}
    </button>`;
  }

  private getComparison(): Comparison {
    const { directory, right: rightRoot, from: earlierMs, to: laterMs } = this.job.parameters;
    const file = this.services.jobs.uploads.get(this.job.id);
    if (file && typeof directory === "string") return { kind: "zip-upload", file, directory };
    if (file) return { kind: "export-file", file };
    if (typeof rightRoot === "string") return { kind: "two-subtrees", rightRoot };
    return { kind: "two-times", earlierMs: Number(earlierMs), laterMs: Number(laterMs) };
  }

  private async loadSides(): Promise<DiffSides> {
    const { api } = this.services;
    const comparison = this.getComparison();
    const { left: leftRoot = this.job.path } = this.job.parameters;
    const path = resolvePath(String(leftRoot), this.difference.path);
    const [live, earlier, right] = await Promise.all([
      loadLiveSide(api, path),
      comparison.kind === "two-times" ? loadHistorySide(api, path, comparison.earlierMs) : null,
      this.loadRightSide(comparison, path),
    ]);
    return { left: earlier ?? live, right, isDeleted: !live.exists && !live.error };
  }

  private loadRightSide(comparison: Comparison, leftPath: string): Promise<DiffSide> {
    const { api } = this.services;
    const { path: relativePath, differs: differingProperties = [] } = this.difference;
    switch (comparison.kind) {
      case "two-subtrees":
        return loadLiveSide(api, resolvePath(comparison.rightRoot, relativePath));
      case "two-times":
        return loadHistorySide(api, leftPath, comparison.laterMs);
      case "export-file": {
        // If a property such as the ACL differs, the job must have found the znode in the file.
        const mustExistInFile = differingProperties.length > 0;
        return loadFileSide(comparison.file, leftPath, relativePath, mustExistInFile);
      }
      case "zip-upload":
        return loadZipSide(comparison.file, leftPath, comparison.directory, relativePath);
    }
  }

  private async mountMergeView({ left, right }: DiffSides): Promise<void> {
    const { api, editor } = this.services;
    this.mergeView?.destroy();
    this.mergeView = bytesEqual(left.data, right.data)
      ? undefined
      : await editor.renderSideBySideDiff?.(this.mergeContainer, api, left.path, left.data, right.data);
    // The user may have collapsed the comparison while the merge view was loading.
    if (this.isConnected) this.mergeContainer.scrollIntoView({ block: "nearest" });
    else this.mergeView?.destroy();
  }

  /** Makes `to` match `from`, and then reloads both sides. */
  private async write(from: DiffSide, to: DiffSide): Promise<void> {
    this.isWriting = true;
    let problem: Problem | null;
    if (to.exists) {
      problem = await this.writeData(from, to);
      problem ??= await this.writeAcl(from, to);
    } else {
      problem = await this.services.jobs.run("/api/jobs/copy", { body: { path: from.path, to: to.path } });
    }
    await this.sides.run();
    this.problem = problem;
    if (this.isResolved) await this.onResolved();
    this.isWriting = false;
  }

  /** Writes the data of `from` to the other side. The write fails if the target has changed since it was loaded. */
  private async writeData(from: DiffSide, { path, data: oldData, stat }: DiffSide): Promise<Problem | null> {
    if (bytesEqual(from.data, oldData)) return null;
    const { api, editor } = this.services;
    const { problem } = await api.request("PUT", "/api/znodes", {
      query: { path },
      body: { data: { encoding: "base64", value: toBase64(from.data) }, version: stat.version, mzxid: stat.mzxid },
    });
    if (problem) return problem;
    const edit = editor.open;
    this.onWrite({ message: `Saved ${truncateName(path)}.`, undo: edit ? () => edit(path, oldData) : undefined });
    return null;
  }

  private async writeAcl(from: DiffSide, to: DiffSide): Promise<Problem | null> {
    const { api, permissions } = this.services;
    const { path, stat } = to;
    if (this.haveSameAcl(from, to)) return null;
    if (from.acl.some(isMaskedDigest)) return MASKED_ACL_PROBLEM;
    if (!permissions.paths.allows("znode.acl", path))
      return { code: "not-permitted", message: "You do not have permission to change its ACL.", hint: "" };
    const acl = from.acl.map(({ scheme, id, perms }) => ({ scheme, id, perms }));
    const body = { acl, aversion: stat.aversion };
    const { problem } = await api.request("PUT", "/api/acl", { query: { path }, body });
    if (!problem) this.onWrite({ message: `Updated the ACL of ${truncateName(path)}.` });
    return problem;
  }

  /** Whether both sides are now equal. A difference in kind, such as ephemeral or persistent, cannot be resolved. */
  private get isResolved(): boolean {
    if (!this.sides.value || this.difference.differs?.includes("kind")) return false;
    const { left, right } = this.sides.value;
    const areReadable = [left, right].every((side) => side.exists && !side.error);
    return areReadable && bytesEqual(left.data, right.data) && this.haveSameAcl(left, right);
  }

  /**
   * Returns whether two sides have the same ACL. If an ACL may be missing or has masked password digests, the browser
   * cannot compare the ACLs, so the job's report decides.
   */
  private haveSameAcl(first: DiffSide, second: DiffSide): boolean {
    const isReportedDifferent = this.difference.differs?.includes("acl") ?? false;
    // An export file may omit ACLs, and the last known state may lack them.
    const mayLackAcl = [first, second].some((side) => side.source === "file" || side.isStale);
    if (!isReportedDifferent && mayLackAcl) return true;
    // Masked digests look equal even if the passwords differ.
    if (isReportedDifferent && first.acl.some(isMaskedDigest)) return false;
    return aclsEqual(first.acl, second.acl);
  }
}
