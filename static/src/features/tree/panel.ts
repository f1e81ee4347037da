import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { escapeInvisible } from "../../format/names";
import { isOnDemand } from "../../live/on_demand";
import type { ErrorInfo } from "../../live/protocol";
import { AppComponent } from "../../ui/app_component";
import { note } from "../../ui/form";
import { glyph, icon } from "../../ui/icons";
import { rootBar } from "../znodes";
import "./on_demand";
import { renderColumnHeaders } from "./row_element";
import "./search_box";
import { TreeInput } from "./tree_input";
import "./panel.css";

const BULK_ACTION_LABELS: Record<string, string> = {
  "copy-path": "Copy paths",
  export: "Export…",
  acl: "ACL…",
  delete: "Delete…",
};

/** The znode tree with its search box, bulk actions and legend. `TreeRenderer` renders the rows. */
@customElement("zs-tree-panel")
export class TreePanel extends AppComponent {
  /**
   * Whether the summary of recent events is on screen. The summary has lettered steps, and the rows of the znodes
   * involved then show the same numbers.
   */
  @property({ attribute: false }) isSummaryVisible = false;

  private readonly input = new TreeInput(this);
  private detachTree: (() => void) | undefined;
  /** The values that the last render depended on. */
  private renderedInputs: readonly unknown[] = [];

  constructor() {
    super();
    this.observe(() => this.services.permissions);
    this.observe(() => this.services.znodeSelection);
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback();
    this.detachTree?.();
    this.detachTree = undefined;
  }

  /** While the page shows an earlier time, the reason why the tree is unavailable for that time. Otherwise null. */
  private get playbackError(): ErrorInfo | null {
    if (!this.view.playback) return null;
    const { store } = this.services;
    // The tree has a subscription ("topic") for each list of children. Find one that has failed.
    const topic = store.topics.find((key) => key.startsWith("children") && store.error(key));
    return topic ? store.error(topic) : null;
  }

  /**
   * Passes the view state to the tree, and skips the render unless one of the panel's own inputs has changed. On a
   * busy cluster, the view state changes many times per second.
   */
  protected override shouldUpdate(): boolean {
    if (!this.isConnected) return false;
    const { view, services } = this;
    services.tree.setView(view, this.isSummaryVisible);
    const inputs = [
      view.page,
      // `rootBar` passes the rendered view to its menu, which disables write actions while the connection is stale.
      view.connection.stale,
      // The store is frozen unless the view is live. `znodeActions` then offers no actions.
      services.store.frozen,
      services.permissions.paths,
      services.znodeSelection.paths.join("\0"),
      this.playbackError,
      isOnDemand(view),
    ];
    const hasChanged = inputs.some((input, index) => input !== this.renderedInputs[index]);
    this.renderedInputs = inputs;
    // `updated` attaches the tree, so a panel that has just been connected must render.
    const isTreeAttached = this.detachTree !== undefined;
    return hasChanged || !isTreeAttached;
  }

  protected override updated(): void {
    this.detachTree ??= this.services.tree.attach(this.querySelector(".tree-rows")!);
  }

  protected override render(): TemplateResult {
    const error = this.playbackError;
    // A recording file sets this if it has only a part of the tree.
    const treeNote = this.closest<HTMLElement>("[data-tree-note]")?.dataset["treeNote"];
    return html`<section class="tree" aria-label="Znode tree">
      ${isOnDemand(this.view) ? html`<zs-on-demand-notice></zs-on-demand-notice>` : nothing}
      ${treeNote ? note("unknown", escapeInvisible(treeNote)) : nothing}
      <zs-tree-search></zs-tree-search>
      ${this.view.page === "znodes" ? this.renderTableTop() : rootBar(this.view, this.services.znodeActions)}
      ${error ? html`<p class="tree-unavailable" role="status">${error.message} ${error.hint}</p>` : nothing}
      ${this.renderScroller()} ${this.renderBulkActions()} ${this.renderLegend()}
    </section>`;
  }

  private renderTableTop(): TemplateResult {
    const dataLabel = this.services.store.frozen ? "Data (live view only)" : "Data";
    return html`<zs-znode-toolbar></zs-znode-toolbar>${renderColumnHeaders(isOnDemand(this.view) ? "" : dataLabel)}`;
  }

  private renderScroller(): TemplateResult {
    const { tree, permissions, znodeSelection } = this.services;
    // Rows have checkboxes for bulk actions only if the user may change at least one path.
    const canCheck = permissions.paths.canDoMoreThanRead;
    const checked = znodeSelection.size ? "some" : "none";
    return html`<div class="tree-rows" @scroll=${{ handleEvent: tree.renderer.handleScroll, passive: true }}>
      <div class="tree-canvas">
        <div
          class="tree-block"
          role="tree"
          aria-label="Znodes"
          tabindex="0"
          aria-multiselectable=${canCheck ? "true" : nothing}
          data-checked=${canCheck ? checked : "never"}
          @click=${this.input.handleClick}
          @contextmenu=${this.input.handleContextMenu}
          @pointerdown=${this.input.handlePointerDown}
          @keydown=${this.input.handleKeyDown}
          @focus=${tree.handleFocus}
        ></div>
        <div class="tree-toolbars"></div>
      </div>
    </div>`;
  }

  private renderBulkActions(): unknown {
    const { znodeSelection: selection, znodeActions } = this.services;
    if (!selection.size) return nothing;
    const actions = znodeActions.available(selection.paths).filter((action) => action.supportsMultiple);
    const buttons = actions.map((action) => {
      const { id, effect, icon: iconId, label } = action;
      const reason = znodeActions.getDisabledReason(action, selection.all, this.view);
      const run = (): void => znodeActions.run(id, selection.all, this.view);
      return html`<button
        type="button"
        class="btn-quiet"
        data-impact=${effect}
        ?disabled=${reason !== ""}
        data-tooltip=${reason || nothing}
        @click=${run}
      >
        ${icon(iconId)}${selection.size === 1 ? label : (BULK_ACTION_LABELS[id] ?? label)}
      </button>`;
    });
    return html`<div class="bulk-actions" role="toolbar" aria-label="Selected znodes">
      <b aria-live="polite">${selection.size} selected</b>
      ${buttons}
      <button
        type="button"
        class="icon-btn"
        aria-label="Clear selection"
        data-tooltip="Clear selection (Esc)"
        @click=${() => selection.clear()}
      >
        ${icon("i-x")}
      </button>
    </div>`;
  }

  private renderLegend(): TemplateResult {
    const showUsage = (): void => this.view.dispatch({ type: "navigate", page: "usage" });
    const usageLink = html`<button type="button" class="link" @click=${showUsage}>Storage usage</button>`;
    return html`<p class="tree-legend">
      <span>${glyph("persistent")}persistent</span>
      <span>${glyph("ephemeral")}ephemeral</span>
      <span>${glyph("persistent", { sequential: true })}sequential</span>
      <span>${glyph("container")}container</span>
      <span>${glyph("ttl")}TTL</span>
      ${this.view.page === "znodes" ? usageLink : nothing}
    </p>`;
  }
}
