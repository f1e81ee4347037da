import "./projector_view.css";
import "./queue_diagram.css";
import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { localUrlWarning, participantUrl, qr } from "../../ui/invite";
import { escapeInvisible } from "../../format/names";
import type { Classroom, Part } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { AppComponent } from "../../ui/app_component";
import { BREAKPOINTS } from "../../ui/breakpoints";
import { ClockController } from "../../ui/clock";
import { isStepNumber } from "../overview";
import { describeLatestEvent } from "./latest_event";
import { renderSidebar } from "./projector_sidebar";
import { renderQuestionPanel } from "./question_panel";
import { hasClassEnded, hasRecentlyDeparted } from "./queue";
import { renderQueueDiagram } from "./queue_diagram";
import { describeRun, getRecentRun } from "./scenario_run";
import { renderFeaturedTables } from "./scenario_table";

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

  // While a scripted scenario shows tables of results, the page is about that scenario instead of the election.
  const scenarioTables = renderFeaturedTables(view);
  const scenarioRun = scenarioTables ? getRecentRun(view) : null;
  const summary = scenarioRun ? escapeInvisible(describeRun(scenarioRun)) : latestEvent.parts.map(renderSentencePart);
  const mainContent = scenarioTables ?? renderDiagram(view, classroom, visibleSteps);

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

function renderSentencePart(part: Part): unknown {
  const { kind, text } = part;
  if (isStepNumber(part)) return html`<span class="step-number">${text}</span>`;
  return kind === "node" ? html`<b>${text}</b>` : text;
}

/** Returns null if there are no phones to draw. */
function renderDiagram(
  view: ViewState,
  classroom: Classroom,
  steps: ReadonlyMap<string, number>,
): TemplateResult | null {
  const phones = Object.values(classroom.phones ?? {});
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
  return html`${qr(participantUrl(inviteUrl))} ${classroom.question ? nothing : localUrlWarning(inviteUrl)}`;
}
