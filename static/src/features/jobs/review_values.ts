import { Task } from "@lit/task";
import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import type { Difference, Job, RowValues, ZnodeVersion } from "../../api/endpoints";
import { aclsEqual } from "../../format/acl";
import { fromBase64 } from "../../format/bytes";
import { renderEscaped, renderZnodePath } from "../../format/names";
import type { ErrorInfo } from "../../live/protocol";
import { aclList } from "../../ui/acl_list";
import { AppComponent } from "../../ui/app_component";
import { errorNote, note } from "../../ui/form";
import { explainMissingValue, loadFileSide } from "./comparison";
import { formatWriteTimes, getClusterTitles } from "./job_summary";
import { SIDE_CLASSES, ValueView } from "./value_view";

type Side = Omit<ZnodeVersion, "data"> & { data: Uint8Array; error: string };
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

/** Shows the old and the new value and ACL of one row of a dry run. Its properties must not change. */
@customElement("zs-review-values")
export class ReviewValues extends AppComponent {
  @property({ attribute: false }) job!: Job;
  @property({ attribute: false }) difference!: Difference;
  /** The file of an import or upload. The backend does not keep it. */
  @property({ attribute: false }) file: File | null = null;
  /** The name of the cluster that a copy writes, or "" for the page's own. */
  @property({ attribute: false }) targetCluster = "";

  private readonly values = new ValueView(this);
  private readonly task = new Task(this, {
    args: () => [],
    task: () => this.load(),
    onComplete: (loaded) => ("old" in loaded ? void this.values.show(loaded.old, loaded.new) : undefined),
  });

  protected override render(): unknown {
    const loaded = this.task.value;
    if (!loaded) return html`<p class="field-message">Loading…</p>`;
    if ("error" in loaded) return errorNote(loaded.error);
    const { old, new: next } = loaded;
    const caption = this.difference.source ? "Moved away" : (NEW_CAPTIONS[this.difference.status] ?? "If written");
    const origin = { live: renderZnodePath(next.path), history: "the history", file: "the file" }[next.source];
    const [onSource, onTarget] = getClusterTitles(this.view, this.targetCluster).map(
      (title) => title && ` on ${title}`,
    );
    const headers = [
      html`<p class=${SIDE_CLASSES.left}>
        <b>Now</b> ${old.exists ? renderZnodePath(old.path) : "absent"}${onTarget}
      </p>`,
      html`<p class=${SIDE_CLASSES.right}>
        <b>${caption}</b> ${next.exists ? html`from ${origin}${onSource}` : nothing}
      </p>`,
    ] as const;
    const changed = [old, next].filter((side) => side.has_changed);
    const { mtimes } = this.difference;
    return html`${changed.map(renderChangeWarning)}
    ${mtimes ? note("plain", `Last written ${formatWriteTimes(mtimes)}.`) : nothing}
    ${this.values.render(old, next, { headers, footer: this.renderAcls(old, next) })}`;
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
    const query = { row: job.report!.differences.indexOf(difference) };
    const { ok, value, error } = await this.services.api.request("GET", "/api/jobs/{id}/values", {
      params: { id: job.id },
      query,
    });
    if (!ok) return { error };
    const { old, new: next }: RowValues = value;
    const fromFile = next.source === "file" ? await this.readFile() : {};
    // A znode that exists only at the destination is kept. Show its value on both sides, or the diff would look like a
    // deletion.
    const kept = difference.status === "extra" ? { data: toSide(old).data } : {};
    return { old: toSide(old), new: { ...toSide(next), ...fromFile, ...kept } };
  }

  private async readFile(): Promise<Partial<Side>> {
    const { file, job, difference } = this;
    if (!file) return { error: "To see this value, choose the file." };
    const { directory } = job.parameters;
    if (job.kind !== "subtree.upload") {
      const { data, error } = await loadFileSide(file, difference.path, difference.path, true);
      return { data, error };
    }
    try {
      const { findZippedZnode } = await import("./zip_reader");
      return { data: (await findZippedZnode(file, `${String(directory)}/${difference.path}`)) ?? new Uint8Array() };
    } catch {
      return { error: "The browser cannot read this file from the zip." };
    }
  }
}

function toSide(version: ZnodeVersion): Side {
  return { ...version, data: fromBase64(version.data ?? ""), error: explainMissingValue(version.missing_reason) };
}

function renderChangeWarning({ source, path }: Side): TemplateResult {
  const subject = source === "history" ? "The history of this znode" : renderZnodePath(path);
  return note("unknown", html`${subject} has changed since this plan was made. This is its current state.`);
}
