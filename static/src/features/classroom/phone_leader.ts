import { html, nothing, type TemplateResult } from "lit";
import { formatCount } from "../../format/numbers";
import type { Classroom, Phone } from "../../live/protocol";
import type { PhoneView } from "./phone_view";
import { formatPhoneZnode } from "./queue";
import { describeWatchTrigger } from "./watch_trigger";

/** Renders the screen of the student's phone that leads the class's election, and explains why it leads. */
export function renderLeader({ name }: PhoneView, classroom: Classroom, phone: Phone): TemplateResult {
  const departure = classroom.last; // The latest deletion of any phone's znode.
  // `fired_by` names the phone whose departure last fired this phone's watch. `fired_at` is unset if it never fired.
  const wasPromotedByDeparture = departure?.name === phone.fired_by;
  const wasOnlyRecipient = departure?.notified?.length === 1 && departure.notified[0] === name;
  const phoneCount = departure?.remaining_count ?? 0;
  const showsOnlyYouNote = wasPromotedByDeparture && wasOnlyRecipient && phoneCount > 1;
  const explanation =
    phone.fired_at === undefined
      ? html`Your znode <b>${formatPhoneZnode(phone)}</b> has the lowest sequence number. No vote was needed.`
      : html`${describeWatchTrigger(classroom, phone)} Your watch fired, and you now have the lowest sequence number.
        ${showsOnlyYouNote ? html`Of ${formatCount(phoneCount)} phones, <b>only yours was notified</b>.` : nothing}`;
  return html`<svg class="phone-crown" viewBox="-1 -1 30 19" aria-hidden="true">
      <path d="M3 16L1 5L8.2 9.6L14 1L19.8 9.6L27 5L25 16Z" />
    </svg>
    <h1>You lead</h1>
    <p class="phone-detail" role="status">${explanation}</p>`;
}
