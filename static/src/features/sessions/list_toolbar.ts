import { html, nothing, type TemplateResult } from "lit";
import { live } from "lit/directives/live.js";
import type { Sessions } from "../../live/protocol";
import { SESSION_SUBSETS, type SessionOrder, type SessionSubset } from "../../live/topics";
import type { AppComponent } from "../../ui/app_component";
import "../../ui/filter_field";
import { icon } from "../../ui/icons";
import type { WatchQuery } from "../znodes";
import { getSessionColumns } from "./columns";
import { formatAge } from "./labels";
import type { SessionListParams } from "./list_params";

const SUBSET_LABELS: Record<SessionSubset, string> = {
  all: "All",
  owning: "With ephemerals",
  members: "In groups",
  unconnected: "Disconnected",
};

/** The controls above the session list, which search, filter and sort it. */
export class SessionListToolbar {
  constructor(
    private readonly host: AppComponent,
    private readonly params: SessionListParams,
    private readonly watchQuery: WatchQuery,
  ) {}

  /** `sessions` is undefined until the list has loaded. */
  render(sessions: Sessions | undefined): TemplateResult {
    const canReadWatches = this.host.view.permissions.has("watches.read");
    const isDataDirectory = Boolean(this.host.view.status?.data_directory);
    // When Zooscope reads a data directory instead of a live cluster, no session is connected and every listed session
    // has ephemeral znodes, so those two filters would be useless.
    const subsets = isDataDirectory ? (["all", "members"] as const) : SESSION_SUBSETS;
    return html`<div class="sessions-tools">
      <zs-filter-field
        .label=${"Search sessions"}
        .placeholder=${isDataDirectory ? "Name, session ID or path" : "Name, address, session ID or path"}
        .value=${this.params.filter.value}
        .onChange=${(text: string) => this.params.setFilter(text)}
      ></zs-filter-field>
      <div class="segments sessions-segments" role="group" aria-label="Session filter">
        ${subsets.map((subset) => this.renderSubsetButton(subset, sessions))}
      </div>
      ${this.renderSortMenu()} ${canReadWatches ? this.renderCountWatchesButton(sessions) : nothing}
    </div>`;
  }

  private renderSubsetButton(subset: SessionSubset, sessions: Sessions | undefined): TemplateResult {
    const count = subset === "unconnected" ? sessions?.unconnected : undefined;
    const select = (): void => this.params.changeQuery(this.params.subset, subset);
    return html`<button type="button" aria-pressed=${this.params.subset.value === subset} @click=${select}>
      ${SUBSET_LABELS[subset]} ${count ? html`<b class="count">${count}</b>` : nothing}
    </button>`;
  }

  /** Renders the "Sort by" menu, which replaces the column headers on phones. */
  private renderSortMenu(): TemplateResult {
    const current = this.params.order.value;
    const columnOrders = getSessionColumns(this.host.view.status).flatMap(({ sort }) => sort ?? []);
    const options = [...columnOrders, { order: "newest", label: "newest" }].map(
      ({ order, label }) => html`<option value=${order} ?selected=${order === current}>${label}</option>`,
    );
    const handleChange = (event: Event): void =>
      this.params.sortBy((event.target as HTMLSelectElement).value as SessionOrder, { reverse: false });
    return html`<label class="sessions-sort">
      <span>Sort by</span>
      <select .value=${live(current)} @change=${handleChange}>
        ${options}
      </select>
    </label>`;
  }

  /** Renders the "Count watches" button. Counting is manual, because each server has to scan all of its watches. */
  private renderCountWatchesButton(sessions: Sessions | undefined): TemplateResult {
    const { isLoading } = this.watchQuery;
    const countedAt = sessions?.watches_counted_at;
    const age = countedAt === undefined ? "" : formatAge(countedAt, this.host.view.now);
    return html`<button
        type="button"
        class="btn-quiet"
        data-tooltip="Queries each server once. This is expensive on servers with many watches."
        ?disabled=${this.host.view.connection.stale}
        aria-busy=${isLoading}
        @click=${() => void this.watchQuery.load(this.host.services.api)}
      >
        ${icon("i-bolt")}${isLoading ? "Counting…" : "Count watches"}
      </button>
      ${age ? html`<small class="sessions-note">counted ${age}</small>` : nothing}`;
  }
}
