import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { formatTimeOfDay } from "../../format/times";
import type { ZnodeActionId } from "../../live/view";
import { aclList } from "../../ui/acl_list";
import { AppComponent } from "../../ui/app_component";
import { note, errorNote } from "../../ui/form";
import type { ZnodeAcl } from "./acl";
import type { ActionTarget } from "./actions";
import "./acl.css";

const VISIBILITY_WARNING = html`Zooscope can read this znode, so every Zooscope user with access to this cluster can see
  its data. To hide the data, add the path to <code>redacted</code> in the configuration (see
  <code>zooscope docs visibility</code>).`;

/** The inspector tab that shows a znode's ACL, with buttons to edit it and to test it as another identity. */
@customElement("zs-acl-tab")
export class AclTab extends AppComponent {
  @property() path = "";
  /** The znode that the buttons act on, or undefined if it has been deleted. */
  @property({ attribute: false }) target: ActionTarget | undefined;

  constructor() {
    super();
    this.observe(() => this.inspectedAcl);
    this.observe(() => this.services.permissions);
  }

  /** The shared object that loads and holds the ACL of the znode in the inspector. */
  private get inspectedAcl() {
    return this.services.znodeActions.inspectedAcl;
  }

  protected override willUpdate(): void {
    this.inspectedAcl.ensureLoaded(this.path, this.view.serverNow);
  }

  protected override render(): TemplateResult {
    // `error` says why the ACL could not be loaded. `acl.aclError` says why Zooscope cannot change it.
    const { error } = this.inspectedAcl;
    const acl = this.inspectedAcl.get(this.path);
    // "acl" is the ID of the action that edits an ACL.
    const isAllowedToEdit = this.isAvailable("acl");
    return html`${errorNote(error)} ${acl ? this.renderAcl(acl) : nothing}
      ${acl || error ? nothing : html`<p class="znode-empty">Loading…</p>`}
      ${isAllowedToEdit && acl?.aclError ? note("plain", acl.aclError.message) : nothing}
      ${isAllowedToEdit && acl && this.exposesRestrictedData(acl) ? note("plain", VISIBILITY_WARNING) : nothing}
      <div class="acl-actions">
        ${isAllowedToEdit && !acl?.aclError ? this.renderActionButton("acl", "Edit ACL…") : nothing}
        ${this.isAvailable("identity") ? this.renderActionButton("identity", "View as another identity…") : nothing}
      </div>`;
  }

  private renderAcl(acl: ZnodeAcl): TemplateResult {
    const { loadedAtMs, isLoading } = this.inspectedAcl;
    const reload = (): void => void this.inspectedAcl.load(this.path, this.services.clock.read().serverNow);
    return html`${aclList(acl.entries)}
      <p class="acl-meta">
        ${this.view.playback ? "This is the current ACL. See the History tab for earlier changes." : nothing} Version
        ${acl.aversion}, loaded at ${formatTimeOfDay(loadedAtMs)}. Changes by other clients need a reload.
        <button type="button" class="btn-text" aria-busy=${isLoading} @click=${reload}>Reload</button>
      </p>`;
  }

  private renderActionButton(id: ZnodeActionId, label: string): TemplateResult {
    const run = (): void => this.services.znodeActions.run(id, this.target ? [this.target] : [], this.view);
    return html`<button type="button" class="btn-quiet" @click=${run}>${label}</button>`;
  }

  private isAvailable(id: ZnodeActionId): boolean {
    return this.target !== undefined && this.services.znodeActions.isAvailable(id, this.path);
  }

  /** Returns whether Zooscope displays this znode's data although the ACL does not allow everyone to read it. */
  private exposesRestrictedData({ entries }: ZnodeAcl): boolean {
    if (this.target?.unreadable || this.target?.redacted) return false;
    return !entries.some(({ scheme, perms }) => scheme === "world" && perms.includes("r"));
  }
}
