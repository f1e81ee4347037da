// What the tree adds in on-demand mode: a notice with the age of its data.
import { html, nothing } from "lit";
import { customElement } from "lit/decorators.js";
import { formatAge } from "../../format/times";
import { isConnected } from "../../live/staleness";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import { note, errorNote } from "../../ui/form";

/** Lists are normally reread every 3 s. */
const OUTDATED_AFTER_MS = 15_000;

/** Says why znodes are read on demand, how old the displayed rows are, and why a list could not be read. */
@customElement("zs-on-demand-notice")
export class OnDemandNotice extends AppComponent {
  constructor() {
    super();
    new ClockController(this);
  }

  protected override render(): unknown {
    const reason = this.view.status?.on_demand;
    if (!reason) return nothing;
    const { lists } = this.services.tree;
    // A list that is read only on request shows its own time.
    const readTimes = lists.flatMap(({ requestedAt, readAt }) => (readAt && !requestedAt ? [readAt] : []));
    const ageMs = this.view.serverNow - Math.min(...readTimes);
    const age = readTimes.length ? `Read ${formatAge(ageMs)} ago.` : "Not read yet.";
    const failedList = lists.find((list) => list.error && !list.withheldCount);
    // The page's banner explains a lost connection.
    const error = failedList && isConnected(this.view) ? failedList.error : null;
    const text = html`<b>On-demand mode.</b> <span class="read-age">${age}</span> ${reason.message} History, time
      travel, data previews and application warnings are not available.`;
    return html`<div class="on-demand-notice">
      ${note(ageMs > OUTDATED_AFTER_MS ? "unknown" : "plain", text)} ${errorNote(error)}
    </div>`;
  }
}
