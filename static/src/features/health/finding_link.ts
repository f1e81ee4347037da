import { html, type TemplateResult } from "lit";
import { clusterUrl } from "../../api/urls";
import type { Finding } from "../../live/protocol";
import type { AppComponent } from "../../ui/app_component";
import { onPlainClick } from "../../ui/on_plain_click";

/** The query parameter that holds the ID of the selected finding. */
export const FINDING_PARAM = "finding";

/** Renders a link that opens the Health page and selects a finding (a problem that a health check reported). */
export function renderFindingLink({ view, services }: AppComponent, { id }: Finding, label: string): TemplateResult {
  const href = `${clusterUrl("/health")}?${FINDING_PARAM}=${encodeURIComponent(id)}`;
  const open = (): void => {
    view.dispatch({ type: "navigate", page: "health" });
    services.query.setParam(FINDING_PARAM, id);
  };
  return html`<a class="health-link" href=${href} @click=${onPlainClick(open)}>${label}</a>`;
}
