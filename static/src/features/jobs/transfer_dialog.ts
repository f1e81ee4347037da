import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import { escapeInvisible, renderZnodePath } from "../../format/names";
import { getNameError, isInSubtree, nameOf, parentOf, ROOT, siblingPath } from "../../format/paths";
import type { ClusterSummary } from "../../live/view";
import { Dialog } from "../../ui/dialog";
import { note, pathHeading } from "../../ui/form";
import { selectField } from "../../ui/form_fields";
import { HiddenAclCheck, SubtreeCounter } from "../../ui/subtree";
import { DestinationField, renderReviewForm } from "./dry_run_form";
import { ReviewDialog } from "./review_dialog";

type TransferOperation = "copy" | "move" | "rename";

const VERBS: Record<TransferOperation, string> = { copy: "Copy", move: "Move", rename: "Rename" };

/** The value of `DestinationField.cluster` for the cluster that the page shows. */
const CURRENT_CLUSTER = "";

const MOVE_NOTE =
  "Up to 400 znodes are moved atomically. Larger subtrees are copied in batches and then deleted. " +
  "Versions and timestamps are reset.";

const NOTES: Record<TransferOperation, string> = {
  copy: "Copies in batches. If the job stops early, run it again to resume.",
  move: MOVE_NOTE,
  rename: `ZooKeeper has no rename operation, so this is a move. ${MOVE_NOTE}`,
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

  @state() private newName: string;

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
    this.newName = nameOf(path);
    this.destination = new DestinationField(this, {
      initialPath: path,
      permission: operation === "copy" ? "subtree.copy" : "subtree.move",
      getError: (destination) => this.getDestinationError(destination),
    });
  }

  override get isDirty(): boolean {
    const { path, destination } = this;
    return destination.path !== path || destination.cluster !== CURRENT_CLUSTER || this.newName !== nameOf(path);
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

  protected override render(): TemplateResult {
    const { operation, destination } = this;
    const fields = html`${pathHeading(VERBS[operation], this.path)} ${this.counter.render()} ${this.hiddenAcls.render()}
    ${this.renderClusterField()}
    ${operation === "rename" ? this.renderNameField() : destination.render({ autofocus: true })}
    ${note("plain", NOTES[operation])}`;
    return renderReviewForm(this, fields, { isValid: () => this.isValid, openReview: () => this.openReview() });
  }

  private renderClusterField(): TemplateResult | typeof nothing {
    const { destination, clusterChoices } = this;
    if (clusterChoices.every(({ value }) => value === CURRENT_CLUSTER)) return nothing;
    return selectField("Cluster", destination.cluster, clusterChoices, (cluster) => destination.setCluster(cluster));
  }

  private renderNameField(): TemplateResult {
    const parent = parentOf(this.path);
    return this.destination.render({
      label: "New name",
      value: this.newName,
      autofocus: true,
      prefix: renderZnodePath(parent === ROOT ? ROOT : `${parent}/`),
      onInput: (name) => {
        this.newName = name;
        this.destination.edit(siblingPath(this.path, name));
      },
    });
  }

  private getDestinationError(destination: string): string {
    const { path } = this;
    const nameError = this.operation === "rename" ? getNameError(parentOf(path), this.newName) : "";
    if (nameError) return nameError;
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
