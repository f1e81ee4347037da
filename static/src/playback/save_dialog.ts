import { Task } from "@lit/task";
import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import type { RecordingOverview } from "../api/endpoints";
import { formatBytes, formatCount, pluralize } from "../format/numbers";
import { getPathError, ROOT } from "../format/paths";
import { formatTimestamp, isSameDay } from "../format/times";
import type { ViewState } from "../live/view";
import { Dialog } from "../ui/dialog";
import { saveFile } from "../ui/download";
import { FormController, messageDialog, note } from "../ui/form";
import { checkbox, textField } from "../ui/form_fields";
import { formatExactTime, parsePointInTime } from "./point_in_time";
import type { Recording } from "./recording";
import { DAY_MS, type TimeWindow } from "./time_scale";
import "./save_dialog.css";

/** The default range extends this far before and after the displayed time. */
const DEFAULT_MARGIN_MS = 300_000;
const NEAR_FUTURE_MS = 3_600_000;
const ESTIMATE_DEBOUNCE_MS = 300;
/** The approximate size of the player, which is the code that every saved file contains in addition to its data. */
const PLAYER_BYTES = 1_450_000;
/** What a znode or a change adds to the file. Measured beside lock traffic, without data. */
const ROW_BYTES = 300;
/** This must match `MAX_ZNODES` in zkbridge/features/history/tree_playback.py. */
const MAX_ZNODES = 20_000;
const BASE64_EXPANSION = 4 / 3;

const CONTENT_NOTE =
  "Anyone who has the file can read it. Even without znode data, it holds paths, names derived from data, client" +
  " addresses and server settings.";
const LAB_CONTENT_NOTE = "Anyone who has the file can read it, including znode data and client addresses.";

/** Saves a time range of the recording (the history of the dashboard's state) as a standalone HTML file. */
@customElement("zs-save-dialog")
export class SaveDialog extends Dialog {
  readonly kind = "save";

  @state() private from: string;
  @state() private to: string;
  @state() private includesData = false;
  @state() private includesZnodes = true;
  @state() private path = ROOT;
  @state() private receivedBytes = 0;
  @state() private savedFile: { name: string; bytes: number } | null = null;
  private readonly downloadAbort = new AbortController();

  private readonly estimate = new Task(this, {
    args: () => [this.from, this.to],
    task: (_args, { signal }) => this.loadOverview(signal),
  });

  private readonly form = new FormController(this, {
    describe: () => "Save",
    isValid: () => this.range !== null && this.pathError === "",
    send: () => this.downloadFile(),
    onSuccess: ({ file, headers }) => {
      if (this.downloadAbort.signal.aborted) return;
      this.savedFile = { name: saveFile(file, headers), bytes: file.size };
    },
  });

  constructor(
    private readonly recording: Recording,
    /** The view when the dialog opened. If that view showed a past time, the saved file opens at that time. */
    private readonly initialView: ViewState,
  ) {
    super();
    const { now: displayedTime, serverNow } = initialView;
    this.from = formatExactTime(displayedTime - DEFAULT_MARGIN_MS, serverNow);
    this.to = formatExactTime(Math.min(displayedTime + DEFAULT_MARGIN_MS, serverNow), serverNow);
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback();
    this.downloadAbort.abort();
    this.estimate.abort();
  }

  private get range(): TimeWindow | null {
    const from = this.parseTime(this.from);
    // A bare end later today is in the future if it is near, or if the start is today. It then means the present.
    const { serverNow } = this.services.clock.read();
    const typedTo = parsePointInTime(
      this.to,
      serverNow,
      from !== null && isSameDay(from, serverNow) ? DAY_MS : NEAR_FUTURE_MS,
    );
    const to = typedTo === null ? null : Math.min(typedTo, serverNow);
    // The fields have a precision of one second, so add 999 ms to include the whole last second.
    return from !== null && to !== null && from < to ? { from, to: to + 999 } : null;
  }

  private get znodeCount(): number {
    return this.initialView.status?.znodes ?? 0;
  }

  private get pathError(): string {
    if (!this.includesZnodes) return "";
    if (this.path !== ROOT || this.znodeCount <= MAX_ZNODES) return getPathError(this.path);
    return `A file can have ${formatCount(MAX_ZNODES)} of the ${pluralize(this.znodeCount, "znode")}. Enter a subtree.`;
  }

  private get estimatedBytes(): number {
    const overview = this.estimate.value;
    const rowCount = this.includesZnodes
      ? Math.min(this.znodeCount, MAX_ZNODES) + (overview?.change_counts[0] ?? 0)
      : 0;
    return PLAYER_BYTES + rowCount * ROW_BYTES + (overview?.size_bytes ?? 0) * BASE64_EXPANSION;
  }

  private parseTime(text: string): number | null {
    return parsePointInTime(text, this.initialView.serverNow);
  }

  /** Loads the size of the selected range and the number of changes in it. All but the first call are debounced. */
  private async loadOverview(signal: AbortSignal): Promise<RecordingOverview | null> {
    if (this.hasUpdated) await new Promise((resolve) => setTimeout(resolve, ESTIMATE_DEBOUNCE_MS));
    const { range } = this;
    if (!range || signal.aborted) return null;
    const bucketCount = 1;
    return (await this.recording.overview(range.from, range.to, bucketCount)).value;
  }

  private downloadFile() {
    const { playback, now: displayedTime } = this.initialView;
    const isShowingPast = playback !== null;
    this.receivedBytes = 0;
    return this.services.api.request("GET", "/api/recording/file", {
      query: {
        ...this.range!,
        at: isShowingPast ? displayedTime : undefined,
        data: this.includesData && this.includesZnodes,
        znodes: this.includesZnodes,
        path: this.includesZnodes ? this.path : ROOT,
      },
      file: true,
      onProgress: (bytes) => (this.receivedBytes = bytes),
      signal: this.downloadAbort.signal,
    });
  }

  protected override render(): TemplateResult {
    if (this.savedFile) return this.renderResult(this.savedFile);
    const overview = this.estimate.value;
    // `change_counts` is a histogram of the changes. `loadOverview` requests a single bucket, which holds their total.
    const changeCount = overview?.change_counts[0] ?? 0;
    // The size of a subtree is not known.
    const hasEstimate = overview && this.includesZnodes && this.path === ROOT && !this.pathError;
    const estimate = hasEstimate
      ? html`<b>About ${formatBytes(this.estimatedBytes)}, with ${pluralize(changeCount, "change")}.</b> `
      : nothing;
    const isLab = this.initialView.status?.lab;
    const fields = html`<h2 id="dialog-title">Save recording</h2>
      <p>Saves a standalone HTML file that plays offline in any browser.</p>
      <div class="save-range">${this.renderTimeField("From", "from")} ${this.renderTimeField("To", "to")}</div>
      ${this.renderZnodeChoice()} ${isLab || !this.includesZnodes ? nothing : this.renderDataChoice()}
      ${note("plain", html`${estimate}${isLab ? LAB_CONTENT_NOTE : CONTENT_NOTE}`)}
      ${this.form.isSubmitting ? html`<p role="status">${this.renderProgress()}</p>` : nothing}`;
    return this.form.render(fields, { label: "Save" });
  }

  private renderTimeField(label: string, field: "from" | "to"): TemplateResult {
    const { range } = this;
    let error = "";
    if (this.parseTime(this[field]) === null) error = "Enter a time, such as 03:12 or yesterday 03:12.";
    else if (field === "to" && !range) {
      const isInFuture = (this.parseTime(this.from) ?? 0) > this.services.clock.read().serverNow;
      error = isInFuture ? "The start is in the future." : "The end must be after the start.";
    }
    const hint = range ? formatTimestamp(range[field]) : "";
    const onInput = (value: string): void => {
      this[field] = value;
    };
    return textField({ label, value: this[field], error, hint, autofocus: field === "from", mono: false, onInput });
  }

  private renderProgress(): unknown {
    const { receivedBytes } = this;
    if (receivedBytes === 0) return "Collecting znodes…";
    const max = Math.max(this.estimatedBytes, receivedBytes);
    return html`<progress max=${max} value=${receivedBytes}></progress> ${formatBytes(receivedBytes)}`;
  }

  private renderZnodeChoice(): TemplateResult {
    const onChange = (checked: boolean) => (this.includesZnodes = checked);
    const choice = checkbox(
      "Include znodes",
      "The tree and its changes. Events name other paths too.",
      this.includesZnodes,
      onChange,
    );
    const pathField = textField({
      label: "Subtree",
      value: this.path,
      error: this.pathError,
      onInput: (value) => (this.path = value),
    });
    return html`${choice} ${this.includesZnodes ? pathField : nothing}`;
  }

  private renderDataChoice(): TemplateResult {
    const description = "The values that every viewer can see here, even if an ACL protects them in ZooKeeper.";
    return checkbox("Include znode data", description, this.includesData, (checked) => (this.includesData = checked));
  }

  private renderResult({ name, bytes }: NonNullable<SaveDialog["savedFile"]>): TemplateResult {
    return messageDialog("Saved", html`<p>${name}, ${formatBytes(bytes)}</p>`, this.close);
  }

  protected override updated(changed: Map<PropertyKey, unknown>): void {
    if (changed.has("savedFile") && this.savedFile) this.querySelector("button")?.focus();
  }
}
