// In the classroom, the lecturer can present their view of the dashboard, and students' browsers can follow it.
import { html, nothing, type TemplateResult } from "lit";
import { clusterUrl } from "../../api/urls";
import type { Command, ViewState } from "../../live/view";
import "./follow_bar.css";

/**
 * Renders the controls for presenting and following. A student who has joined the class's leader election also gets a
 * link back to the phone page, on which they take part in it.
 */
export function renderFollowBar(view: ViewState): TemplateResult | typeof nothing {
  if (view.following.isLeading) {
    const stopButton = renderButton(view, "Stop", { type: "lead-class", on: false });
    return html`<p class="follow"><span>You are presenting to the class.</span>${stopButton}</p>`;
  }
  // `phone` is the student's name in the election, or "" if they have not joined.
  const { phone } = view.participation;
  const isLecturerPresenting = Boolean(view.following.url);
  if (!isLecturerPresenting && !phone) return nothing;
  return html`<p class="follow">
    ${isLecturerPresenting ? renderFollowControls(view) : nothing}
    ${phone ? html`<a class="btn-small" href=${clusterUrl("/phone")}>Back to ${phone}</a>` : nothing}
  </p>`;
}

function renderFollowControls(view: ViewState): TemplateResult {
  if (!view.following.isFollowing) return renderButton(view, "Follow the lecturer", { type: "follow-class", on: true });
  const stopButton = renderButton(view, "Stop following", { type: "follow-class", on: false });
  return html`<span>You are following the lecturer.</span>${stopButton}`;
}

function renderButton(view: ViewState, label: string, command: Command): TemplateResult {
  return html`<button type="button" class="btn-small" @click=${() => view.dispatch(command)}>${label}</button>`;
}
