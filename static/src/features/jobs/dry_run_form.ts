// The parts of the dialogs that write a subtree: the destination, the options, and the dry run that precedes the job.
import { html, nothing, type ReactiveControllerHost, type TemplateResult } from "lit";
import type { Outcome } from "../../api/client";
import type { Job, JobResponse } from "../../api/endpoints";
import { renderZnodePath } from "../../format/names";
import { formatCount, pluralize } from "../../format/numbers";
import { getPathError, parentOf } from "../../format/paths";
import type { AppComponent } from "../../ui/app_component";
import type { Dialog } from "../../ui/dialog";
import { FormController } from "../../ui/form";
import { checkbox, type Choice, radioGroup, textField, type TextFieldOptions } from "../../ui/form_fields";
import { ZnodeSubscription } from "../../ui/topic_controller";
import { renderWriteWarning } from "../../ui/write_warning";
import { type FollowUp, JobDialog } from "./job_dialog";
import { isDryRun, isRename } from "./job_summary";

interface DestinationOptions {
  initialPath: string;
  /** The permission that the user needs at the destination. */
  permission: string;
  /** Performs further checks on a well-formed path in the current cluster. Returns an error message, or "" if valid. */
  getError?: (path: string) => string;
}

/** The destination of a copy, move or import. It checks the path against the live tree while the user types. */
export class DestinationField {
  path: string;
  /** The name of the destination cluster, or "" for the current one. */
  cluster = "";
  /** Errors are shown only after the user has edited the path. */
  isEdited = false;
  private readonly znode: ZnodeSubscription;
  private readonly parent: ZnodeSubscription;

  constructor(
    private readonly host: AppComponent,
    private readonly options: DestinationOptions,
  ) {
    this.path = options.initialPath;
    // A path of "" subscribes to nothing.
    this.znode = new ZnodeSubscription(host, () => (this.canSubscribe ? this.path : ""), { debounce: true });
    this.parent = new ZnodeSubscription(host, () => (this.canSubscribe ? parentOf(this.path) : ""), { debounce: true });
  }

  /** Whether a znode exists at the destination, or null while that is unknown. */
  get exists(): boolean | null {
    return this.znode.exists;
  }

  /** Why the destination is invalid, or "" if it is valid. */
  get error(): string {
    const { pathError } = this;
    if (pathError) return pathError;
    if (this.isInOtherCluster) return "";
    if (!this.host.services.permissions.paths.allowsInSubtree(this.options.permission, this.path))
      return "You do not have permission to create znodes at the destination.";
    return this.parent.value?.kind === "ephemeral" ? "The parent is ephemeral and cannot have children." : "";
  }

  /** Sets the path as if the user had typed it. */
  edit(path: string): void {
    this.isEdited = true;
    this.setPath(path);
  }

  setPath(path: string): void {
    this.path = path;
    this.host.requestUpdate();
  }

  setCluster(cluster: string): void {
    this.cluster = cluster;
    this.host.requestUpdate();
  }

  render(overrides: Partial<TextFieldOptions> = {}): TemplateResult {
    const parentHint = html`${renderZnodePath(parentOf(this.path))} does not exist and will be created. `;
    const field = textField({
      label: "To",
      value: this.path,
      onInput: (path) => this.edit(path),
      ...overrides,
      error: this.isEdited ? this.error : "",
      hint: html`${this.parent.exists === false ? parentHint : nothing}${overrides.hint ?? nothing}`,
    });
    return html`${field} ${this.isInOtherCluster ? nothing : renderWriteWarning(this.host.view, this.path)}`;
  }

  /** The page cannot look into another cluster, so only the syntax of such a destination is checked. */
  private get isInOtherCluster(): boolean {
    return Boolean(this.cluster);
  }

  /** The error that is evident from the path alone, without reading the tree, or "" if there is none. */
  private get pathError(): string {
    const syntaxError = getPathError(this.path);
    if (syntaxError) return syntaxError;
    if (this.isInOtherCluster) return "";
    return this.options.getError?.(this.path) ?? "";
  }

  private get canSubscribe(): boolean {
    return !this.isInOtherCluster && !this.pathError;
  }
}

type FallbackAcl = "fail" | "inherit" | "open";
type ExistingAcls = "fail" | "apply" | "keep";

/** How a job handles existing znodes, ephemeral znodes and ACLs. The field names are those of the API. */
interface WriteOptionValues {
  existing: "fail" | "skip" | "overwrite";
  ephemerals: "skip" | "persistent";
  acl: boolean;
  /** What a new znode gets if its ACL cannot be copied. It is absent until the user has chosen. */
  fallback_acl?: FallbackAcl;
  existing_acls?: ExistingAcls;
  expose_data?: boolean;
}

const EXISTING_CHOICES: readonly Choice<WriteOptionValues["existing"]>[] = [
  { value: "fail", label: "abort", description: "Abort if an existing znode differs." },
  { value: "skip", label: "skip", description: "Keep existing znodes and create missing ones." },
  { value: "overwrite", label: "overwrite", description: "Replace the data and ACL of existing znodes." },
];

const EPHEMERAL_CHOICES: readonly Choice<WriteOptionValues["ephemerals"]>[] = [
  { value: "skip", label: "skip", description: "Do not copy ephemeral znodes." },
  { value: "persistent", label: "make persistent", description: "Create persistent znodes instead." },
];

const FALLBACK_ACL_CHOICES: readonly Choice<FallbackAcl>[] = [
  { value: "inherit", label: "inherit", description: "Use the parent’s ACL, which may be less strict than their own." },
  { value: "open", label: "open", description: "Any client can read and modify them." },
];

const EXISTING_ACL_CHOICES: readonly Choice<ExistingAcls>[] = [
  { value: "keep", label: "keep", description: "Overwrite only the data." },
  { value: "apply", label: "apply", description: "Set the source’s ACLs, although they may grant more." },
];

/** The statuses that block a job until the user has made a choice about ACLs. */
const ACL_CHOICE_STATUSES = ["no-acl", "wider-acl", "exposed"] as const;

/** The form fields that are common to copying, moving, importing and restoring a subtree. */
export class WriteOptions {
  values: Readonly<WriteOptionValues> = { existing: "fail", ephemerals: "skip", acl: true };
  private readonly offered = new Set<(typeof ACL_CHOICE_STATUSES)[number]>();

  constructor(private readonly host: ReactiveControllerHost) {}

  set(changes: Partial<WriteOptionValues>): void {
    this.values = { ...this.values, ...changes };
    this.host.requestUpdate();
  }

  /** Offers the choices about ACLs that this dry run needs from now on. */
  review({ report }: Job): void {
    for (const status of ACL_CHOICE_STATUSES) if (report?.counts[status]) this.offered.add(status);
    this.host.requestUpdate();
  }

  /** Place these above the other fields, so that the first open choice gets the focus when the form returns. */
  renderAclChoices(): TemplateResult {
    return html`${this.renderFallbackAcl()} ${this.renderExistingAcls()} ${this.renderExposeData()}`;
  }

  private renderExistingAcls(): TemplateResult | typeof nothing {
    if (!this.offered.has("wider-acl") && !this.values.existing_acls) return nothing;
    const selected = this.values.existing_acls ?? "fail";
    return radioGroup(
      "existing-acls",
      "ACLs of existing znodes",
      selected,
      EXISTING_ACL_CHOICES,
      (choice) => this.set({ existing_acls: choice }),
      { autofocus: selected === "fail" },
    );
  }

  private renderExposeData(): TemplateResult | typeof nothing {
    const { expose_data: isChosen } = this.values;
    if (!this.offered.has("exposed") && isChosen === undefined) return nothing;
    const description = "Clients that cannot read it at the source will be able to read it here.";
    return html`<fieldset class="choices">
      <legend>Private data</legend>
      ${checkbox("Expose data", description, isChosen ?? false, (value) => this.set({ expose_data: value }), { autofocus: !isChosen })}
    </fieldset>`;
  }

  private renderFallbackAcl(): TemplateResult | typeof nothing {
    if (!this.offered.has("no-acl") && !this.values.fallback_acl) return nothing;
    const selected = this.values.fallback_acl ?? "fail";
    return radioGroup(
      "fallback-acl",
      "New znodes whose ACL is unavailable",
      selected,
      FALLBACK_ACL_CHOICES,
      (choice) => this.set({ fallback_acl: choice }),
      { autofocus: selected === "fail" },
    );
  }

  renderAll(): TemplateResult {
    return html`${this.renderExisting()} ${this.renderEphemerals()} ${this.renderAcl()}`;
  }

  renderExisting(): TemplateResult {
    return radioGroup("existing", "Existing znodes", this.values.existing, EXISTING_CHOICES, (existing) =>
      this.set({ existing }),
    );
  }

  renderEphemerals(): TemplateResult {
    return radioGroup("ephemerals", "Ephemeral znodes", this.values.ephemerals, EPHEMERAL_CHOICES, (ephemerals) =>
      this.set({ ephemerals }),
    );
  }

  renderAcl(): TemplateResult {
    const description =
      this.values.fallback_acl === "open"
        ? "Otherwise, any client can read and modify all new znodes."
        : "Otherwise, new znodes inherit their parent’s ACL.";
    return html`<fieldset class="choices">
      <legend>ACLs</legend>
      ${checkbox("Include ACLs", description, this.values.acl, (acl) => this.set({ acl }))}
    </fieldset>`;
  }
}

export function needsAclChoice({ report }: Job): boolean {
  return ACL_CHOICE_STATUSES.some((status) => report?.counts[status]);
}

/** The fields that make a request a dry run, or the application of one. */
export type JobPhase = { dry_run: true } | { dry_run_id: string };

interface DryRunFormOptions {
  /** Names the operation in notifications. */
  describe(): string;
  isValid(): boolean;
  writeOptions?: WriteOptions;
  send(phase: JobPhase): Promise<Outcome<JobResponse>>;
}

/** A form that starts a dry run. From its report, the user can apply the changes or return to the form. */
export class DryRunForm {
  private readonly form: FormController<JobResponse>;

  constructor(host: Dialog, options: DryRunFormOptions) {
    this.form = new FormController(host, {
      describe: () => options.describe(),
      isValid: () => options.isValid(),
      send: () => options.send({ dry_run: true }),
      onSuccess: ({ job }) =>
        showDryRun(host, job, (phase) => void this.form.submit(() => options.send(phase)), options.writeOptions),
    });
  }

  render(fields: unknown, pendingLabel = ""): TemplateResult {
    return this.form.render(fields, { label: "Dry run", pendingLabel });
  }

  submit(): void {
    void this.form.submit();
  }
}

/** Shows a job that the form in `host` has started. A dry run gets buttons to return to the form and to apply it. */
export function showDryRun(
  host: Dialog,
  { id }: Job,
  submit: (phase: JobPhase) => void,
  writeOptions?: WriteOptions,
): void {
  const { dialogs } = host.services;
  const getFollowUps = (job: Job): FollowUp[] => {
    // The report has replaced the form's dialog, so both buttons open that dialog again.
    const back: FollowUp = { label: "Change options…", variant: "quiet", onClick: () => dialogs.open(host) };
    if (!isDryRun(job)) return job.report?.counts["conflict"] ? [{ ...back, label: "Review again…" }] : [];
    if (writeOptions && needsAclChoice(job)) {
      const choose = (): void => {
        writeOptions.review(job);
        dialogs.open(host);
      };
      return [{ label: "Choose ACLs…", variant: "main", onClick: choose }];
    }
    const apply = (): void => {
      dialogs.open(host);
      submit({ dry_run_id: job.id });
    };
    const applyButton = describeApplyButton(job);
    return applyButton ? [back, { ...applyButton, onClick: apply }] : [back];
  };
  dialogs.open(new JobDialog(id, { getFollowUps }));
}

/** Returns the label and style of the button that applies a dry run, or null if it is blocked or changes nothing. */
export function describeApplyButton(job: Job): Omit<FollowUp, "onClick"> | null {
  const counts = job.report?.counts ?? {};
  const {
    create: createCount = 0,
    overwrite: overwriteCount = 0,
    delete: deleteCount = 0,
    conflict: conflictCount = 0,
  } = counts;
  const isBlocked = job.state !== "done" || conflictCount > 0 || needsAclChoice(job);
  const isDestructive = overwriteCount + deleteCount > 0;
  const hasChanges = createCount > 0 || isDestructive;
  if (isBlocked || !hasChanges) return null;
  if (job.kind === "subtree.move") return { label: isRename(job) ? "Rename" : "Move", variant: "danger" };
  if (job.kind === "subtree.delete") return { label: `Delete ${pluralize(deleteCount, "znode")}`, variant: "danger" };
  if (job.kind === "subtree.acl") return { label: `Change ${pluralize(overwriteCount, "ACL")}`, variant: "danger" };
  if (!isDestructive) return { label: `Create ${pluralize(createCount, "znode")}`, variant: "main" };
  const deletions = deleteCount > 0 ? `, delete ${formatCount(deleteCount)}` : "";
  const label = `Create ${formatCount(createCount)}, overwrite ${formatCount(overwriteCount)}${deletions}`;
  return { label, variant: "danger" };
}
