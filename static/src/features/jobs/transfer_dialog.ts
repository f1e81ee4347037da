import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import type { Outcome } from "../../api/client";
import type { Job } from "../../api/endpoints";
import { escapeInvisible } from "../../format/names";
import { isInSubtree, nameOf, parentOf } from "../../format/paths";
import { truncateName } from "../../format/truncated_names";
import type { ClusterSummary } from "../../live/view";
import { Dialog } from "../../ui/dialog";
import { FormController, note, pathHeading } from "../../ui/form";
import { selectField } from "../../ui/form_fields";
import { HiddenAclCheck, SubtreeCounter } from "../../ui/subtree";
import { DestinationField } from "./dry_run_form";
import { type FollowUp, JobDialog } from "./job_dialog";
import { hasWarning, isDryRun, QUICK_JOB_MS } from "./job_summary";
import { ReviewDialog } from "./review_dialog";

type TransferOperation = "copy" | "move";

const VERBS: Record<TransferOperation, string> = { copy: "Copy", move: "Rename or move" };

/** The value of `DestinationField.cluster` for the cluster that the page shows. */
const CURRENT_CLUSTER = "";

export function toClusterChoice({ name, title, label, isCurrent }: ClusterSummary): { value: string; label: string } {
  if (isCurrent) return { value: CURRENT_CLUSTER, label: `${escapeInvisible(title)} (this cluster)` };
  const suffix = label && `, ${label}`;
  return { value: name, label: `${escapeInvisible(title)}${suffix}` };
}

/** Copies, moves or renames a subtree. */
@customElement("zs-transfer-dialog")
export class TransferDialog extends Dialog {
  readonly kind = "transfer";

  private readonly destination: DestinationField;
  /** Warns about ACLs that cannot be copied, because ZooKeeper hides their password digests from Zooscope. */
  private readonly hiddenAcls = new HiddenAclCheck(this, () => [this.path]);
  /** Counts the source's znodes. The count is refreshed until the user edits the destination. */
  private readonly counter: SubtreeCounter = new SubtreeCounter(this, () => [this.path], {
    shouldRefresh: () => !this.destination.isEdited,
  });
  private readonly form = new FormController<Job | null>(this, {
    describe: () => `Rename ${truncateName(this.path)}`,
    isValid: () => this.isValid,
    send: async () => {
      const { path } = this.destination;
      await this.counter.firstCount;
      if (!this.isConnected || !this.isValid || path !== this.destination.path)
        return { ok: false, error: null, value: {} };
      return this.isLeafRename ? this.rename() : { ok: true, error: null, value: null };
    },
    onSuccess: (job) =>
      job && !isDryRun(job)
        ? this.services.dialogs.open(new JobDialog(job.id, { getFollowUps: this.getFollowUps }))
        : this.openReview(job),
  });

  constructor(
    private readonly operation: TransferOperation,
    private readonly path: string,
  ) {
    super();
    this.destination = new DestinationField(this, {
      initialPath: path,
      name: nameOf(path),
      permission: operation === "copy" ? "subtree.copy" : "subtree.move",
      getError: (destination) => this.getDestinationError(destination),
    });
  }

  override get isDirty(): boolean {
    const { path, destination } = this;
    // Closing cancels a rename. It would go ahead behind a question about unsaved changes.
    return !this.form.isSubmitting && (destination.path !== path || destination.cluster !== CURRENT_CLUSTER);
  }

  private get isCopy(): boolean {
    return this.operation === "copy";
  }

  /** The user can press Enter before the znodes have been counted. */
  private get isValid(): boolean {
    return this.destination.error === "" && !this.counter.error && this.counter.total?.exists !== false;
  }

  /** The user can press Enter before the page knows whether the destination is free. The dry run then finds out. */
  private get isLeafRename(): boolean {
    const { destination, path } = this;
    const isLeaf = this.counter.total?.znodes === 1;
    return !this.isCopy && isLeaf && parentOf(destination.path) === parentOf(path) && destination.exists !== true;
  }

  /** The clusters to which the user can copy. */
  private get clusterChoices(): { value: string; label: string }[] {
    if (!this.isCopy) return [];
    const { paths } = this.services.permissions;
    return this.view.clusters
      .filter(({ name, isCurrent }) =>
        isCurrent ? paths.allowsAnywhere("subtree.copy") : paths.copyTargets.includes(name),
      )
      .map(toClusterChoice);
  }

  protected override willUpdate(): void {
    // If the user cannot copy within the current cluster, default to the first other cluster.
    const choices = this.clusterChoices;
    const offersCurrentCluster = choices.some(({ value }) => value === CURRENT_CLUSTER);
    if (!offersCurrentCluster && this.destination.cluster === CURRENT_CLUSTER)
      this.destination.cluster = choices[0]?.value ?? CURRENT_CLUSTER;
  }

  /** Selects the name, so that typing replaces it and keeps the parent. */
  protected override firstUpdated(): void {
    this.querySelector("input")?.setSelectionRange(this.path.lastIndexOf("/") + 1, this.path.length);
  }

  protected override render(): TemplateResult {
    const { operation, destination } = this;
    const fields = html`${pathHeading(VERBS[operation], this.path)} ${this.counter.render()} ${this.hiddenAcls.render()}
    ${this.renderClusterField()} ${destination.render({ autofocus: true })}
    ${this.isCopy ? nothing : note("plain", "Versions and timestamps are reset.")}`;
    return this.form.render(fields, { label: this.isLeafRename ? "Rename" : "Dry run" });
  }

  private renderClusterField(): TemplateResult | typeof nothing {
    const { destination, clusterChoices } = this;
    if (clusterChoices.every(({ value }) => value === CURRENT_CLUSTER)) return nothing;
    return selectField("Cluster", destination.cluster, clusterChoices, (cluster) => destination.setCluster(cluster));
  }

  private getDestinationError(destination: string): string {
    const { path } = this;
    if (destination === path) return "The destination is the same as the source.";
    if (isInSubtree(path, destination)) return "The destination cannot be inside the source.";
    return isInSubtree(destination, path) ? "The destination cannot be an ancestor of the source." : "";
  }

  /** Makes a dry run, and applies it if there is nothing to review. Returns the last job, or null without a plan. */
  private async rename(): Promise<Outcome<Job | null>> {
    const { jobs } = this.services;
    const body = { path: this.path, to: this.destination.path, parents: true, confirm: this.path };
    const { job: dryRun } = await jobs.run("/api/jobs/move", { body: { ...body, dry_run: true } });
    const isStillWanted = this.isConnected && body.to === this.destination.path;
    if (!isStillWanted) return { ok: false, error: null, value: {} };
    if (!dryRun || !isPlainRename(dryRun)) return { ok: true, error: null, value: dryRun };
    const outcome = await jobs.start("/api/jobs/move", { body: { ...body, dry_run_id: dryRun.id } });
    if (!outcome.ok) return outcome;
    const { job } = outcome.value;
    // Stay open for a moment, so that no second dialog appears before the toast.
    if (job.state === "running") await jobs.waitAtMost(job.id, QUICK_JOB_MS);
    return { ...outcome, value: job };
  }

  /** A plain rename skips the review, which has the options that a failed job may name. */
  private readonly getFollowUps = ({ state }: Job): FollowUp[] =>
    state === "failed" ? [{ label: "Review…", variant: "quiet", onClick: () => this.openReview(null) }] : [];

  private openReview(dryRun: Job | null): void {
    const { path: to, cluster } = this.destination;
    const parameters = { path: this.path, to, parents: true, ...(this.isCopy ? { cluster } : {}) };
    this.services.dialogs.open(new ReviewDialog(this.operation, parameters, { form: this, ...(dryRun && { dryRun }) }));
  }
}

/** Whether a plan only creates one znode and deletes one, and has no question, obstacle, warning or remark. */
function isPlainRename({ plan, report }: Job): boolean {
  if (!plan || plan.obstacle || !report || hasWarning(report)) return false;
  const { create, delete: deleteCount, ...others } = report.counts;
  const hasRemark = Boolean(report.remarks || report.inherited_acls?.length);
  return create === 1 && deleteCount === 1 && !Object.values(others).some(Boolean) && !hasRemark;
}
