import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { escapeInvisible } from "../../format/names";
import { isInSubtree } from "../../format/paths";
import type { ClusterSummary } from "../../live/view";
import { Dialog } from "../../ui/dialog";
import { note, pathHeading } from "../../ui/form";
import { selectField } from "../../ui/form_fields";
import { HiddenAclCheck, SubtreeCounter } from "../../ui/subtree";
import { DestinationField, renderReviewForm } from "./dry_run_form";
import { ReviewDialog } from "./review_dialog";

type TransferOperation = "copy" | "move";

const VERBS: Record<TransferOperation, string> = { copy: "Copy", move: "Rename or move" };

/** The value of `DestinationField.cluster` for the cluster that the page shows. */
const CURRENT_CLUSTER = "";

const NOTES: Record<TransferOperation, string> = {
  copy: "Copies in batches. If the job stops early, run it again to resume.",
  move:
    "Up to 400 znodes are moved atomically. Larger subtrees are copied in batches and then deleted. " +
    "Versions and timestamps are reset.",
};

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

  constructor(
    private readonly operation: TransferOperation,
    private readonly path: string,
  ) {
    super();
    this.destination = new DestinationField(this, {
      initialPath: path,
      permission: operation === "copy" ? "subtree.copy" : "subtree.move",
      getError: (destination) => this.getDestinationError(destination),
    });
  }

  override get isDirty(): boolean {
    const { path, destination } = this;
    return destination.path !== path || destination.cluster !== CURRENT_CLUSTER;
  }

  private get isCopy(): boolean {
    return this.operation === "copy";
  }

  private get isValid(): boolean {
    return this.destination.error === "" && this.counter.total?.exists === true;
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
    ${this.renderClusterField()} ${destination.render({ autofocus: true })} ${note("plain", NOTES[operation])}`;
    return renderReviewForm(this, fields, { isValid: () => this.isValid, openReview: () => this.openReview() });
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

  private openReview(): void {
    const { path: to, cluster } = this.destination;
    const parameters = { path: this.path, to, parents: true, ...(this.isCopy ? { cluster } : {}) };
    this.services.dialogs.open(new ReviewDialog(this.isCopy ? "copy" : "move", parameters, { form: this }));
  }
}
