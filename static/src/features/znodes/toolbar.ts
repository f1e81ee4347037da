import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import { ROOT } from "../../format/paths";
import { znodeTopic } from "../../live/topics";
import type { ZnodeActionId } from "../../live/view";
import { AppComponent } from "../../ui/app_component";
import { icon } from "../../ui/icons";
import { TopicController } from "../../ui/topic_controller";
import { ROOT_TARGET, rootBar } from "./action_menu";
import { type ActionTarget, getZnodeAction } from "./actions";
import { currentTargets } from "./selection";

/** The New, Import and Export buttons above the tree. They act on the selected znodes, or else on the root. */
@customElement("zs-znode-toolbar")
export class ZnodeToolbar extends AppComponent {
  constructor() {
    super();
    this.observe(() => this.services.permissions);
    this.observe(() => this.services.znodeSelection);
    // `currentTargets` reads this topic.
    new TopicController(this, () => (this.inspectedPath ? znodeTopic(this.inspectedPath) : null));
  }

  private get inspectedPath(): string | null {
    return this.view.selection?.kind === "znode" ? this.view.selection.path : null;
  }

  protected override render(): unknown {
    const { permissions, znodeSelection, znodeActions } = this.services;
    if (!permissions.paths.canDoMoreThanRead) return nothing;
    const hasSelection = znodeSelection.size > 0 || this.inspectedPath !== null;
    const targets = hasSelection ? currentTargets(this.view, znodeSelection) : [ROOT_TARGET];
    const path = targets[0]?.path ?? this.inspectedPath ?? ROOT;
    const location = path === ROOT ? "at the root" : html`at <bdi>${escapeInvisible(path)}</bdi>`;
    return html`<div class="znode-toolbar">
      ${this.renderButton("create", "New", targets)} ${this.renderButton("import", "Import", targets)}
      ${this.renderButton("export", "Export", targets)}
      <p>${targets.length > 1 ? pluralize(targets.length, "znode") : location}</p>
      ${rootBar(this.view, znodeActions, "Root")}
    </div>`;
  }

  private renderButton(id: ZnodeActionId, label: string, targets: readonly ActionTarget[]): TemplateResult {
    const reason = this.getDisabledReason(id, targets);
    return html`<button
      type="button"
      class="btn-quiet"
      ?disabled=${reason !== ""}
      data-tooltip=${reason || nothing}
      @click=${() => this.services.znodeActions.run(id, targets, this.view)}
    >
      ${icon(getZnodeAction(id).icon)}${label}
    </button>`;
  }

  private getDisabledReason(id: ZnodeActionId, targets: readonly ActionTarget[]): string {
    const { store, znodeActions } = this.services;
    const action = getZnodeAction(id);
    if (store.frozen) return "Available only in the live view.";
    if (!targets.length || (targets.length > 1 && !action.supportsMultiple)) return "Select one existing znode.";
    if (!targets.every(({ path }) => znodeActions.isAvailable(id, path)))
      return "Your permissions or this cluster’s settings do not allow this here.";
    return znodeActions.getDisabledReason(action, targets, this.view);
  }
}
