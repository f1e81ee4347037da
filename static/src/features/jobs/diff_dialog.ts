import { Task } from "@lit/task";
import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import type { Outcome } from "../../api/client";
import type { JobResponse } from "../../api/endpoints";
import { renderZnodePath } from "../../format/names";
import { getPathError, isValidPath, ROOT } from "../../format/paths";
import { fromInputValue, toInputValue } from "../../format/time_zone";
import { formatPointInTime } from "../../format/times";
import { truncateName } from "../../format/truncated_names";
import { explainNeedsMirror, isOnDemand } from "../../live/on_demand";
import { Dialog } from "../../ui/dialog";
import { FormController, note, pathHeading } from "../../ui/form";
import { type Choice, radioGroup, selectField, textField } from "../../ui/form_fields";
import type { TimeRange } from "../../ui/navigation";
import { ZnodeSubscription } from "../../ui/topic_controller";
import { DiffReview } from "./diff_review";
import { findComparedSubtree } from "./export_file";
import { FileSourceField } from "./file_source";
import { toClusterChoice } from "./transfer_dialog";

type DiffSource = "path" | "file" | "past";

const SOURCES: readonly Choice<DiffSource>[] = [
  { value: "path", label: "another subtree", description: "In this cluster or another one." },
  { value: "file", label: "a file or a directory", description: "An export, a zip, or plain files." },
  { value: "past", label: "an earlier time", description: "Znodes created, changed or deleted in a time range." },
];

const DEFAULT_RANGE_MS = 3_600_000;

/** Compares a subtree with another subtree, local files or its own earlier state. */
@customElement("zs-diff-dialog")
export class DiffDialog extends Dialog {
  readonly kind = "compare";

  @state() private source: DiffSource = "path";
  @state() private otherPath = "";
  /** The cluster of `otherPath`, or "" for the current one. */
  @state() private otherCluster = "";
  /** The values of the `datetime-local` inputs. An empty end time means now. */
  @state() private startTime = "";
  @state() private endTime = "";

  private readonly fileField = new FileSourceField(this);
  /** Reports whether a znode exists at the entered path. The page cannot look into another cluster. */
  private readonly otherZnode = new ZnodeSubscription(
    this,
    () => (isValidPath(this.otherPath) && !this.otherCluster ? this.otherPath : ""),
    {
      debounce: true,
    },
  );
  private readonly historyStart = new Task(this, {
    args: () => [],
    task: () => (isOnDemand(this.view) ? 0 : this.fetchHistoryStartMs()),
    onComplete: (startMs) => {
      // Do not start before the history does. Round up, because the input has a resolution of one second.
      if (fromInputValue(this.startTime) < startMs) this.startTime = toInputValue(Math.ceil(startMs / 1_000) * 1_000);
    },
  });
  private readonly form = new FormController(this, {
    describe: () => `Diff ${truncateName(this.path)}`,
    isValid: () => this.isValid,
    send: () => this.send(),
    onSuccess: ({ job }) => this.services.dialogs.open(new DiffReview(job.id)),
  });

  constructor(private readonly path: string) {
    super();
  }

  override get isDirty(): boolean {
    return (this.otherPath !== "" && this.otherPath !== this.path) || this.fileField.isDirty;
  }

  private get isValid(): boolean {
    if (this.source === "past") return this.range !== null;
    if (this.source === "file") return this.fileField.source !== null;
    return this.otherPath !== "" && this.otherPathError === "";
  }

  private get otherPathError(): string {
    if (this.otherPath === "") return "";
    return getPathError(this.otherPath) || (this.otherZnode.exists === false ? "There is no znode at this path." : "");
  }

  /** The time at which the recorded history begins, or 0 until it has been loaded. */
  private get historyStartMs(): number {
    return this.historyStart.value ?? 0;
  }

  /** The entered time range, or null if it is invalid. */
  private get range(): TimeRange | null {
    const from = fromInputValue(this.startTime);
    const to = this.endTime ? fromInputValue(this.endTime) : Date.now();
    return this.historyStartMs <= from && from < to ? { from, to } : null;
  }

  protected override willUpdate(): void {
    if (!this.hasUpdated) this.startTime = toInputValue(this.view.serverNow - DEFAULT_RANGE_MS);
  }

  protected override render(): TemplateResult {
    const disabledReason = isOnDemand(this.view) ? explainNeedsMirror("The history") : "";
    const sources = SOURCES.map((choice) => (choice.value === "past" ? { ...choice, disabledReason } : choice));
    const sourceField = radioGroup("with", "Compare with", this.source, sources, (source) => (this.source = source));
    const fields = html`${pathHeading("Diff", this.path)} ${sourceField} ${this.renderSourceFields()}`;
    return this.form.render(fields, { label: "Diff" });
  }

  private renderSourceFields(): TemplateResult {
    if (this.source === "past") return this.renderRangeFields();
    if (this.source === "file") return this.renderFileFields();
    const pathField = textField({
      label: "Other path",
      value: this.otherPath,
      autofocus: true,
      error: this.otherPathError,
      hint: "Znodes with the same relative path are compared by type, data and ACL.",
      onInput: (value) => (this.otherPath = value),
    });
    const choices = this.view.clusters.map(toClusterChoice);
    if (choices.length < 2) return pathField;
    return html`${selectField("Cluster", this.otherCluster, choices, this.chooseCluster)} ${pathField}`;
  }

  /** The part of the chosen file that is compared, or "" for all of it. */
  private get directory(): string {
    const { source, zipDirectory } = this.fileField;
    return source?.kind === "export" && source.origin ? findComparedSubtree(source.origin, this.path) : zipDirectory;
  }

  private renderFileFields(): TemplateResult {
    const { fileField, directory } = this;
    const kind = fileField.source?.kind;
    const pairing = html`The file’s ${renderZnodePath(`/${directory}`)} is compared with ${renderZnodePath(this.path)}.`;
    return html`${fileField.render()} ${kind === "export" && directory ? note("plain", pairing) : nothing}
    ${kind && kind !== "export" ? note("plain", "ACLs, types, ephemeral znodes and dot files are not compared.") : nothing}`;
  }

  /** Proposes the same path for another cluster, unless the user has entered a different one. */
  private readonly chooseCluster = (name: string): void => {
    this.otherCluster = name;
    if (this.otherPath === "" || this.otherPath === this.path) this.otherPath = name ? this.path : "";
  };

  private renderRangeFields(): TemplateResult {
    const { historyStartMs, range } = this;
    const hint = historyStartMs !== 0 ? `The history starts at ${formatPointInTime(historyStartMs, Date.now())}.` : "";
    const isTooEarly = fromInputValue(this.startTime) < historyStartMs;
    const error = isTooEarly ? hint : "The start time must be before the end time.";
    const startField = textField({
      label: "From",
      type: "datetime-local",
      value: this.startTime,
      autofocus: true,
      hint,
      error: range ? "" : error,
      onInput: (value) => (this.startTime = value),
    });
    const endField = textField({
      label: "To",
      type: "datetime-local",
      value: this.endTime,
      hint: "Leave empty for now.",
      onInput: (value) => (this.endTime = value),
    });
    const showChanges = () => this.showChanges(this.range ?? { from: historyStartMs, to: Date.now() });
    const explanation = html`The diff shows net changes. Znodes created and deleted within the range are omitted.
      <button type="button" class="link" @click=${showChanges}>View every change</button>`;
    return html`${startField} ${endField} ${note("plain", explanation)}`;
  }

  /**
   * Returns when the history begins, or 0 if that is unknown. The history marks its beginning with a "gap" entry that
   * has no `from` time.
   */
  private async fetchHistoryStartMs(): Promise<number> {
    const query = { path: ROOT, gaps: true, data: false };
    const { ok, value } = await this.services.api.request("GET", "/api/history", { query });
    if (!ok) return 0;
    const startMarker = value.findLast(({ kind, from }) => kind === "gap" && !from);
    return startMarker?.at ?? 0;
  }

  private send(): Promise<Outcome<JobResponse>> {
    const { jobs } = this.services;
    const { path } = this;
    if (this.source === "past") return jobs.start("/api/jobs/diff-history", { body: { path, ...this.range! } });
    if (this.source === "file") {
      const query = { path, directory: this.directory, allow_stale: true };
      return jobs.upload("/api/jobs/diff-file", query, this.fileField.source!.file);
    }
    return jobs.start("/api/jobs/diff", {
      body: { left: path, right: this.otherPath, cluster: this.otherCluster, allow_stale: true },
    });
  }

  /** Closes this dialog and opens the History tab. */
  private showChanges(range: TimeRange): void {
    this.services.dialogs.close();
    this.services.navigation.showChanges(this.path, range);
  }
}
