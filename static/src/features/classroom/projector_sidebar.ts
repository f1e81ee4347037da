import { html, nothing, type TemplateResult } from "lit";
import { clusterUrl } from "../../api/urls";
import { pluralize } from "../../format/numbers";
import type { Classroom } from "../../live/protocol";
import type { Command, ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import { renderFollowBar } from "./follow_bar";
import { getQueue, hasClassEnded } from "./queue";

/** Renders the classroom page's sidebar: the invitation for students to join by phone, and the lecturer's buttons. */
export function renderSidebar(view: ViewState, classroom: Classroom, qrCode: unknown): TemplateResult {
  const isLecturer = view.permissions.has("scenario.run");
  if (hasClassEnded(classroom))
    return html`<aside class="projector-sidebar">
      ${isLecturer ? html`<div class="projector-actions">${renderAdmissionButton(view, classroom)}</div>` : nothing}
    </aside>`;

  const isOpen = classroom.admission === "open";
  // `participation.phone` is the name under which this device has joined, or "" if it has not.
  const canJoin = isOpen && !isLecturer && !view.playback && !view.participation.phone;
  const isPresenting = view.following.isLeading;
  const phoneCount = pluralize(getQueue(classroom).length, "phone");
  return html`<aside class="projector-sidebar" aria-label="Join the class">
    ${qrCode}
    <div>
      <h2>${isOpen ? "Join the class" : "Joining is locked"}</h2>
      <p>
        ${isOpen ? "Your phone becomes a node." : "No more phones can join."}
        <span class="nowrap">${phoneCount} in line.</span>
      </p>
      ${canJoin ? html`<a class="btn-quiet" href=${clusterUrl("/phone")}>Join on this device</a>` : nothing}
    </div>
    ${isPresenting ? nothing : renderFollowBar(view)} ${isLecturer ? renderLecturerButtons(view, classroom) : nothing}
  </aside>`;
}

/** The buttons change their labels rather than appear and disappear, so that none of them moves under the pointer. */
function renderLecturerButtons(view: ViewState, classroom: Classroom): TemplateResult {
  // A lecturer who "leads" the class is presenting: the students' devices can follow this view.
  const { isLeading } = view.following;
  return html`<div class="projector-actions">
    ${renderButton(view, {
      label: "Ask a question",
      command: { type: "open-dialog", name: "question" },
      disabled: classroom.question?.open === true,
    })}
    ${renderButton(view, {
      label: isLeading ? "Stop presenting" : "Start presenting",
      command: { type: "lead-class", on: !isLeading },
      tooltip: "Let students follow this view on their own devices",
    })}
    ${renderAdmissionButton(view, classroom)}
    ${renderButton(view, {
      label: html`${icon("i-out")}End the class`,
      command: { type: "classroom-action", act: "end" },
    })}
  </div>`;
}

function renderAdmissionButton(view: ViewState, { admission }: Classroom): TemplateResult {
  const isOpen = admission === "open";
  return renderButton(view, {
    label: isOpen ? "Lock joining" : "Allow joining",
    command: { type: "classroom-action", act: isOpen ? "close" : "open" },
  });
}

function renderButton(
  view: ViewState,
  options: { label: unknown; command: Command; disabled?: boolean; tooltip?: string },
): TemplateResult {
  return html`<button
    type="button"
    class="btn-quiet"
    data-tooltip=${options.tooltip ?? nothing}
    ?disabled=${options.disabled || view.connection.stale}
    @click=${() => view.dispatch(options.command)}
  >
    ${options.label}
  </button>`;
}
