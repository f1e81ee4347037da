import { html, nothing } from "lit";
import type { Classroom } from "../../live/protocol";
import { renderJoin, renderMessage } from "./phone_fragments";
import type { PhoneView } from "./phone_view";
import { formatPhoneZnode, type QueuePosition } from "./queue";

/** Renders the screen of a student's phone that has stopped sending heartbeats, but still has its session. */
export function renderUnresponsive(
  view: PhoneView,
  classroom: Classroom,
  { phone, successor }: QueuePosition,
): unknown {
  // `phone.since` is when the heartbeats stopped.
  const sessionExpiresAt = phone.since + (classroom.timeout ?? 0);
  const secondsLeft = Math.ceil((sessionExpiresAt - view.now) / 1000);
  const countdown = secondsLeft > 0 ? html`In about <b>${secondsLeft} s</b>` : "Any moment now";
  const detail = html`Your heartbeats have stopped. ${countdown} your session expires, and your znode
    <b>${formatPhoneZnode(phone)}</b> is deleted. ${successor ? html`Then <b>${successor}</b> is notified.` : nothing}`;
  return [
    renderMessage("You are silent", detail),
    renderJoin(view, "Wake up", "Do it in time to keep your session and position"),
  ];
}
