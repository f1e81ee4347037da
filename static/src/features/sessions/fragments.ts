// Small pieces of markup that the tabs of the sessions page share.
import { html, nothing, type TemplateResult } from "lit";
import { formatCount } from "../../format/numbers";
import type { Selection, ViewState } from "../../live/view";
import { icon } from "../../ui/icons";

/** A button that shows a node, server or znode in the inspector. */
export function renderInspectLink(
  view: ViewState,
  selection: Selection,
  content: unknown,
  className = "link",
): TemplateResult {
  const select = (): void => view.dispatch({ type: "select", selection });
  // prettier-ignore
  return html`<button type="button" class=${className} @click=${select}>${content}</button>`;
}

/** The name of a session, as a button that expands its row. */
export function renderRowToggle(
  name: string,
  isExpanded: boolean,
  onToggle: () => void,
  isDisabled = false,
): TemplateResult {
  return html`<button
    type="button"
    class="sessions-toggle"
    aria-expanded=${isExpanded}
    ?disabled=${isDisabled}
    @click=${onToggle}
  >
    ${icon("i-right")}<span class="sessions-name">${name}</span>
  </button>`;
}

/** Explains why the data is incomplete. */
export function renderMissingDataNotice(message: string, detail?: string): TemplateResult {
  return html`<div class="sessions-missing">
    ${icon("i-info")}
    <p>${message} ${detail ? html`<small>${detail}</small>` : nothing}</p>
  </div>`;
}

export function renderMutedNote(message: string): TemplateResult {
  return html`<p class="sessions-note">${message}</p>`;
}

export function renderOmittedCount(count: number): TemplateResult | typeof nothing {
  return count > 0 ? html`<small class="sessions-more">and ${formatCount(count)} more</small>` : nothing;
}
