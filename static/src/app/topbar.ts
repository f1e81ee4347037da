// The top bar, with the cluster switcher, the change rate and the account menu.
import { html, nothing, svg, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { csrfToken } from "../api/csrf";
import { basePath, clusterUrl, otherClusterUrl } from "../api/urls";
import "../features/jobs";
import { escapeInvisible } from "../format/names";
import { formatDecimal, formatZxid, pluralize } from "../format/numbers";
import { ROOT } from "../format/paths";
import { countVoters } from "../format/quorum";
import { switchTimeZone, type TimeZone, timeZone } from "../format/time_zone";
import { formatPrefixes } from "../live/permissions";
import { isConnected } from "../live/staleness";
import type { ClusterSummary, ViewState } from "../live/view";
import { AppComponent } from "../ui/app_component";
import { ClockController } from "../ui/clock";
import { icon } from "../ui/icons";
import { onPlainClick } from "../ui/links";
import { getConnectionClockIntervalMs, renderConnectionIndicator, renderStateIcon } from "./connection_indicator";
import { renderTopBarLinks } from "./page_links";
import { getPage } from "./pages";
import "./account.css";
import "./clusters.css";
import "./topbar.css";

const USER_ICON = html`<svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
  ${svg`<circle cx="8" cy="5.2" r="2.9"></circle><path d="M2.4 14C2.9 10.9 5 9.4 8 9.4S13.1 10.9 13.6 14"></path>`}
</svg>`;
const zoneButton = (zone: TimeZone, label: string): TemplateResult =>
  html`<button type="button" aria-pressed=${zone === timeZone()} @click=${() => switchTimeZone(zone)}>
    ${label}
  </button>`;

/** The server sets `data-password` if the user has a password. Users who joined through an invite link have none. */
const hasPassword = (): boolean => document.querySelector<HTMLElement>("#app")?.dataset["password"] !== undefined;

/** The sparkline's scale reaches at least this many changes per second, so that an idle cluster does not look busy. */
const MIN_SCALE_RATE = 4;
/** The plot is inset in the 40 × 14 view box, to leave room for the dot at its end. */
const PLOT = { left: 1, bottom: 11, width: 36, height: 9 };

/** Renders a cluster's label, such as "production". */
const renderLabel = (text: string) => (text ? html`<span class="label">${text}</span>` : nothing);

const LOGO = html`<svg viewBox="0 0 26 26" aria-hidden="true">
  <circle
    cx="13"
    cy="13"
    r="11.5"
    fill="none"
    stroke="currentColor"
    stroke-width="2.5"
    stroke-dasharray="54 18.3"
    transform="rotate(-90 13 13)"
  />
  <circle cx="13" cy="13" r="5" fill="currentColor" />
</svg>`;

const UTC_NOTE = html`<span class="header-stat" data-tooltip="Times are shown in UTC"><small>UTC</small></span>`;

/** The bar at the top of every page: the cluster, the page links, the connection state and the account. */
@customElement("zs-top-bar")
export class TopBar extends AppComponent {
  constructor() {
    super();
    // Keeps the times in the connection indicator up to date.
    new ClockController(this, () => getConnectionClockIntervalMs(this.view));
  }

  protected override render(): TemplateResult {
    const { view } = this;
    // The projector view enlarges the live diagram and timeline. Neither exists when Zooscope shows the files of a
    // ZooKeeper data directory instead of a live cluster.
    const offersProjectorView = view.page === "overview" && !view.status?.data_directory;
    const canShare = view.role === "operator" || view.role === "admin";
    const isTimeTraveling = Boolean(view.playback);
    return html`
      <a
        class="logo"
        href=${clusterUrl("/")}
        aria-label="Zooscope overview"
        @click=${onPlainClick(() => view.dispatch({ type: "navigate", page: "overview" }))}
        >${LOGO}<span>Zooscope</span></a
      >
      ${renderClusterSwitcher(view)} ${renderTopBarLinks(view)}
      <div class="header-stats">
        ${timeZone() === "utc" ? UTC_NOTE : nothing}
        ${
          view.viewers > 0
            ? html`<span
                class="header-stat viewers"
                data-tooltip=${pluralize(view.viewers, "browser tab") + " connected to this cluster"}
              >
                ${icon("i-eye")}<b>${view.viewers}</b><span class="visually-hidden">viewers</span>
              </span>`
            : nothing
        }
        ${renderZxid(view)} ${isTimeTraveling ? nothing : renderChangeRate(view)}
      </div>
      <div class="top-status">
        ${renderConnectionIndicator(view)} <zs-job-tray-button></zs-job-tray-button>
        <button
          class="icon-btn"
          aria-label="Keyboard shortcuts"
          data-tooltip="Keyboard shortcuts (?)"
          data-only="wide"
          @click=${() => view.dispatch({ type: "open-dialog", name: "keys" })}
        >
          ${icon("i-keys")}
        </button>
        ${
          offersProjectorView
            ? html`<button
                class="icon-btn"
                aria-label="Projector view"
                aria-pressed=${view.presentationMode}
                data-tooltip="Projector view (p)"
                data-only="wide"
                @click=${() => view.dispatch({ type: "toggle-presentation" })}
              >
                ${icon("i-screen")}
              </button>`
            : nothing
        }
        <button
          class="icon-btn theme-toggle"
          aria-label="Light or dark mode"
          data-tooltip="Light or dark mode (t)"
          @click=${() => view.dispatch({ type: "toggle-theme" })}
        >
          ${icon("i-theme")}
        </button>
        ${
          canShare
            ? html`<button
                class="btn-quiet share"
                data-tooltip="Share a link or invite viewers"
                @click=${() => view.dispatch({ type: "open-dialog", name: "share" })}
              >
                ${icon("i-qr")}<span>Share</span>
              </button>`
            : nothing
        }
        ${renderAccountMenu(view)}
      </div>
    `;
  }
}

function renderZxid(view: ViewState): TemplateResult | typeof nothing {
  if (!view.status?.zxid) return nothing;
  return html`<span class="header-stat zxid" data-tooltip="Latest transaction ID. The upper 32 bits are the epoch">
    <b class="mono">${formatZxid(view.status.zxid)}</b> <small>zxid</small>
  </span>`;
}

/** Renders the account button of the top bar, and the menu that it opens. */
export function renderAccountMenu(view: ViewState): TemplateResult | typeof nothing {
  if (!view.role) return nothing;
  const { writablePrefixes } = view.pathPermissions;
  // Whether the user may change some subtrees, but not the whole tree.
  const isRestricted = writablePrefixes.length > 0 && !writablePrefixes.includes(ROOT);
  const prefixNote = html`<p class="account-note">You can change znodes ${formatPrefixes(writablePrefixes)}.</p>`;
  // The files of a data directory are always read-only, so --allow-changes would not help there.
  const needsAllowChangesFlag = view.readOnly && !view.status?.data_directory;
  return html`<button
      type="button"
      class="account-button"
      popovertarget="account"
      data-tooltip="${view.user}, ${view.role}"
      aria-label="${view.user}, ${view.role}"
    >
      ${USER_ICON}<span class="badge" data-role=${view.role}>${view.role}</span>
    </button>
    <div id="account" class="account" popover>
      <p class="account-identity"><b>${view.user}</b><span>${view.role}</span></p>
      ${isRestricted ? prefixNote : nothing}
      ${
        needsAllowChangesFlag
          ? html`<p class="account-note">Read-only: Zooscope was started without <code>--allow-changes</code>.</p>`
          : nothing
      }
      <div class="account-zone" role="group" aria-label="Time zone">
        <span>Time zone</span>${zoneButton("local", "Local")}${zoneButton("utc", "UTC")}
      </div>
      <a href=${clusterUrl("/tokens")}>API tokens</a>
      <a href=${clusterUrl("/api/docs")}>API documentation</a>
      ${hasPassword() ? html`<a href=${clusterUrl("/password")}>Change password</a>` : nothing}
      ${view.permissions.has("users.manage") ? html`<a href=${clusterUrl("/users")}>Users</a>` : nothing}
      ${view.permissions.has("audit.read") ? html`<a href=${clusterUrl("/audit")}>Audit log</a>` : nothing}
      <a href=${`${basePath()}/login`}>Switch user</a>
      <form method="post" action=${`${basePath()}/logout`}>
        <input type="hidden" name="csrfmiddlewaretoken" value=${csrfToken()} />
        <button type="submit">Sign out</button>
      </form>
    </div>`;
}

/** Renders the top bar's number of znode changes per second, with a sparkline of the last minute. */
function renderChangeRate(view: ViewState): TemplateResult | typeof nothing {
  if (!view.status) return nothing;
  return html`<span
    class="header-stat rate"
    data-tooltip="Znode changes per second, with a sparkline of the last minute"
  >
    <span class="rate-value">
      <b>${formatDecimal(view.status.change_rate ?? 0)}</b>
      <svg class="rate-sparkline" viewBox="0 0 40 14" aria-hidden="true">
        ${drawSparkline(view.status.change_rates ?? [])}
      </svg>
    </span>
    <small>changes/s</small>
  </span>`;
}

function drawSparkline(rates: readonly number[]) {
  const maxRate = Math.max(MIN_SCALE_RATE, ...rates);
  // A line needs two points. Until there are two, draw a flat line at zero.
  const plottedRates = rates.length > 1 ? rates : [0, 0];
  const points = plottedRates.map((rate, index) => ({
    x: PLOT.left + (PLOT.width * index) / (plottedRates.length - 1),
    y: PLOT.bottom - (PLOT.height * rate) / maxRate,
  }));
  const path = points.map(({ x, y }) => `${x.toFixed(1)} ${y.toFixed(1)}`).join("L");
  const lastPoint = points.at(-1)!;
  return svg`<path d=${`M${path}`} fill="none" stroke="currentColor" stroke-width="1.5" stroke-linejoin="round"></path>
    <circle cx=${lastPoint.x} cy=${lastPoint.y} r="2" fill="currentColor"></circle>`;
}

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
