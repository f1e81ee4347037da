import { html, nothing, type ReactiveController, type TemplateResult } from "lit";
import { bytesEqual } from "../../format/bytes";
import type { AppComponent } from "../../ui/app_component";
import type { DiffSide } from "./comparison";
import "./value_diff.css";

type Value = Pick<DiffSide, "path" | "data" | "error">;

interface ValueViewParts {
  /** What each side is, and its buttons. */
  headers: readonly [unknown, unknown];
  /** What follows the data, such as the ACLs. */
  footer: unknown;
  isBusy?: boolean;
}

/** Shows two values of a znode side by side, for a diff or a review. Call `show` whenever they have been loaded. */
export class ValueView implements ReactiveController {
  /** Holds the merge view, which is CodeMirror's side-by-side diff. Lit does not render this element's content. */
  private readonly container = Object.assign(document.createElement("div"), { className: "value-diff-data" });
  private mergeView: { destroy(): void; note: string } | undefined;

  constructor(private readonly host: AppComponent) {
    host.addController(this);
  }

  hostDisconnected(): void {
    this.mergeView?.destroy();
  }

  async show(left: Value, right: Value): Promise<void> {
    const { host, container } = this;
    const { api, editor } = host.services;
    this.mergeView?.destroy();
    this.mergeView = undefined;
    if (left.error || right.error || bytesEqual(left.data, right.data)) return;
    // The width of the container decides between one column and two.
    host.requestUpdate();
    await host.updateComplete;
    this.mergeView = await editor.renderSideBySideDiff?.(container, api, left.path, left.data, right.data);
    host.requestUpdate();
    // The user may have closed the comparison while the merge view was loading.
    if (!host.isConnected) this.mergeView?.destroy();
  }

  scrollIntoView(): void {
    if (this.container.isConnected) this.container.scrollIntoView({ block: "nearest" });
  }

  render(left: Value, right: Value, { headers, footer, isBusy = false }: ValueViewParts): TemplateResult {
    const sameMessage = left.data.length ? "The data is identical." : "No data.";
    const message = left.error || right.error || (bytesEqual(left.data, right.data) ? sameMessage : "");
    return html`<div class="value-diff" aria-busy=${isBusy}>
      <div class="value-diff-sides">${headers.map((header) => html`<div>${header}</div>`)}</div>
      ${this.mergeView?.note ? html`<p class="field-message">${this.mergeView.note}</p>` : nothing}
      ${message ? html`<p class="field-message">${message}</p>` : this.container} ${footer}
    </div>`;
  }
}

/** These classes give a caption the color of its side. They are shared with the diff in the znode editor. */
export const SIDE_CLASSES = { left: "is-theirs", right: "is-mine" } as const;
