// Shows one entry of the summary at a time, with buttons to step through the others.
import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { clusterUrl } from "../../api/urls";
import { escapeInvisible } from "../../format/names";
import { formatDuration, formatTimeAgo } from "../../format/times";
import { getUserElections, isUserPath, NODE_GROUPS } from "../../live/overview";
import type { ViewState } from "../../live/view";
import { timeTravelLink } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { BREAKPOINTS } from "../../ui/breakpoints";
import { ClockController } from "../../ui/clock";
import { icon } from "../../ui/icons";
import { onPlainClick, renderLink } from "../../ui/links";
import { ADD_NODE, renderDismissButton, renderKillLeaderButton, renderResetLabButton } from "../actions";
import { getNextEntryId, getSummaryPosition, type SummaryPosition } from "./entries";
import { getSentenceLength, renderSentence } from "./sentence";
import "./panel.css";

const MAX_SHORT_SENTENCE_LENGTH = 150;
const MAX_LONG_SENTENCE_LENGTH = 240;
const MIN_DISPLAYED_AGE_MS = 1_000;
/** The entry that describes the lab as Zooscope found it. See zkbridge/protocol/narrative.py. */
const INITIAL_ENTRY_ID = "c0";

/** The headline of the overview: one sentence about what has just happened. */
@customElement("zs-summary")
export class SummaryPanel extends AppComponent {
  constructor() {
    super();
    // Renders every second, which keeps the entry's age up to date.
    new ClockController(this);
  }

  protected override render(): TemplateResult {
    return renderSummary(this.view, this.renderLabLinks());
  }

  /** Links to the scenarios, and to the messages that the servers exchanged during the displayed event. */
  private renderLabLinks(): unknown {
    const { view } = this;
    if (view.playback || view.presentationMode) return nothing;
    const link = (label: string, params = {}) => renderLink(this, { page: "lab", params }, label, "text-link");
    const marker = getSummaryPosition(view)?.entry.markers?.find(
      ({ target_kind: kind, event }) => kind === "server" && event,
    );
    return html`${marker && link("Messages", { tab: "messages", activity: marker.at.toFixed(0) })}
      ${this.renderElectionLink()}
      <p class="summary-scenarios"><span>New to ZooKeeper?</span> ${this.renderStartButton() ?? link("Scenarios")}</p>`;
  }

  /** Starts the first scenario. If that is impossible now, it opens the list, which says why. */
  private renderStartButton(): TemplateResult | null {
    const { view } = this;
    if (!view.permissions.has("scenario.run")) return null;
    const start = (): void => {
      const scenarios = view.store.value("scenario");
      const first = scenarios?.available[scenarios.order[0]!];
      if (first && !first.blocked_reason) view.dispatch({ type: "run-action", method: "scenario.run", id: first.name });
      else view.dispatch({ type: "navigate", page: "lab" });
    };
    return html`<button class="btn-small" @click=${start}>Start the course</button>`;
  }

  /** Links to the election of the users' own programs, and from there back to that of the lab's nodes. */
  private renderElectionLink(): unknown {
    const { group: shown = "", default_group: defaultGroup = "" } = this.view.diagram ?? {};
    const link = (group: string, label: string) => renderLink(this, { group }, label, "text-link summary-election");
    if (isUserPath(shown) && !isUserPath(defaultGroup)) return link("", "Lab nodes");
    const [election, ...others] = getUserElections(this.view);
    if (others.length)
      return html`<a class="text-link summary-election" href=${clusterUrl("/")} @click=${onPlainClick(openGroupMenu)}
        >Your elections</a
      >`;
    if (!election || election.path === shown) return nothing;
    return link(election.path, `Your election (${election.members.length})`);
  }

  protected override updated(): void {
    // On a phone, the headline has a fixed height, so its font shrinks until the sentence fits.
    if (matchMedia(BREAKPOINTS["up-to-phone"]).matches) fitHeadline(this.querySelector(".headline")!);
  }
}

/** Opens the menu above the diagram. A browser that cannot open it only focuses it. */
function openGroupMenu(): void {
  const menu = document.querySelector<HTMLSelectElement>(".diagram-group-select select");
  menu?.focus();
  menu?.showPicker?.();
}

export function renderSummary(view: ViewState, links: unknown = nothing): TemplateResult {
  const position = getSummaryPosition(view);
  const length = getSentenceLength(position?.entry.parts ?? []);
  const header = position
    ? [renderTime(view, position), renderNavigation(view, position)]
    : html`<b>${view.status ? "So far" : "…"}</b>`;
  // A node does not create a deleted znode again, so killing the leader would no longer show a proper failover.
  const needsReset = Object.values(view.diagram?.nodes ?? {}).some(({ lab }) => lab?.deleted_znodes?.length);
  const killButton = needsReset ? nothing : renderKillLeaderButton(view);
  const isUneventful = position?.count === 1 && position.entry.id === INITIAL_ENTRY_ID;
  const invitation = html` Click <b>Kill leader</b> to see what happens when it fails.`;
  return html`<div class="summary">
    <div class="summary-text">
      <div class="summary-header">${header}${links}</div>
      <p class="headline" data-length=${classifyLength(length)}>
        ${position ? renderSentence(view, position.entry.parts) : getEmptyMessage(view)}
        ${isUneventful && killButton !== nothing ? invitation : nothing}
      </p>
    </div>
    <div class="summary-actions">
      ${needsReset ? renderResetLabButton(view) : killButton}${renderAddNodeButton(view)}${renderDismissButton(view)}
    </div>
  </div>`;
}

/** Returns a sentence's length class. The style sheet sets longer sentences in smaller type, so that they fit. */
function classifyLength(characters: number): string {
  if (characters > MAX_LONG_SENTENCE_LENGTH) return "very-long";
  return characters > MAX_SHORT_SENTENCE_LENGTH ? "long" : "short";
}

function renderTime(view: ViewState, { entry, nextId }: SummaryPosition): TemplateResult {
  // An entry is open while more of its events are expected, such as a pending session expiry. An open entry is
  // dated by its start, and a finished one by its end.
  const time = entry.is_ongoing ? entry.at : (entry.end ?? entry.at);
  const ageMs = view.now - time;
  const link = timeTravelLink(view, time);
  // During the playback of recorded history, "now" and "ago" would be read as relative to the present.
  if (view.playback)
    return html`<b>${link}</b>
      <span>${ageMs < MIN_DISPLAYED_AGE_MS ? nothing : `${formatDuration(ageMs)} earlier`}</span>`;
  const isLatest = nextId === null;
  if (entry.is_ongoing && isLatest) return html`<b>Now</b> <span>since ${link}</span>`;
  return html`<b>${isLatest ? "Last event" : "Earlier"}</b>
    <span>${link}<span class="ago">, ${formatTimeAgo(ageMs)}</span></span>`;
}

/** Renders the buttons that step through the entries. Their keyboard shortcuts are `[` and `]`. */
function renderNavigation(view: ViewState, { index, count, previousId, nextId }: SummaryPosition): TemplateResult {
  // Selecting null clears the selection. The panel then shows the latest entry, and follows new ones as they arrive.
  const select = (id: string | null): void => view.dispatch({ type: "show-event-chain", id });
  // Unlike `nextId`, `getNextEntryId` is null if the next entry is the latest, so that the panel follows again.
  const selectNext = (): void => select(getNextEntryId(view));
  const isLatest = nextId === null;
  return html`
    <button
      aria-label="Previous event"
      data-tooltip="Previous event ([)"
      ?disabled=${!previousId}
      data-repeatable
      @click=${() => select(previousId)}
    >
      ${icon("i-left")}
    </button>
    <button
      data-repeatable
      aria-label="Next event"
      data-tooltip="Next event (])"
      ?disabled=${!nextId}
      @click=${selectNext}
    >
      ${icon("i-right")}
    </button>
    ${
      isLatest
        ? nothing
        : html`<span>${index + 1} of ${count}</span>
            <button class="back-to-live" @click=${() => select(null)}>Latest</button>`
    }
  `;
}

function getEmptyMessage({ status, diagram }: ViewState): string {
  if (!status || status.state === "connecting") return "Waiting for ZooKeeper.";
  // A group is an election, a lock or a list of members. Any group but the default one shows only its own events.
  const displayedGroup = diagram?.group;
  const defaultGroup = diagram?.default_group;
  if (displayedGroup && displayedGroup !== defaultGroup)
    return `No recent events in ${escapeInvisible(displayedGroup)}.`;
  return `Watching ${status.cluster}. No events yet.`;
}

/** Largest first. A sentence that does not fit at the smallest size scrolls. */
const FONT_SIZES_PX = [19, 18, 17, 16, 15, 14];

/**
 * Sets `--fitted-font-size` to the largest size at which the headline does not overflow. The style sheet uses that size
 * only on phones, where the headline has a fixed height.
 */
function fitHeadline(headline: HTMLElement): void {
  for (const size of FONT_SIZES_PX) {
    headline.style.setProperty("--fitted-font-size", `${size}px`);
    if (headline.scrollHeight <= headline.clientHeight) return;
  }
}

/** Renders the button that starts another node. It exists only in the demo lab. */
function renderAddNodeButton(view: ViewState): TemplateResult | typeof nothing {
  const { method } = ADD_NODE;
  if (!view.permissions.has(method) || !view.status?.lab) return nothing;
  if (view.diagram?.group && !NODE_GROUPS.includes(view.diagram.group)) return nothing;
  // A running action is listed as "method id". This action has no target, so the key ends with the space.
  const isBusy = view.runningActions.has(`${method} `);
  return html`<button
    class="add-node"
    data-tooltip="Starts a new node, which joins at the end of the line (a)"
    ?disabled=${view.connection.stale}
    aria-busy=${isBusy}
    @click=${() => isBusy || view.dispatch({ type: "run-action", method, id: "" })}
  >
    ${icon(ADD_NODE.icon)}<span>${isBusy ? "Adding" : "Add node"}</span>
  </button>`;
}
