// The page on a student's phone.
//
// Each phone takes part in a leader election with its own session and sequential znode, and watches its predecessor.
// A phone's state is "in" normally, "unresponsive" once its heartbeats have stopped, and "gone" once its znode has been
// deleted, which is called a departure. `classroom.last` is the latest departure of any phone.
//
// Of a phone's other fields, `since` is when its state began, `number` is its znode's sequence number, and `watches`
// names the phone that it watches. Its watch last fired at `fired_at`, when the phone named `fired_by` departed.
//
// Hundreds of students load this page at once, so it avoids the dashboard's components, icons and fonts.

import { html, nothing, type TemplateResult } from "lit";
import { clusterUrl } from "../../api/urls";
import { formatCount, formatOrdinal } from "../../format/numbers";
import { formatDuration } from "../../format/times";
import type { Classroom, Phone, Problem } from "../../live/protocol";
import { renderNeighborDiagram } from "./neighbor_diagram";
import { renderPhoneQuestion, renderQuestionResult } from "./phone_question";
import type { PhoneAction } from "./phone_session";
import { formatPhoneZnode, getQueuePosition, type QueuePosition } from "./queue";
import "./phone_page.css";

/** How long the page reports a fired watch, a new position or a new session. */
const RECENT_EVENT_MS = 20_000;

export interface PhoneView {
  /** Null until the first data has arrived. */
  classroom: Classroom | null;
  /** The phone's name, or "" before the first join. */
  name: string;
  /** Why the page has no current data, or "" while it is online. */
  offlineReason: string;
  /** Why the last action failed. */
  problem: Problem | null;
  isBusy: boolean;
  /** Whether the phone should have a session. It is false after the student has deliberately left the election. */
  wantsSession: boolean;
  /** The ID of the option chosen for the current question, or "" if none was chosen. */
  answer: string;
  /** The current time on the backend's clock. */
  now: number;
  onAction: (action: PhoneAction) => void;
  onAnswer: (optionId: string) => void;
  /** Called before the browser navigates to the dashboard to follow the lecturer. */
  onFollow: () => void;
}

/**
 * Renders the page that a student sees on a phone: the position in the election, the actions, and any open question.
 */
export function renderPhonePage(view: PhoneView): TemplateResult {
  const { classroom, name, offlineReason, problem } = view;
  const position = classroom && getQueuePosition(classroom, name);
  const isInQueue = position !== null && position.index >= 0;
  const showsPosition = isInQueue && !offlineReason && !classroom?.question?.open;
  const showsLeader = showsPosition && position.isLeader && !classroom?.unreachable;
  const identity = name ? `you are ${name}` : "";
  const status = showsPosition && !showsLeader ? `${formatCount(position.queueLength)} in class` : identity;
  const followUrl = clusterUrl("/classroom?follow");
  const followLink = html`<a class="phone-follow" href=${followUrl} @click=${view.onFollow}>Follow the lecturer</a>`;
  return html`<div class="phone ${showsLeader ? "leading" : ""}">
    <header><a href=${clusterUrl("/")} aria-description="Open the dashboard">Zooscope</a><span>${status}</span></header>
    <main>${offlineReason ? renderOffline(offlineReason) : renderContent(view, position)}</main>
    ${classroom?.follow_url ? followLink : nothing}
    ${problem ? html`<p class="phone-note" role="alert">${problem.message} ${problem.hint ?? ""}</p>` : nothing}
  </div>`;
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
  const detail = isClosed ? "The class is closed, so no more phones can join." : "Join, and your phone becomes a node.";
  // A closed class still admits the phones that have been in it.
  const hasJoinedBefore = view.name !== "";
  const offersJoin = !isClosed || hasJoinedBefore;
  return [renderMessage("You are not in line", detail), offersJoin ? renderJoin(view, "Join") : nothing];
}

function renderQueued(view: PhoneView, classroom: Classroom, position: QueuePosition): TemplateResult {
  const { phone, predecessor, index } = position;
  const watchEffect =
    classroom.phones?.[predecessor]?.state === "unresponsive"
      ? ", which is silent. If its session expires, you are notified."
      : ". If it leaves, you are notified.";
  const watch = phone.watches
    ? html`You watch your predecessor, <b>${phone.watches}</b>${watchEffect}`
    : "You are looking for your predecessor.";
  return html`<h1>You are ${view.name}, <span class="nowrap">${formatOrdinal(index + 1)} in line</span></h1>
    <p class="phone-detail">Your znode is <b>${formatPhoneZnode(phone)}</b>. ${watch}</p>
    <p class="phone-event" role="status">${renderRecentEvent(view, classroom, phone)}</p>
    ${renderNeighborDiagram(classroom, position)}`;
}

/** Describes what has just happened to a waiting phone: it moved up, its watch fired, or it got a new session. */
function renderRecentEvent({ name, now }: PhoneView, classroom: Classroom, phone: Phone): unknown {
  const isRecent = (at: number | undefined) => at !== undefined && now - at < RECENT_EVENT_MS;
  const { last: departure } = classroom;
  if (departure && isRecent(departure.at) && hasMovedUpUnnotified(name, phone, departure))
    return html`<b>${departure.name}</b> left, so you moved up. You were not notified.`;
  if (isRecent(phone.fired_at))
    return html`<b>Your watch fired.</b> ${describeWatchTrigger(classroom, phone)} You looked up your new predecessor.`;
  if (!isRecent(phone.since)) return nothing;
  // For a phone that has rejoined, `reason` says why its previous znode was deleted.
  if (phone.reason === "asleep")
    return html`Your phone stopped responding, so its session expired. You have <b>a new session</b>, and a new znode at
      the end of the line.`;
  if (phone.reason === "lost") return "Your old session or znode is gone. You have a new znode at the end of the line.";
  return nothing;
}

/** Returns whether the latest news for a phone is the departure of a phone ahead of it that it was not watching. */
function hasMovedUpUnnotified(name: string, phone: Phone, departure: NonNullable<Classroom["last"]>): boolean {
  const wasAhead = departure.number < phone.number;
  const isLatestEvent = departure.at > phone.since && departure.at > (phone.fired_at ?? 0);
  const wasNotified = departure.notified?.includes(name);
  // The departure can be published before this phone's watch fires.
  const willBeNotified = phone.watches === departure.name;
  return wasAhead && isLatestEvent && !wasNotified && !willBeNotified;
}

/** Explains why the znode that a phone was watching was deleted. */
function describeWatchTrigger({ last: departure }: Classroom, { fired_by: name = "" }: Phone): string {
  // The cause is known only for the latest departure.
  if (departure?.name !== name) return `${name}'s znode was deleted.`;
  if (departure.reason === "left") return `${name} left, and its znode was deleted immediately.`;
  // `silent_since` is set only if the session expired.
  if (departure.silent_since === undefined) return `${name}'s session ended, and its znode was deleted.`;
  const duration = formatDuration(departure.at - departure.silent_since);
  return `${name} was silent for ${duration}. Then its session expired, and its znode was deleted.`;
}

function renderLeader({ name }: PhoneView, classroom: Classroom, phone: Phone): TemplateResult {
  const { last: departure } = classroom;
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

function renderUnresponsive(view: PhoneView, classroom: Classroom, { phone, successor }: QueuePosition): unknown {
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

function renderDeparted(view: PhoneView, classroom: Classroom, phone: Phone): unknown {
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

function renderMessage(heading: string, detail: unknown): TemplateResult {
  return html`<h1>${heading}</h1>
    <p class="phone-detail">${detail}</p>`;
}

function renderJoin(view: PhoneView, label: string, hint = ""): TemplateResult {
  return html`<div class="phone-actions">${renderButton(view, "join", label, hint)}</div>`;
}

function renderButton(view: PhoneView, action: PhoneAction, label: string, hint: string): TemplateResult {
  return html`<button type="button" class="is-${action}" ?disabled=${view.isBusy} @click=${() => view.onAction(action)}>
    <b>${label}</b>${hint ? html`<span>${hint}</span>` : nothing}
  </button>`;
}
