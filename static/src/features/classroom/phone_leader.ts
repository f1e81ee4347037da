import { html, nothing, type TemplateResult } from "lit";
import { formatCount } from "../../format/numbers";
import type { Classroom, Phone } from "../../live/protocol";
import type { PhoneView } from "./phone_view";
import { formatPhoneZnode } from "./queue";
import { describeWatchTrigger } from "./watch_trigger";

/** Renders the screen of the student's phone that leads the class's election, and explains why it leads. */
export function renderLeader({ name }: PhoneView, classroom: Classroom, phone: Phone): TemplateResult {
  // A waiting phone watches the znode ahead of its own, so `fired_at` is unset if the phone has never had to wait.
  const explanation =
    phone.fired_at === undefined
      ? html`Your znode <b>${formatPhoneZnode(phone)}</b> has the lowest sequence number. No vote was needed.`
      : html`${describeWatchTrigger(classroom, phone)} Your watch fired, and you now have the lowest sequence number.
        ${renderOnlyNotifiedNote(name, classroom, phone)}`;
  return html`<svg class="phone-crown" viewBox="-1 -1 30 19" aria-hidden="true">
      <path d="M3 16L1 5L8.2 9.6L14 1L19.8 9.6L27 5L25 16Z" />
    </svg>
    <h1>You lead</h1>
    <p class="phone-detail" role="status">${explanation}</p>`;
}

/** Points out that the departure that promoted this phone notified none of the other phones. */
function renderOnlyNotifiedNote(name: string, classroom: Classroom, phone: Phone): unknown {
  // Only the latest departure is known. It is relevant if the phone that departed is the one that fired this watch.
  const departure = classroom.last;
  if (!departure || departure.name !== phone.fired_by) return nothing;
  const { notified: notifiedNames = [], remaining_count: phoneCount = 0 } = departure;
  const wasOnlyOneNotified = notifiedNames.length === 1 && notifiedNames[0] === name;
  if (!wasOnlyOneNotified || phoneCount <= 1) return nothing;
  return html`Of ${formatCount(phoneCount)} phones, <b>only yours was notified</b>.`;
}
