import { html, type TemplateResult } from "lit";
import { renderZnodePath } from "../../format/names";
import { ROOT } from "../../format/paths";
import type { ViewState } from "../../live/view";
import { styles } from "../../ui/styles_directive";

/** Renders a path that opens in the znode tree, above a bar that fills `barFraction` (0 to 1) of the cell. */
export function renderSubtreeLink({ dispatch }: ViewState, path: string, barFraction: number): TemplateResult {
  const showInTree = (): void => dispatch({ type: "navigate", page: "znodes", selection: { kind: "znode", path } });
  return html`<button type="button" class="link" data-tooltip="Show in the znode tree" @click=${showInTree}>
      ${path === ROOT ? "/" : renderZnodePath(path)}
    </button>
    <i class="usage-bar" aria-hidden="true" style=${styles({ width: `${(barFraction * 100).toFixed(1)}%` })}></i>`;
}
