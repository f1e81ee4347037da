import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import { OPEN_ACL } from "../../format/acl";
import { pluralize } from "../../format/numbers";
import { Dialog } from "../../ui/dialog";
import { FormController } from "../../ui/form_controller";
import { fetchAcl } from "./acl_api";
import { type AclDraft, toDraftEntry, toRequestEntry, getAclError } from "./acl_draft";
import { renderAclForm, renderLockoutConfirmation } from "./acl_form";
import { BatchController } from "./batch_controller";
import { hasCertainLockout } from "./lockouts";

const INITIAL_DRAFT: AclDraft = OPEN_ACL.map(toDraftEntry);

/** Gives the selected znodes the same ACL. */
@customElement("zs-bulk-acl-dialog")
export class BulkAclDialog extends Dialog {
  readonly kind = "acl";

  @state() private draft = INITIAL_DRAFT;
  /** Whether the user has accepted a lockout, which is an ACL that denies READ or ADMIN to everyone or to Zooscope. */
  @state() private isLockoutConfirmed = false;

  private readonly batch = new BatchController(this, {
    getPaths: () => this.paths,
    describe: () => this.heading,
    runStep: (path) => this.replaceAcl(path),
  });
  private readonly form = new FormController(this, {
    describe: () => this.heading,
    isValid: () => !getAclError(this.draft) && (this.isLockoutConfirmed || !hasCertainLockout(this.draft)),
    send: () => this.batch.run(),
    onSuccess: () => {
      this.services.znodeSelection.clear();
      this.services.znodeActions.inspectedAcl.invalidate();
    },
  });

  constructor(private readonly paths: readonly string[]) {
    super();
  }

  override get isDirty(): boolean {
    return this.batch.phase === "ready" && this.draft !== INITIAL_DRAFT;
  }

  private get heading(): string {
    return `ACL of ${pluralize(this.paths.length, "znode")}`;
  }

  protected override render(): TemplateResult {
    if (this.batch.phase !== "ready") return this.batch.renderProgress();
    const confirmLockout = (isChecked: boolean): void => {
      this.isLockoutConfirmed = isChecked;
    };
    return this.form.render(
      html`<h2 id="dialog-title">${this.heading}</h2>
        <p>Replaces the ACL of each selected znode with these entries. Descendants are not changed.</p>
        ${renderAclForm({ draft: this.draft, onChange: (draft) => (this.draft = draft) })}
        ${hasCertainLockout(this.draft) ? renderLockoutConfirmation(this.isLockoutConfirmed, confirmLockout) : nothing}
        ${this.batch.renderSteps()}`,
      { label: `Apply to ${pluralize(this.paths.length, "znode")}`, destructive: true },
    );
  }

  /** Replaces one znode's ACL. The current ACL is fetched first, because the request needs its version. */
  private async replaceAcl(path: string) {
    const { api } = this.services;
    const { acl, problem } = await fetchAcl(api, path);
    if (!acl) return { ok: false, problem };
    const body = { acl: this.draft.map(toRequestEntry), aversion: acl.aversion };
    return api.request("PUT", "/api/acl", { query: { path }, body });
  }
}
