import { html, nothing, type TemplateResult } from "lit";
import { formatOrdinal } from "../../format/numbers";
import type { Classroom, Phone } from "../../live/protocol";
import { renderNeighborDiagram } from "./neighbor_diagram";
import type { PhoneView } from "./phone_view";
import { formatPhoneZnode, type QueuePosition } from "./queue";
import { describeWatchTrigger } from "./watch_trigger";

/** How long the page reports a fired watch, a new position or a new session. */
const RECENT_EVENT_MS = 20_000;

/** Renders the screen of a student's phone that waits in line in the class's election, and watches its predecessor. */
export function renderQueued(view: PhoneView, classroom: Classroom, position: QueuePosition): TemplateResult {
  const { phone, predecessor, index } = position;
  const watchEffect =
    classroom.phones?.[predecessor]?.state === "unresponsive"
      ? ", which is silent. If its session expires, you are notified."
      : ". If it leaves, you are notified.";
  const watch = phone.watches
    ? html`You watch your predecessor, <b>${phone.watches}</b>${watchEffect}`
    : "You are looking for your predecessor.";
  return html`<h1>You are ${view.name}, <span class="nowrap">${formatOrdinal(index + 1)} in line</span></h1>
    <p class="phone-detail">Your znode is <b>${formatPhoneZnode(phone)}</b>. ${watch}</p>
    <p class="phone-event" role="status">${renderRecentEvent(view, classroom, phone)}</p>
    ${renderNeighborDiagram(classroom, position)}`;
}

/** Describes what has just happened to a waiting phone: it moved up, its watch fired, or it got a new session. */
function renderRecentEvent({ name, now }: PhoneView, classroom: Classroom, phone: Phone): unknown {
  const isRecent = (at: number | undefined) => at !== undefined && now - at < RECENT_EVENT_MS;
  const departure = classroom.last; // The latest deletion of any phone's znode.
  if (departure && isRecent(departure.at) && hasMovedUpUnnotified(name, phone, departure))
    return html`<b>${departure.name}</b> left, so you moved up. You were not notified.`;
  // `fired_at` is when the phone's watch last fired.
  if (isRecent(phone.fired_at))
    return html`<b>Your watch fired.</b> ${describeWatchTrigger(classroom, phone)} You looked up your new predecessor.`;
  // `since` is when the phone joined or woke up.
  if (!isRecent(phone.since)) return nothing;
  // For a phone that has rejoined, `reason` says why its previous znode was deleted.
  if (phone.reason === "asleep")
    return html`Your phone stopped responding, so its session expired. You have <b>a new session</b>, and a new znode at
      the end of the line.`;
  if (phone.reason === "lost") return "Your old session or znode is gone. You have a new znode at the end of the line.";
  return nothing;
}

/** Returns whether the latest news for a phone is the departure of a phone ahead of it that it was not watching. */
function hasMovedUpUnnotified(name: string, phone: Phone, departure: NonNullable<Classroom["last"]>): boolean {
  const wasAhead = departure.number < phone.number;
  const isLatestEvent = departure.at > phone.since && departure.at > (phone.fired_at ?? 0);
  const wasNotified = departure.notified?.includes(name);
  // The departure can be published before this phone's watch fires.
  const willBeNotified = phone.watches === departure.name;
  return wasAhead && isLatestEvent && !wasNotified && !willBeNotified;
}
