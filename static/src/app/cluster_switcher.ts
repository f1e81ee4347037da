import { type TemplateResult, nothing, html } from "lit-html";
import { clusterUrl, otherClusterUrl } from "../api/urls";
import { countVoters } from "../features/overview";
import { escapeInvisible } from "../format/names";
import { pluralize } from "../format/numbers";
import { isConnected } from "../live/staleness";
import type { ViewState, ClusterSummary } from "../live/view";
import { icon } from "../ui/icons";
import { onPlainClick } from "../ui/on_plain_click";
import { renderStateIcon } from "./connection_indicator";
import { getPage } from "./pages";

/** Renders the cluster's name. With several clusters, the name opens a list of all clusters and their states. */
export function renderClusterSwitcher(view: ViewState): TemplateResult | typeof nothing {
  const title = view.clusters.find(({ isCurrent }) => isCurrent)?.title ?? view.status?.cluster;
  if (!title) return nothing;
  const heading = renderClusterHeading(view, title);
  const tooltip = getTooltip(view);
  if (view.clusters.length < 2) return html`<span class="cluster" data-tooltip=${tooltip}>${heading}</span>`;
  const others = view.clusters.filter(({ isCurrent }) => !isCurrent);
  const otherStateIcons = others.map(({ state }) => renderStateIcon(state));
  const unhealthy = others.filter(({ state }) => state !== "LIVE");
  // Switching to another cluster keeps the current page. A global page covers all clusters, so it is not kept.
  const targetPage = getPage(view.page).isGlobal ? "overview" : view.page;
  return html`<details class="clusters" @keydown=${closeOnEscape} @focusout=${closeOnFocusOut}>
    <summary class="cluster" data-tooltip=${tooltip}>
      ${heading}<span class="other-clusters" aria-hidden="true">${otherStateIcons}</span>
      <span class="visually-hidden"
        >Other clusters:
        ${unhealthy.length ? unhealthy.map(({ title, state }) => `${title} ${state}`).join(", ") : "all LIVE"}</span
      >
      ${icon("i-down")}
    </summary>
    <nav aria-label="Clusters">
      ${view.clusters.map((cluster) => renderClusterLink(cluster, targetPage))} ${renderAllClustersLink(view)}
    </nav>
  </details>`;
}

function renderClusterHeading(view: ViewState, title: string): TemplateResult {
  const chroot = formatChroot(view);
  const chrootLabel = chroot
    ? html`<code class="chroot"><span class="visually-hidden">chroot </span>${chroot}</code>`
    : nothing;
  const serverCount = view.ensemble ? countVoters(view.ensemble) : 0;
  const size = serverCount > 0 ? html`<span>· ${pluralize(serverCount, "server")}</span>` : nothing;
  return html`<b>${title}</b>${chrootLabel}${renderLabel(view.label)}${size}`;
}

function getTooltip(view: ViewState): string {
  const server = isConnected(view) && view.status?.server;
  const chroot = formatChroot(view);
  const lines = [server && `Connected to ${server}`, chroot && `Paths are relative to the chroot ${chroot}`];
  return lines.filter(Boolean).join("\n");
}

function formatChroot({ status }: ViewState): string {
  return status?.chroot ? escapeInvisible(status.chroot) : "";
}

function renderClusterLink(cluster: ClusterSummary, page: ViewState["page"]): TemplateResult {
  const { name, title, label, state, isCurrent } = cluster;
  return html`<a href=${otherClusterUrl(name, getPage(page).path)} aria-current=${isCurrent ? "true" : nothing}>
    <b>${title}</b>${renderLabel(label)}<span class="cluster-state" data-connection=${state}
      >${renderStateIcon(state)}${state}</span
    >
  </a>`;
}

function renderAllClustersLink(view: ViewState): TemplateResult {
  const { name: page, path, title } = getPage("clusters");
  const navigate = onPlainClick(() => view.dispatch({ type: "navigate", page }));
  const navigateAndClose = (event: MouseEvent): void => {
    navigate(event);
    (event.currentTarget as Element).closest("details")!.open = false;
  };
  return html`<a class="all-clusters" href=${clusterUrl(path)} @click=${navigateAndClose}>${title}</a>`;
}

/** Renders a cluster's label, such as "production". */
const renderLabel = (text: string) => (text ? html`<span class="label">${text}</span>` : nothing);

function closeOnEscape(event: KeyboardEvent): void {
  const details = event.currentTarget as HTMLDetailsElement;
  if (event.key !== "Escape" || !details.open) return;
  event.preventDefault();
  details.open = false;
  details.querySelector("summary")?.focus();
}

function closeOnFocusOut(event: FocusEvent): void {
  const details = event.currentTarget as HTMLDetailsElement;
  if (!details.contains(event.relatedTarget as Node | null)) details.open = false;
}
