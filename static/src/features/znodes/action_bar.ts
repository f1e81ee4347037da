import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { isInSubtree, SYSTEM_PATH } from "../../format/paths";
import { formatPrefixes, type PathPermissions } from "../../live/permissions";
import { AppComponent } from "../../ui/app_component";
import { icon } from "../../ui/icons";
import { type ActionTarget, getZnodeAction } from "./actions";

/** The buttons below a znode's name: "Create child" and the action menu. */
@customElement("zs-znode-action-bar")
export class ZnodeActionBar extends AppComponent {
  @property({ attribute: false }) target!: ActionTarget;

  constructor() {
    super();
    this.observe(() => this.services.permissions);
    this.observe(() => this.services.znodeActions);
  }

  protected override render(): TemplateResult | typeof nothing {
    const { target } = this;
    const { znodeActions, permissions } = this.services;
    const restriction = describeRestriction(permissions.paths, target.path);
    const restrictionNote = restriction
      ? html`<p class="action-restriction">${icon("i-info")}${restriction}</p>`
      : nothing;
    if (!znodeActions.hasWriteActions(target.path)) return restrictionNote;
    const openMenu = (event: Event): void =>
      znodeActions.openMenuBelow(event.currentTarget as HTMLElement, [target], this.view);
    return html`<div class="action-bar">
      ${this.renderCreateButton()}
      <button
        type="button"
        class="btn-quiet"
        aria-haspopup="menu"
        aria-expanded=${znodeActions.menu !== null}
        @click=${openMenu}
      >
        ${icon("i-more")}Actions
      </button>
      ${restrictionNote}
    </div>`;
  }

  private renderCreateButton(): TemplateResult | typeof nothing {
    const { target } = this;
    const { znodeActions } = this.services;
    if (!znodeActions.isAvailable("create", target.path)) return nothing;
    if (getZnodeAction("create").getDisabledReason(target)) return nothing;
    const create = (): void => znodeActions.run("create", [target], this.view);
    return html`<button type="button" class="btn-quiet" ?disabled=${this.view.connection.stale} @click=${create}>
      ${icon("i-plus")}Create child…
    </button>`;
  }
}

/** Explains why this znode cannot be changed. Returns "" if the user can change it, or cannot change any znode. */
function describeRestriction(permissions: PathPermissions, path: string): string {
  if (permissions.isBlockedOnlyByProtection(path)) {
    return isInSubtree(SYSTEM_PATH, path)
      ? "ZooKeeper manages these znodes. They are read-only here."
      : "This path is protected by the Zooscope configuration.";
  }
  const prefixes = permissions.writablePrefixes;
  if (!prefixes.length || prefixes.some((prefix) => isInSubtree(prefix, path))) return "";
  return `You can change znodes only ${formatPrefixes(prefixes)}.`;
}
