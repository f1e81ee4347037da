import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { keyed } from "lit/directives/keyed.js";
import { clusterUrl } from "../../api/urls";
import { escapeInvisible } from "../../format/names";
import { liveOnlyNotice } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { icon } from "../../ui/icons";
import { onPlainClick } from "../../ui/on_plain_click";
import { formatLayout, getApplicationName } from "./application";
import "./application_list";
import "./application_pane";
import { renderStateIcon, renderStatusMessage } from "./application_status";
import "./application_tables";
import "./application_page.css";
import "./table_controls.css";

/**
 * The page of one application that uses ZooKeeper, such as Kafka. It shows the status, the members, the failovers
 * and tables of application-specific data, followed by the list of all applications.
 */
@customElement("zs-application-page")
export class ApplicationPage extends AppComponent {
  private displayedPath = "";

  /** Focuses the heading when an application opens. The link that opened it is either gone or far down the page. */
  protected override updated(): void {
    if (this.view.group === this.displayedPath) return;
    this.displayedPath = this.view.group;
    const { activeElement, body } = document;
    if (activeElement === body || this.contains(activeElement))
      this.querySelector("h1")?.focus({ preventScroll: true });
  }

  protected override render(): TemplateResult | typeof nothing {
    const { view } = this;
    // The protocol calls an application a group. `view.group` is the path of the one that the user has opened.
    const group = view.groups?.groups[view.group];
    if (!group) return nothing;
    // Opening the empty path closes the application.
    const close = onPlainClick(() => view.dispatch({ type: "open-group", path: "" }));
    const tables = html`<zs-application-tables .group=${group}></zs-application-tables>`;
    // The tables are not recorded, so a notice replaces them during playback.
    return html`<div class="application-page">
      <header>
        <a class="back-to-application" href=${clusterUrl("/")} @click=${close}>${icon("i-left")}Overview</a>
        <h1 class="title" tabindex="-1">
          ${renderStateIcon(view, group)}${escapeInvisible(getApplicationName(group))}
          <span>${formatLayout(group)}</span>
        </h1>
        <p class="explanation">${renderStatusMessage(group)}</p>
      </header>
      <div class="application-page-columns">
        <zs-application-pane .path=${group.path} withoutHeading></zs-application-pane>
        <div>
          <div class="application-tables">${view.playback ? liveOnlyNotice(view) : keyed(group.path, tables)}</div>
          <zs-application-list></zs-application-list>
        </div>
      </div>
    </div>`;
  }
}
