import "./account.css";
import "./clusters.css";
import "./topbar.css";
import { html, nothing, svg, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { renderAlertBadge } from "../features/alerts";
import { clusterUrl } from "../api/urls";
import { formatDecimal, formatZxid, pluralize } from "../format/numbers";
import { AppComponent } from "../ui/app_component";
import { ClockController } from "../ui/clock_controller";
import { icon } from "../ui/icons";
import { onPlainClick } from "../ui/on_plain_click";
import { timeZone } from "../format/time_zone";
import type { ViewState } from "../live/view";
import "../features/jobs";
import { renderTopBarLinks } from "./page_links";
import { renderAccountMenu } from "./account_menu";
import { getConnectionClockIntervalMs, renderConnectionIndicator } from "./connection_indicator";
import { renderClusterSwitcher } from "./cluster_switcher";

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
    new ClockController(this, () => getConnectionClockIntervalMs(this.view));
  }

  protected override render(): TemplateResult {
    const { view } = this;
    // The projector view enlarges the live diagram and timeline. Neither exists when Zooscope shows the files of a
    // ZooKeeper data directory instead of a live cluster.
    const offersProjectorView = view.page === "overview" && !view.status?.data_directory;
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
        ${renderZxid(view)} ${view.playback ? nothing : renderChangeRate(view)}
      </div>
      <div class="top-status">
        ${renderAlertBadge(view)} ${renderConnectionIndicator(view)} <zs-job-tray-button></zs-job-tray-button>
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
          view.role === "operator" || view.role === "admin"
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
    <small>zxid</small><b class="mono">${formatZxid(view.status.zxid)}</b>
  </span>`;
}

function renderChangeRate(view: ViewState): TemplateResult | typeof nothing {
  if (!view.status) return nothing;
  return html`<span
    class="header-stat rate"
    data-tooltip="Znode changes per second, with a sparkline of the last minute"
  >
    <svg class="rate-sparkline" viewBox="0 0 64 20" aria-hidden="true">${drawSparkline(view.status.rates ?? [])}</svg>
    <b>${formatDecimal(view.status.rate ?? 0)}</b> <small>changes/s</small>
  </span>`;
}

/** Draws the change rate of the last minute. */
function drawSparkline(rates: readonly number[]) {
  // The scale reaches at least 4 changes/s, so that an idle cluster does not look busy.
  const maxRate = Math.max(4, ...rates);
  // A line needs two points. Until there are two, draw a flat line at zero.
  const points = rates.length > 1 ? rates : [0, 0];
  // The plot is inset in the 64 × 20 view box, to leave room for the dot at its end.
  const plot = { left: 1, bottom: 17, width: 60, height: 14 };
  const toPoint = (rate: number, index: number): [number, number] => [
    plot.left + (plot.width * index) / (points.length - 1),
    plot.bottom - (plot.height * rate) / maxRate,
  ];
  const path = points
    .map(toPoint)
    .map(([x, y]) => `${x.toFixed(1)} ${y.toFixed(1)}`)
    .join("L");
  const [x, y] = toPoint(points.at(-1) ?? 0, points.length - 1);
  return svg`<path d=${`M${path}`} fill="none" stroke="currentColor" stroke-width="1.75" stroke-linejoin="round"></path>
    <circle cx=${x} cy=${y} r="2.6" fill="currentColor"></circle>`;
}
