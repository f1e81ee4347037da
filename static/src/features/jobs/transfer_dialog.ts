import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import type { Outcome } from "../../api/client";
import type { JobResponse } from "../../api/endpoints";
import { escapeInvisible, renderZnodePath } from "../../format/names";
import { formatCount } from "../../format/numbers";
import { getNameError, isInSubtree, nameOf, parentOf, ROOT, siblingPath } from "../../format/paths";
import { truncateName } from "../../format/truncated_names";
import type { ClusterSummary } from "../../live/view";
import { Dialog } from "../../ui/dialog";
import { note, pathHeading } from "../../ui/form";
import { checkbox, confirmPathField, selectField } from "../../ui/form_fields";
import { HiddenAclCheck, SubtreeCounter } from "../../ui/subtree";
import { DestinationField, DryRunForm, type JobPhase, WriteOptions } from "./dry_run_form";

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
  /** The text that the user has typed to confirm a move or rename. It must equal the source path. */
  @state() private confirmation = "";
  @state() private deletesExtra = false;
  @state() private includesChanges = false;
  /** Whether the dialog was opened to preview an overwrite, and that dry run has yet to start. */
  private isOverwritePreviewPending = false;

  private readonly destination: DestinationField;
  private readonly writeOptions = new WriteOptions(this);
  /** Warns about ACLs that cannot be copied, because ZooKeeper hides their password digests from Zooscope. */
  private readonly hiddenAcls = new HiddenAclCheck(this, () => [this.path]);
  /** Counts the source's znodes. The count is refreshed until the user edits the destination or starts to confirm. */
  private readonly counter: SubtreeCounter = new SubtreeCounter(this, () => [this.path], {
    shouldRefresh: () => !this.destination.isEdited && this.confirmation === "",
  });
  private readonly form = new DryRunForm(this, {
    describe: () => `${VERBS[this.operation]} ${truncateName(this.path)}`,
    isValid: () => this.isValid,
    writeOptions: this.writeOptions,
    send: (phase) => this.send(phase),
  });

  /** If `overwritePath` is not "", the dialog immediately previews a copy that overwrites the subtree at that path. */
  constructor(
    private readonly operation: TransferOperation,
    private readonly path: string,
    overwritePath = "",
  ) {
    super();
    this.newName = nameOf(path);
    this.destination = new DestinationField(this, {
      initialPath: path,
      permission: operation === "copy" ? "subtree.copy" : "subtree.move",
      getError: (destination) => this.getDestinationError(destination),
    });
    if (overwritePath) {
      this.writeOptions.set({ existing: "overwrite" });
      this.destination.edit(overwritePath);
      this.isOverwritePreviewPending = true;
    }
  }

  override get isDirty(): boolean {
    const { path, destination } = this;
    return destination.path !== path || destination.cluster !== CURRENT_CLUSTER || this.newName !== nameOf(path);
  }

  private get isCopy(): boolean {
    return this.operation === "copy";
  }

  private get isValid(): boolean {
    const isConfirmed = this.isCopy || this.confirmation === this.path;
    return isConfirmed && this.destination.error === "" && this.counter.total?.exists === true;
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

  /** Starts the preview of an overwrite once the source has been counted, because the form is invalid until then. */
  protected override updated(): void {
    if (!this.isOverwritePreviewPending || !this.counter.total) return;
    this.isOverwritePreviewPending = false;
    this.form.submit();
  }

  protected override render(): TemplateResult {
    const { operation, destination, writeOptions } = this;
    // The page cannot check a path in another cluster, so znodes may exist there.
    const mayExist = destination.exists || destination.cluster !== CURRENT_CLUSTER;
    const fields = html`${pathHeading(VERBS[operation], this.path)} ${this.counter.render()} ${this.hiddenAcls.render()}
    ${writeOptions.renderAclChoices()} ${this.renderClusterField()}
    ${operation === "rename" ? this.renderNameField() : destination.render({ autofocus: true })}
    ${mayExist ? writeOptions.renderExisting() : nothing} ${this.renderEphemerals()} ${writeOptions.renderAcl()}
    ${this.isCopy ? this.renderCopyOptions(this.deletesExtra || mayExist) : nothing} ${note("plain", NOTES[operation])}
    ${this.renderConfirmation()}`;
    return this.form.render(fields);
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

  private renderEphemerals(): TemplateResult | typeof nothing {
    const count = this.counter.total?.ephemerals ?? 0;
    const field = this.writeOptions.renderEphemerals();
    if (this.counter.total?.is_lower_bound) return field;
    if (count === 0) return nothing;
    if (this.isCopy || this.writeOptions.values.ephemerals !== "skip") return field;
    // The skipped ephemeral znodes stay at the source, so the move cannot delete their ancestors there.
    const subject = count === 1 ? "The ephemeral znode is" : `The ${formatCount(count)} ephemeral znodes are`;
    const warning = html`${subject} not moved. ${count === 1 ? "Its" : "Their"} ancestors, up to
    ${renderZnodePath(this.path)}, will exist at both paths.`;
    return html`${field} ${note("unknown", warning)}`;
  }

  private renderCopyOptions(offersDeletion: boolean): TemplateResult {
    const deleteField = checkbox(
      "Delete extra",
      "Delete the znodes at the destination that are not in the source.",
      this.deletesExtra,
      (isChecked) => (this.deletesExtra = isChecked),
    );
    const changesField = checkbox(
      "Include later changes",
      "Copy the source’s current values. Otherwise, a change after the dry run stops the job.",
      this.includesChanges,
      (isChecked) => (this.includesChanges = isChecked),
    );
    return html`<fieldset class="choices">
      <legend>Options</legend>
      ${offersDeletion ? deleteField : nothing} ${changesField}
    </fieldset>`;
  }

  private renderConfirmation(): TemplateResult | typeof nothing {
    if (this.isCopy) return nothing;
    const label = "To confirm, type the source path";
    return confirmPathField(label, this.path, this.confirmation, (value) => (this.confirmation = value));
  }

  private getDestinationError(destination: string): string {
    const { path } = this;
    const nameError = this.operation === "rename" ? getNameError(parentOf(path), this.newName) : "";
    if (nameError) return nameError;
    if (destination === path) return "The destination is the same as the source.";
    if (isInSubtree(path, destination)) return "The destination cannot be inside the source.";
    return isInSubtree(destination, path) ? "The destination cannot be an ancestor of the source." : "";
  }

  private send(phase: JobPhase): Promise<Outcome<JobResponse>> {
    const { jobs } = this.services;
    const { path: to, cluster } = this.destination;
    const body = { path: this.path, to, ...this.writeOptions.values, parents: true, ...phase };
    if (!this.isCopy) return jobs.start("/api/jobs/move", { body: { ...body, confirm: this.confirmation } });
    const options = { delete_extra: this.deletesExtra, include_changes: this.includesChanges };
    return jobs.start("/api/jobs/copy", { body: { ...body, cluster, ...options } });
  }
}
