import { Task } from "@lit/task";
import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import type { Difference, Job, RowValues, ZnodeVersion } from "../../api/endpoints";
import { aclsEqual } from "../../format/acl";
import { bytesEqual, fromBase64 } from "../../format/bytes";
import { renderEscaped, renderZnodePath } from "../../format/names";
import { formatPointInTime } from "../../format/times";
import { MISSING_VALUE_MESSAGES, type MissingReason } from "../../format/znode_labels";
import type { ErrorInfo } from "../../live/protocol";
import { aclList } from "../../ui/acl_list";
import { AppComponent } from "../../ui/app_component";
import { errorNote, note } from "../../ui/form";
import { ZnodeSubscription } from "../../ui/topic_controller";
import { findExportedZnode } from "./export_file";
import { formatWriteTimes, getClusterTitles, isDiff, resolvePath } from "./job_summary";
import { findZippedZnode, isZip } from "./zip_reader";
import "./value_diff.css";

type Side = Omit<ZnodeVersion, "data"> & { data: Uint8Array; isNull: boolean; error: string };
type Loaded = { old: Side; new: Side } | { error: ErrorInfo | null };

/** The caption of the new value, by the status of the row. A row with any other status is waiting for an answer. */
const NEW_CAPTIONS: Record<string, string> = {
  create: "New",
  overwrite: "New",
  delete: "Deleted",
  extra: "Kept, although it is not in the source",
  different: "Not written",
  skip: "Not written",
  "unknown-acl": "Not written",
};

/** Shows the old and the new value and ACL of one row of a dry run or a diff. Its properties must not change. */
@customElement("zs-review-values")
export class ReviewValues extends AppComponent {
  @property({ attribute: false }) job!: Job;
  @property({ attribute: false }) difference!: Difference;
  /** The file that was uploaded for the job. The backend does not keep it. */
  @property({ attribute: false }) file: File | null = null;
  /** The name of the cluster that a copy writes or a diff compares with, or "" for the page's own. */
  @property({ attribute: false }) otherCluster = "";

  /** Holds the merge view, which is CodeMirror's side-by-side diff. Lit does not render this element's content. */
  private readonly container = Object.assign(document.createElement("div"), { className: "value-diff-data" });
  private mergeView: { destroy(): void; note: string } | undefined;
  /** For a diff with the past, the znode as it is now. */
  private readonly current = new ZnodeSubscription(this, () =>
    this.job.kind === "subtree.diff-history" ? resolvePath(this.job.path, this.difference.path) : "",
  );
  private readonly task = new Task(this, {
    args: () => [],
    task: () => this.load(),
    onComplete: (loaded) => ("old" in loaded ? void this.showMergeView(loaded.old, loaded.new) : undefined),
  });

  override disconnectedCallback(): void {
    super.disconnectedCallback();
    this.mergeView?.destroy();
  }

  protected override render(): unknown {
    const loaded = this.task.value;
    if (!loaded) return html`<p class="field-message">Loading…</p>`;
    if ("error" in loaded) return errorNote(loaded.error);
    const { old, new: next } = loaded;
    const [oldCaption, newCaption] = isDiff(this.job)
      ? this.renderDiffCaptions(old, next)
      : this.renderCaptions(old, next);
    const sameMessage = old.data.length ? "The data is identical." : describeNoData(old, next, this.difference);
    const message = old.error || next.error || (bytesEqual(old.data, next.data) ? sameMessage : "");
    const { mtimes, differs = [] } = this.difference;
    // The classes of the captions give them the colors of the diff in the znode editor.
    return html`${[old, next].filter((side) => side.has_changed).map(renderChangeWarning)}
      ${mtimes ? note("plain", `Last written ${formatWriteTimes(mtimes)}.`) : nothing}
      <div class="value-diff">
        <div class="value-diff-sides">
          <div>
            <p class="is-theirs">${oldCaption}</p>
            ${this.renderWayBack(old)}
          </div>
          <div><p class="is-mine">${newCaption}</p></div>
        </div>
        ${this.mergeView?.note ? html`<p class="field-message">${this.mergeView.note}</p>` : nothing}
        ${message ? html`<p class="field-message">${message}</p>` : this.container}
        ${isDiff(this.job) && !differs.includes("acl") ? nothing : this.renderAcls(old, next)}
      </div>`;
  }

  private get clusterSuffixes(): string[] {
    return getClusterTitles(this.view, this.otherCluster).map((title) => title && ` on ${title}`);
  }

  private renderCaptions(old: Side, next: Side): TemplateResult[] {
    const caption = this.difference.source ? "Moved away" : (NEW_CAPTIONS[this.difference.status] ?? "If written");
    const origin = { live: renderZnodePath(next.path), history: "the history", file: "the file" }[next.source];
    const [onSource, onTarget] = this.clusterSuffixes;
    return [
      html`<b>Now</b> ${old.exists ? renderZnodePath(old.path) : "absent"}${onTarget}`,
      html`<b>${caption}</b> ${next.exists ? html`from ${origin}${onSource}` : nothing}`,
    ];
  }

  private renderDiffCaptions(...sides: Side[]): TemplateResult[] {
    const { since, until } = this.job.parameters;
    const suffixes = this.clusterSuffixes.toReversed();
    return sides.map(({ source, path, exists }, index) => {
      const place =
        source === "history" ? ` at ${formatPointInTime([since, until][index]!, Date.now())}` : suffixes[index];
      return html`${source === "file" ? "The file" : renderZnodePath(path)}<b>${place}</b>${exists ? "" : ": absent"}`;
    });
  }

  /** In a diff with the past, offers to give the znode its earlier value again. */
  private renderWayBack({ path, data, isNull, exists, error }: Side): unknown {
    const { editor, permissions, znodeActions } = this.services;
    if (this.current.exists === null || !exists || error) return nothing;
    const openEditor = permissions.paths.allows("znode.set", path) ? editor.open : null;
    const label = `Value at ${formatPointInTime(Number(this.job.parameters["since"]), Date.now())}`;
    const onClick = this.current.exists
      ? openEditor && (() => openEditor(path, { data: isNull ? null : data, label }))
      : znodeActions.getRestoreAction(path, "", this.job.parameters.since);
    if (!onClick) return nothing;
    return html`<button type="button" class="btn-quiet" @click=${onClick}>
      ${this.current.exists ? "Use this value…" : "Restore…"}
    </button>`;
  }

  private async showMergeView(old: Side, next: Side): Promise<void> {
    const { api, editor } = this.services;
    if (old.error || next.error || bytesEqual(old.data, next.data)) return;
    // The width of the container decides between one column and two.
    this.requestUpdate();
    await this.updateComplete;
    this.mergeView = await editor.renderSideBySideDiff?.(this.container, api, old.path, old.data, next.data);
    this.requestUpdate();
    // The user may have selected another row while the merge view was loading.
    if (!this.isConnected) this.mergeView?.destroy();
  }

  private renderAcls(old: Side, next: Side): unknown {
    const oldAcl = old.acl ?? [];
    if (!next.acl) {
      if (!oldAcl.length) return nothing;
      const entries = oldAcl.map(({ scheme, id, perms }) => `${scheme}:${id}:${perms}`).join(", ");
      const label = this.difference.status === "delete" ? "ACL" : "The ACL stays";
      return html`<p class="field-message value-diff-acl">${label}: ${renderEscaped(entries)}</p>`;
    }
    const render = (side: Side): TemplateResult =>
      side.acl?.length
        ? aclList(side.acl)
        : html`<p class="field-message">${side.exists ? "The ACL is not available." : nothing}</p>`;
    const looksSame = oldAcl.length > 0 && aclsEqual(oldAcl, next.acl);
    return html`<div class="value-diff-acls" tabindex="0" role="group" aria-label="Old and new ACL">
        ${render(old)}${render(next)}
      </div>
      ${looksSame ? html`<p class="field-message">The password digests, which are masked, may differ.</p>` : nothing}`;
  }

  private async load(): Promise<Loaded> {
    const { job, difference } = this;
    const query = { row: job.report!.differences.indexOf(difference), cluster: this.otherCluster };
    const { ok, value, error } = await this.services.api.request("GET", "/api/jobs/{id}/values", {
      params: { id: job.id },
      query,
    });
    if (!ok) return { error };
    const { old, new: next }: RowValues = value;
    // The other subtree is the old side, as it is in the review of a copy to it.
    if (job.kind === "subtree.diff") return { old: toSide(next), new: toSide(old) };
    const fromFile = next.source === "file" && next.exists ? await this.readFile() : {};
    // A znode that exists only at the destination is kept. Show its value on both sides, or the diff would look like a
    // deletion.
    const kept = difference.status === "extra" ? { data: toSide(old).data, isNull: toSide(old).isNull } : {};
    return { old: toSide(old), new: { ...toSide(next), ...fromFile, ...kept } };
  }

  private async readFile(): Promise<Partial<Side>> {
    const { file, job, difference } = this;
    if (!file)
      return { error: isDiff(job) ? "To see this value, run the diff again." : "To see this value, choose the file." };
    const { directory } = job.parameters;
    if (!(await isZip(file))) {
      const znode = await findExportedZnode(file, difference.path);
      if (!znode) return { error: "Values can be previewed only for files in Zooscope’s export format." };
      const data = znode.base64 ? fromBase64(znode.base64) : new TextEncoder().encode(znode.text ?? "");
      const error = explainMissingValue(znode.missing_reason ?? (znode.unreadable ? "unreadable" : ""));
      // A dry run has decided on the ACL.
      const isNull = znode.base64 === undefined && znode.text === undefined;
      return { data, isNull, error, ...(isDiff(job) ? { acl: [...(znode.acl ?? [])] } : {}) };
    }
    try {
      return {
        data: (await findZippedZnode(file, `${directory ?? ""}/${difference.path}`)) ?? new Uint8Array(),
        isNull: false,
      };
    } catch {
      return { error: "The browser cannot read this file from the zip." };
    }
  }
}

function toSide(version: ZnodeVersion): Side {
  return {
    ...version,
    data: fromBase64(version.data ?? ""),
    isNull: typeof version.data !== "string",
    error: explainMissingValue(version.missing_reason),
  };
}

/** ZooKeeper distinguishes null data from empty data, and so do some of its clients. */
function describeNoData(old: Side, next: Side, { differs = [] }: Difference): string {
  if (!old.exists || !next.exists || !differs.includes("data")) return "No data.";
  return old.isNull
    ? "The first value is null, and the second is empty."
    : "The first value is empty, and the second is null.";
}

/** Puts a `missing_reason` into words. Returns "" for none. */
function explainMissingValue(reason = ""): string {
  if (reason === "unreadable") return "This value cannot be shown, because it is redacted or Zooscope may not read it.";
  return MISSING_VALUE_MESSAGES[reason as MissingReason] ?? reason;
}

function renderChangeWarning({ source, path }: Side): TemplateResult {
  const subject = source === "history" ? "The history of this znode" : renderZnodePath(path);
  return note("unknown", html`${subject} has changed since this plan was made. This is its current state.`);
}
