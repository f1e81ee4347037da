import { html, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import type { ExpiryPreview } from "../../live/protocol";
import "./impact_list.css";

/** Lists what the expiry of a session would do to elections, locks and other groups. */
export function renderImpactList(impacts: NonNullable<ExpiryPreview["impacts"]>, footer?: unknown): TemplateResult {
  // `led` is true if the session is the group's leader or holds its lock.
  const items = impacts.map(
    ({ led = false, message = "" }) => html`<li data-leader=${led}>${escapeInvisible(message)}</li>`,
  );
  return html`<ul class="sessions-impacts">
    ${items}${footer}
  </ul>`;
}
