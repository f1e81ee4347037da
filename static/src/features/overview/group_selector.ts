import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import { truncateName } from "../../format/truncated_names";
import type { Group } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { formatGroupKind } from "./labels";

const MAX_OPTION_PATH_LENGTH = 17;
const MAX_REMOVED_PATH_LENGTH = 60;

/**
 * Renders the menu that chooses which group, such as an election or a lock, the diagram shows. A group is identified by
 * the path of its znode. If the selected group no longer exists, it is listed as removed.
 */
export function renderGroupSelector(view: ViewState, selectedPath: string, groups: readonly Group[]): TemplateResult {
  const paths = groups.map(({ path }) => path);
  const handleChange = (event: Event): void =>
    view.dispatch({ type: "open-group", path: (event.target as HTMLSelectElement).value });
  const removedLabel = `${escapeInvisible(selectedPath).slice(0, MAX_REMOVED_PATH_LENGTH)} (removed)`;
  const renderOption = (group: Group): TemplateResult => {
    const { path } = group;
    // The path comes first, because the closed menu may cut off the end.
    const label = `${truncateName(path, MAX_OPTION_PATH_LENGTH, paths)} (${formatGroupKind(group)})`;
    // The browser draws the open menu, so only a native tooltip works here.
    const title = escapeInvisible(path);
    return html`<option value=${path} title=${title} .selected=${path === selectedPath}>${label}</option>`;
  };
  const removedOption = html`<option value=${selectedPath} .selected=${true}>${removedLabel}</option>`;
  return html`<label class="diagram-group-select">
    <span class="visually-hidden">Group shown in the diagram</span>
    <select @change=${handleChange}>
      ${paths.includes(selectedPath) ? nothing : removedOption} ${groups.map(renderOption)}
    </select>
  </label>`;
}
