import { html, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { isChangeSummary } from "../features/events";
import { toPlainText } from "../features/summary";
import { overviewHooks } from "../live/overview";
import type { ViewState } from "../live/view";
import { AppComponent } from "../ui/app_component";
import { ClockController } from "../ui/clock";

/** A sentence is announced once it has been stable for `SETTLE_DELAY_MS`, or after `MAX_DELAY_MS` at the latest. */
export const SETTLE_DELAY_MS = 1_000;
export const MAX_DELAY_MS = 8_000;

const CLOCK_INTERVAL_MS = 250;

/** Announces the latest event and the connection state to screen readers, debounced so that speech can keep up. */
@customElement("zs-announcer")
export class Announcer extends AppComponent {
  /** The latest event, which a screen reader speaks when it is idle. */
  private politeText = "";
  /** The connection state, which interrupts other speech. */
  private assertiveText = "";
  private pending: { text: string; changedAt: number; firstPendingAt: number } | null = null;

  constructor() {
    super();
    // The clock is needed only while an announcement is delayed: for a pending sentence, or while Zooscope is catching
    // up with the cluster. An interval of 0 stops the clock.
    new ClockController(this, () =>
      this.pending || this.view.connection.state === "CATCHING UP" ? CLOCK_INTERVAL_MS : 0,
    );
  }

  protected override willUpdate(): void {
    const { view } = this;
    this.assertiveText = describeConnection(view, this.assertiveText);
    const text =
      (["LIVE", "ON DEMAND"].includes(view.connection.state) && describeLatestEvent(view)) || this.politeText;
    if (text === this.politeText) {
      this.pending = null;
      return;
    }
    const now = view.serverNow;
    if (this.pending?.text !== text)
      this.pending = { text, changedAt: now, firstPendingAt: this.pending?.firstPendingAt ?? now };
    const hasSettled = now - this.pending.changedAt >= SETTLE_DELAY_MS;
    const isOverdue = now - this.pending.firstPendingAt >= MAX_DELAY_MS;
    if (!hasSettled && !isOverdue) return;
    this.politeText = text;
    this.pending = null;
  }

  protected override render(): TemplateResult {
    return html`<p aria-live="polite">${this.politeText}</p>
      <p aria-live="assertive">${this.assertiveText}</p>`;
  }
}

/** Returns the lab's latest sentence or, in production, the latest event that is not a routine change to znodes. */
function describeLatestEvent(view: ViewState): string {
  // The lab can be ahead of a scenario's step, so its events would give away answers.
  if (overviewHooks.hidesExplanations(view)) return "";
  const { summary, store } = view;
  const entry = summary?.entries[summary.order.at(-1) ?? ""];
  if (entry) return toPlainText(entry.parts);
  const event = store.value("events")?.events?.find((candidate) => !isChangeSummary(candidate));
  return event?.message?.replaceAll("`", "") ?? "";
}

/**
 * Returns the announcement for the connection state. The previous text is kept while the state is the same, because
 * the reason may contain a running count, and a screen reader would read out every new value.
 */
function describeConnection({ serverNow, playback, connection }: ViewState, previousText: string): string {
  const { state, since, reason } = connection;
  if (playback) return "Time travel is active.";
  if (state === "LIVE") return "Live";
  // A brief lag is not worth announcing.
  if (state === "CATCHING UP" && serverNow - since < MAX_DELAY_MS) return previousText;
  return previousText.startsWith(`${state}.`) ? previousText : `${state}. ${reason}`;
}
