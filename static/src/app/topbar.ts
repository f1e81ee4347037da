import "./account.css";
import "./clusters.css";
import "./topbar.css";
import "./connection_indicator.css";
import "./topbar_controls.css";
import "./topbar_responsive.css";
import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { clusterUrl } from "../api/urls";
import { formatZxid, pluralize } from "../format/numbers";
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
import { renderChangeRate } from "./change_rate";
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
