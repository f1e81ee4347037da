import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { clusterUrl } from "../../api/urls";
import { pluralize } from "../../format/numbers";
import type { Classroom, SentencePart } from "../../live/protocol";
import type { Command, ViewState } from "../../live/view";
import { AppComponent } from "../../ui/app_component";
import { BREAKPOINTS } from "../../ui/breakpoints";
import { ClockController } from "../../ui/clock";
import { icon } from "../../ui/icons";
import { localUrlWarning, participantUrl, qr } from "../../ui/invite";
import { renderStepMarker } from "../../ui/step_marker";
import { isStepNumber } from "../summary";
import { renderFollowBar } from "./following";
import { describeLatestEvent } from "./latest_event";
import { renderQuestionPanel } from "./questions";
import { getQueue, hasClassEnded, hasRecentlyDeparted } from "./queue";
import { renderQueueDiagram } from "./queue_diagram";
import "./projector_view.css";

/**
 * The classroom page, designed to be legible from the back of a lecture hall. Students scan its QR code to join a
 * leader election with their phones. The page draws that election, and shows the lecturer's questions.
 */
@customElement("zs-projector-view")
export class ProjectorView extends AppComponent {
  constructor() {
    super();
    new ClockController(this);
  }

  protected override render(): TemplateResult {
    return renderClassroom(this.view);
  }
}

export const renderProjectorView = (): TemplateResult => html`<zs-projector-view></zs-projector-view>`;

export function renderClassroom(view: ViewState): TemplateResult {
  const { classroom, now } = view;
  // `admission` is "open" or "closed" during a class, and empty otherwise.
  if (!classroom?.admission) {
    const status = classroom ? "No class in progress." : "Loading…";
    return html`<div class="projector"><p class="projector-summary">${status}</p></div>`;
  }

  const isVoting = classroom.question?.open === true;
  // The event has a sentence with numbered steps, and the diagram repeats those numbers next to the phones.
  const latestEvent = describeLatestEvent(classroom, now);
  // During a vote, the sentence and its numbers are hidden, because they could reveal the answer.
  const visibleSteps = isVoting ? new Map<string, number>() : latestEvent.steps;

  const summary = latestEvent.parts.map(renderSentencePart);
  const mainContent = renderDiagram(view, classroom, visibleSteps);

  // The QR code fills the main area until there is something else to show. It then moves to the sidebar.
  const qrCode = renderQrCode(view, classroom);
  const sidebarQrCode = mainContent ? qrCode : nothing;

  return html`<div class="projector" data-voting=${isVoting} data-unreachable=${classroom.unreachable === true}>
    <h1 class="visually-hidden">Classroom</h1>
    <p class="projector-summary" role="status">${isVoting ? nothing : summary}</p>
    <div class="projector-main">${mainContent ?? qrCode}</div>
    ${renderSidebar(view, classroom, sidebarQrCode)} ${renderQuestionPanel(view)}
  </div>`;
}

function renderSentencePart(part: SentencePart): unknown {
  const { kind, text } = part;
  if (isStepNumber(part)) return renderStepMarker(Number(text));
  return kind === "node" ? html`<b>${text}</b>` : text;
}

/** Returns null if there are no phones to draw. */
function renderDiagram(
  view: ViewState,
  classroom: Classroom,
  steps: ReadonlyMap<string, number>,
): TemplateResult | null {
  const phones = Object.values(classroom.participants ?? {});
  const hasVisiblePhones = phones.some((phone) => phone.state !== "gone" || hasRecentlyDeparted(phone, view.now));
  if (!hasVisiblePhones || hasClassEnded(classroom)) return null;
  // `unreachable` means that no phone can reach ZooKeeper, so none of them is drawn as the leader.
  return renderQueueDiagram(classroom.unreachable ? { ...classroom, leader: "" } : classroom, view.now, {
    isNarrow: matchMedia(BREAKPOINTS["up-to-phone"]).matches,
    ownName: view.participation.phone,
    steps,
  });
}

function renderQrCode(view: ViewState, classroom: Classroom): TemplateResult | typeof nothing {
  const inviteUrl = view.participation.address;
  if (classroom.admission !== "open" || !inviteUrl) return nothing;
  return html`${qr(participantUrl(inviteUrl))}
  ${classroom.question ? nothing : localUrlWarning(inviteUrl, { isLab: true })}`;
}

/** Renders the classroom page's sidebar: the invitation for students to join by phone, and the lecturer's buttons. */
function renderSidebar(view: ViewState, classroom: Classroom, qrCode: unknown): TemplateResult {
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
      // A new question would erase the votes of one that has not been marked or skipped.
      disabled: classroom.question !== undefined && !classroom.question.correct,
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
