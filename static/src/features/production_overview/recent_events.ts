// The list of recent events on the Overview page. It merges two sources:
// - A summary entry is a sentence about a chain of related events, such as a failover. Its `parts` are pieces of text.
// - A burst is a series of changes of the same kind to one znode or subtree.
import { html, nothing, type TemplateResult } from "lit";
import { customElement, property, state } from "lit/decorators.js";
import { repeat } from "lit/directives/repeat.js";
import { formatPointInTime } from "../../format/times";
import type { Burst, Part, SummaryEntry } from "../../live/protocol";
import { timeTravelLink } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { TopicController } from "../../ui/topic_controller";
import { isStepNumber, renderSentence } from "../overview";
import { renderBurstSentence } from "./burst_sentence";
import "./recent_events.css";

/** This entry describes the cluster's initial state rather than an event, so the list omits it. */
const INITIAL_ENTRY_ID = "c0";

/** The length of the list until the user clicks "Show all". */
const INITIAL_ROW_COUNT = 8;
/** Without this limit, routine writes would push a failover off the initial list. */
const MAX_INITIAL_BURSTS = 4;

type Row = { id: string; at: number } & ({ entry: SummaryEntry } | { burst: Burst });

/** Failovers, server events and bursts of znode changes, newest first. */
@customElement("zs-recent-events")
export class RecentEvents extends AppComponent {
  /** Shows only the newest summary entry. Bursts are omitted, because most are routine writes. */
  @property({ type: Boolean }) latestOnly = false;
  @state() private showsAll = false;
  private readonly activity = new TopicController(this, () => "activity" as const);

  protected override render(): TemplateResult | typeof nothing {
    const { summary } = this.view;
    const entries = Object.values(summary?.entries ?? {})
      .filter(({ id }) => id !== INITIAL_ENTRY_ID)
      .map((entry): Row => ({ id: entry.id, at: entry.at, entry }))
      .sort(compareNewestFirst);
    if (this.latestOnly) {
      const [latest] = entries;
      return latest
        ? html`<ol class="latest-event" aria-label="Latest event">
            ${this.renderRow(latest)}
          </ol>`
        : nothing;
    }
    const bursts = Object.entries(this.activity.value?.bursts ?? {})
      .map(([id, burst]): Row => ({ id, at: burst.start, burst }))
      .sort(compareNewestFirst);
    const totalCount = entries.length + bursts.length;
    if (!totalCount) {
      const hasData = summary !== null && Boolean(this.view.status?.znodes);
      return html`<p class="recent-events-note">${hasData ? "No events yet." : "No data."}</p>`;
    }
    const rows = this.showsAll ? [...entries, ...bursts].sort(compareNewestFirst) : selectInitialRows(entries, bursts);
    const toggle = html`<button class="overview-action" @click=${() => (this.showsAll = !this.showsAll)}>
      ${this.showsAll ? "Show fewer" : `Show all ${totalCount}`}
    </button>`;
    return html`<ol class="recent-events">
        ${repeat(
          rows,
          ({ id }) => id,
          (row) => this.renderRow(row),
        )}
      </ol>
      ${totalCount > INITIAL_ROW_COUNT ? toggle : nothing}`;
  }

  private renderRow(row: Row): TemplateResult {
    const { view } = this;
    const text =
      "entry" in row
        ? renderSentence(view, withoutStepNumbers(row.entry.parts))
        : renderBurstSentence(row.burst, this.services.navigation);
    // Link to the end of a chain of events, where its outcome is visible.
    const linkedTime = "entry" in row ? (row.entry.end ?? row.at) : row.at;
    return html`<li>
      <time>${timeTravelLink(view, linkedTime, formatPointInTime(row.at, view.now))}</time>
      <p>${text}</p>
    </li>`;
  }
}

/** Returns the newest rows. If there are too few entries to fill the list, extra bursts fill it. */
function selectInitialRows(entries: readonly Row[], bursts: readonly Row[]): Row[] {
  const unusedRowCount = INITIAL_ROW_COUNT - entries.length;
  const newestBursts = bursts.slice(0, Math.max(MAX_INITIAL_BURSTS, unusedRowCount));
  return [...entries, ...newestBursts].sort(compareNewestFirst).slice(0, INITIAL_ROW_COUNT);
}

function compareNewestFirst(a: Row, b: Row): number {
  return b.at - a.at;
}

/**
 * Removes each step number, and the space before it, from a sentence. Step numbers refer to markers in a diagram, which
 * this page does not have.
 */
function withoutStepNumbers(parts: readonly Part[]): Part[] {
  return parts
    .map((part, index) => (isStepNumber(parts[index + 1]) ? { ...part, text: part.text.trimEnd() } : part))
    .filter((part) => !isStepNumber(part) && part.text);
}
