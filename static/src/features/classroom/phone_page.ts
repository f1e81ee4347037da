// The page on a student's phone. Each phone takes part in a leader election with its own session and sequential znode.
//
// A phone's state is "in" normally, "unresponsive" once its heartbeats stop, and "gone" once its znode is deleted.
//
// Hundreds of students load this page at once, so it avoids the dashboard's components, icons and fonts.

import { html, nothing, type TemplateResult } from "lit";
import { clusterUrl } from "../../api/urls";
import { formatCount } from "../../format/numbers";
import type { Classroom } from "../../live/protocol";
import { renderDeparted } from "./phone_departed";
import { renderButton, renderJoin, renderMessage } from "./phone_fragments";
import { renderLeader } from "./phone_leader";
import { renderPhoneQuestion, renderQuestionResult } from "./phone_question";
import { renderQueued } from "./phone_queued";
import { renderUnresponsive } from "./phone_unresponsive";
import type { PhoneView } from "./phone_view";
import { getQueuePosition, type QueuePosition } from "./queue";
import "./phone_page.css";

/**
 * Renders the page that a student sees on a phone: the position in the election, the actions, and any open question.
 */
export function renderPhonePage(view: PhoneView): TemplateResult {
  const { classroom, name, offlineReason, problem } = view;
  const position = classroom && getQueuePosition(classroom, name);
  const { isLeading, status } = getPageFrame(view, position);
  const followUrl = clusterUrl("/classroom?follow");
  const followLink = html`<a class="phone-follow" href=${followUrl} @click=${view.onFollow}>Follow the lecturer</a>`;
  return html`<div class="phone ${isLeading ? "leading" : ""}">
    <header><a href=${clusterUrl("/")} aria-description="Open the dashboard">Zooscope</a><span>${status}</span></header>
    <main>${offlineReason ? renderOffline(offlineReason) : renderContent(view, position)}</main>
    ${classroom?.follow_url ? followLink : nothing}
    ${problem ? html`<p class="phone-note" role="alert">${problem.message} ${problem.hint ?? ""}</p>` : nothing}
  </div>`;
}

/** Returns whether the page is styled as the leader's, and the status text for its header. */
function getPageFrame(view: PhoneView, position: QueuePosition | null): { isLeading: boolean; status: string } {
  const { classroom, name, offlineReason } = view;
  const identity = name ? `you are ${name}` : "";
  const isInQueue = position !== null && position.phone.state !== "gone";
  // The offline message and an open quiz question both replace the phone's position on the screen.
  const isPositionHidden = Boolean(offlineReason || classroom?.question?.open);
  if (!isInQueue || isPositionHidden) return { isLeading: false, status: identity };
  // Nobody leads while the ZooKeeper servers are unreachable.
  if (position.isLeader && !classroom?.unreachable) return { isLeading: true, status: identity };
  // The screen of a waiting phone already shows its name, so the header shows the size of the class instead.
  return { isLeading: false, status: `${formatCount(position.queueLength)} in class` };
}

function renderOffline(reason: string): TemplateResult {
  return html`<div role="alert">${renderMessage("No connection", `Your position is unknown. ${reason}`)}</div>`;
}

function renderContent(view: PhoneView, position: QueuePosition | null): unknown {
  const { classroom } = view;
  if (!classroom) return renderMessage("Connecting…", "Your phone is connecting to the class.");
  // `admission` is "open" or "closed" during a class, and empty otherwise.
  if (!classroom.admission) return renderMessage("No class in progress", "Your phone will join as soon as one starts.");
  if (classroom.question?.open) return renderPhoneQuestion(classroom.question, view.answer, view.onAnswer);

  const result = renderQuestionResult(classroom.question, view.answer);
  if (classroom.unreachable && position?.phone.state !== "gone") {
    const detail = "There is no leader. Your phone will reconnect automatically.";
    return [renderMessage("No server is reachable", detail), result];
  }
  if (!position) return renderNotJoined(view, classroom);
  if (position.phone.state === "unresponsive") return [renderUnresponsive(view, classroom, position), result];
  if (position.phone.state === "gone") return [renderDeparted(view, classroom, position.phone), result];

  const role = position.isLeader
    ? renderLeader(view, classroom, position.phone)
    : renderQueued(view, classroom, position);
  // The hints do not say how other phones are affected, because the lecturer may ask the class to predict that.
  return html`${role}${result}
    <div class="phone-actions">
      ${renderButton(view, "leave", "Leave", "Close the session and delete your znode")}
      ${renderButton(view, "crash", "Crash", "Stop sending heartbeats")}
    </div>`;
}

function renderNotJoined(view: PhoneView, classroom: Classroom): unknown {
  if (view.isBusy || view.wantsSession) return renderMessage("Joining…", "Your phone is opening a session.");
  const isClosed = classroom.admission === "closed";
  const detail = isClosed ? "Joining is locked, so no more phones can join." : "Join, and your phone becomes a node.";
  // While joining is locked, phones that have been in the class can still rejoin.
  const hasJoinedBefore = view.name !== "";
  const offersJoin = !isClosed || hasJoinedBefore;
  return [renderMessage("You are not in line", detail), offersJoin ? renderJoin(view, "Join") : nothing];
}
