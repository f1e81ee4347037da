import { html, nothing } from "lit";
import type { Classroom, Phone } from "../../live/protocol";
import { renderJoin, renderMessage } from "./phone_fragments";
import type { PhoneView } from "./phone_view";
import { formatPhoneZnode } from "./queue";

/** Renders the screen of a student's phone whose znode in the class's election has been deleted. */
export function renderDeparted(view: PhoneView, classroom: Classroom, phone: Phone): unknown {
  // The class records whose watches fired only for the phone that departed last.
  const notified = classroom.last?.name === view.name ? (classroom.last.notified ?? []) : [];
  const notification = notified.length
    ? html` Only <b>${notified.join(", ")}</b> ${notified.length > 1 ? "were" : "was"} notified.`
    : nothing;
  const znode = html`<b>${formatPhoneZnode(phone)}</b>`;
  const rejoin = renderJoin(view, "Rejoin", "With a new znode, at the end of the line");
  switch (phone.reason) {
    case "left": {
      const detail = html`You closed your session, so ZooKeeper deleted your znode ${znode} immediately.`;
      return [renderMessage("You left", [detail, notification]), rejoin];
    }
    case "crashed": {
      const timeoutSeconds = (classroom.timeout ?? 0) / 1000;
      const detail = html`ZooKeeper received no heartbeat for ${timeoutSeconds} s, so it deleted your znode ${znode}.`;
      return [renderMessage("Your session expired", [detail, notification]), rejoin];
    }
    case "dismissed": {
      const canRejoin = classroom.admission === "open";
      return [renderMessage("The class is over", "All sessions were closed."), canRejoin ? rejoin : nothing];
    }
    default:
      // The phone lost its session unintentionally ("asleep" or "lost"), so it rejoins automatically.
      return renderMessage("You are back", "Your old session has expired. Your phone is opening a new one.");
  }
}
