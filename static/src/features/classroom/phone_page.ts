// The page on a student's phone: a screen for each of its states, and the lecturer's question.
//
// A phone shows only what a ZooKeeper client can know: its own session, the list of candidates and its own watch events.
// It cannot know that another phone has stopped responding, why a znode was deleted, or who else was notified.
//
// Hundreds of students load this page at once, so it avoids the dashboard's components, icons and fonts.
import { html, nothing, svg, type SVGTemplateResult, type TemplateResult } from "lit";
import { clusterUrl } from "../../api/urls";
import { formatCount, formatOrdinal } from "../../format/numbers";
import type { Classroom, ErrorInfo, Participant, Question } from "../../live/protocol";
import type { PhoneAction } from "./phone_session";
import { countVotes, getQuestionText, isLongQuestion } from "./question_text";
import { formatPhoneZnode, getQueuePosition, type QueuePosition } from "./queue";
import "./phone_page.css";

/** The data and callbacks from which the page on a student's phone is rendered. */
export interface PhoneView {
  /** Null until the first data has arrived. */
  classroom: Classroom | null;
  /** The phone's name, or "" before the first join. */
  name: string;
  /** Why the page has no current data, or "" while it is online. */
  offlineReason: string;
  /** Why the last action failed. */
  error: ErrorInfo | null;
  isBusy: boolean;
  /** Whether the phone should have a session. It is false after the student has deliberately left the election. */
  wantsSession: boolean;
  /** The ID of the option chosen for the current question, or "" if none was chosen. */
  answer: string;
  /** Whether the page holds a screen wake lock, which keeps the phone from falling asleep. */
  keepsScreenOn: boolean;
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
  const { classroom, name, offlineReason, error } = view;
  const position = classroom && getQueuePosition(classroom, name);
  const { isLeading, status } = getPageFrame(view, position);
  const followUrl = clusterUrl("/classroom?follow");
  const followLink = html`<a class="phone-follow" href=${followUrl} @click=${view.onFollow}>Follow the lecturer</a>`;
  return html`<div class="phone ${isLeading ? "leading" : ""}">
    <header><a href=${clusterUrl("/")} aria-description="Open the dashboard">Zooscope</a><span>${status}</span></header>
    <main>${offlineReason ? renderOffline(offlineReason) : renderContent(view, position)}</main>
    ${classroom?.follow_url ? followLink : nothing}
    ${error ? html`<p class="phone-note" role="alert">${error.message} ${error.hint ?? ""}</p>` : nothing}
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
    const detail = "Your phone cannot tell who leads. It will reconnect automatically.";
    return [renderMessage("No server is reachable", detail), result];
  }
  if (!position) return [renderNotJoined(view, classroom), result];
  if (position.phone.state === "unresponsive") return [renderUnresponsive(view, classroom, position.phone), result];
  if (position.phone.state === "gone") return [renderDeparted(view, classroom, position.phone), result];

  const role = position.isLeader ? renderLeader(position.phone) : renderQueued(view, classroom, position);
  // The hints do not say how other phones are affected, because the lecturer may ask the class to predict that.
  return html`${role}${result}
    <div class="phone-actions">
      ${renderButton(view, "leave", "Leave", "Close the session and delete your znode")}
      ${renderButton(view, "crash", "Crash", "Stop sending heartbeats")}
    </div>
    ${view.keepsScreenOn ? nothing : SLEEP_NOTE}`;
}

const SLEEP_NOTE = html`<p class="phone-sleep-note">
  This page cannot keep your screen on. If your phone sleeps, its session expires, and you rejoin at the end of the
  line.
</p>`;

function renderNotJoined(view: PhoneView, classroom: Classroom): unknown {
  if (view.isBusy || view.wantsSession) return renderMessage("Joining…", "Your phone is opening a session.");
  const isClosed = classroom.admission === "closed";
  const detail = isClosed ? "Joining is locked, so no more phones can join." : "Join, and your phone becomes a node.";
  // While joining is locked, phones that have been in the class can still rejoin.
  const hasJoinedBefore = view.name !== "";
  const offersJoin = !isClosed || hasJoinedBefore;
  return [renderMessage("You are not in line", detail), offersJoin ? renderJoin(view, "Join") : nothing];
}

/** How long the page reports a fired watch, a new position or a new session. */
const RECENT_EVENT_MS = 20_000;

/** Renders the screen of a student's phone that waits in line in the class's election, and watches its predecessor. */
function renderQueued(view: PhoneView, classroom: Classroom, position: QueuePosition): TemplateResult {
  const { phone, index } = position;
  const watch = phone.watches
    ? html`You watch your predecessor, <b>${phone.watches}</b>. If its znode is deleted, you are notified.`
    : "You are looking for your predecessor.";
  return html`<h1>You are ${view.name}, <span class="nowrap">${formatOrdinal(index + 1)} in line</span></h1>
    <p class="phone-detail">Your znode is <b>${formatPhoneZnode(phone)}</b>. ${watch}</p>
    <p class="phone-event" role="status">${renderRecentEvent(view, classroom, phone)}</p>
    ${renderNeighborDiagram(position)}`;
}

/** Describes what has just happened to a waiting phone: it moved up, its watch fired, or it got a new session. */
function renderRecentEvent({ name, now }: PhoneView, classroom: Classroom, phone: Participant): unknown {
  const isRecent = (at: number | undefined) => at !== undefined && now - at < RECENT_EVENT_MS;
  const departure = classroom.last_departure; // The latest deletion of any phone's znode.
  if (departure && isRecent(departure.at) && hasMovedUpUnnotified(name, phone, departure))
    return html`<b>${departure.name}</b>'s znode is gone, so you moved up. Your watch did not fire.`;
  // `fired_at` is when the phone's watch last fired.
  if (isRecent(phone.fired_at))
    return html`<b>Your watch fired.</b> ${phone.fired_by}'s znode was deleted. You looked up your new predecessor.`;
  // `since` is when the phone joined or woke up.
  if (!isRecent(phone.since)) return nothing;
  // For a phone that has rejoined, `reason` says why its previous znode was deleted.
  if (phone.reason === "asleep")
    return html`Your phone stopped responding, so its session expired. You have <b>a new session</b>, and a new znode at
      the end of the line.`;
  if (phone.reason === "lost") return "Your old session or znode is gone. You have a new znode at the end of the line.";
  return nothing;
}

/** Returns whether the latest news for a phone is the departure of a phone ahead of it that it was not watching. */
function hasMovedUpUnnotified(
  name: string,
  phone: Participant,
  departure: NonNullable<Classroom["last_departure"]>,
): boolean {
  const wasAhead = departure.sequence_number < phone.sequence_number;
  const isLatestEvent = departure.at > phone.since && departure.at > (phone.fired_at ?? 0);
  const wasNotified = departure.notified?.includes(name);
  // The departure can be published before this phone's watch fires.
  const willBeNotified = phone.watches === departure.name;
  return wasAhead && isLatestEvent && !wasNotified && !willBeNotified;
}

// The centers of the three circles, which are in one row.
const PREDECESSOR_X = 64;
const OWN_X = 174;
const SUCCESSOR_X = 284;

/** Draws a student's place in the election, between the predecessor and the successor, with an arrow for the watch. */
function renderNeighborDiagram(position: QueuePosition): TemplateResult {
  // `index` starts at 0. `predecessor` and `successor` are nicknames, which are empty at the ends of the queue.
  const { index, predecessor, successor } = position;
  const ownWatch = svg`${renderArrow(OWN_X, PREDECESSOR_X)}<text class="watch" x="126" y="24">you watch</text>`;
  return html`<svg class="phone-neighbors" viewBox="0 0 350 150" aria-hidden="true">
    ${predecessor ? [ownWatch, renderNeighbor(predecessor, index - 1, PREDECESSOR_X)] : nothing}
    <g class="own">
      <circle cx=${OWN_X} cy="92" r="30"></circle>
      <text class="queue-position" x=${OWN_X} y="100">${formatOrdinal(index + 1)}</text>
      <text x=${OWN_X} y="145">you</text>
    </g>
    ${successor ? renderNeighbor(successor, index + 1, SUCCESSOR_X) : nothing}
  </svg>`;
}

/** Draws a watch as an arrow that arches from the top of one circle to the upper right of the circle on its left. */
function renderArrow(fromX: number, toX: number): SVGTemplateResult {
  const tipX = toX + 14;
  const curve = `M${fromX} 62C${fromX - 6} 28 ${tipX + 6} 28 ${tipX + 1} 56`;
  const arrowhead = `M${tipX} 62L${tipX - 5} 50L${tipX + 7} 51Z`;
  return svg`<path class="arc" d=${curve}></path>
    <path class="tip" d=${arrowhead}></path>`;
}

function renderNeighbor(name: string, index: number, x: number): SVGTemplateResult {
  return svg`<g class=${index === 0 ? "is-leader" : ""}>
    <circle cx=${x} cy="92" r="25"></circle>
    <text class="queue-position" x=${x} y="99">${formatOrdinal(index + 1)}</text>
    <text x=${x} y="140">${name}</text>
  </g>`;
}

/** Renders the screen of the student's phone that leads the class's election, and explains why it leads. */
function renderLeader(phone: Participant): TemplateResult {
  // A waiting phone watches the znode ahead of its own, so `fired_at` is unset if the phone has never had to wait.
  const explanation =
    phone.fired_at === undefined
      ? html`Your znode <b>${formatPhoneZnode(phone)}</b> has the lowest sequence number. No vote was needed.`
      : html`${phone.fired_by}'s znode was deleted. Your watch fired, and you now have the lowest sequence number.`;
  return html`<svg class="phone-crown" viewBox="-1 -1 30 19" aria-hidden="true">
      <path d="M3 16L1 5L8.2 9.6L14 1L19.8 9.6L27 5L25 16Z" />
    </svg>
    <h1>You lead</h1>
    <p class="phone-detail" role="status">${explanation}</p>`;
}

/** Renders the screen of a student's phone that has stopped sending heartbeats, but still has its session. */
function renderUnresponsive(view: PhoneView, classroom: Classroom, phone: Participant): unknown {
  // `phone.since` is when the heartbeats stopped.
  const sessionExpiresAt = phone.since + (classroom.timeout_ms ?? 0);
  const secondsLeft = Math.ceil((sessionExpiresAt - view.now) / 1000);
  const countdown = secondsLeft > 0 ? html`In about <b>${secondsLeft} s</b>` : "Any moment now";
  const detail = html`Your heartbeats have stopped. ${countdown} your session expires, and your znode
    <b>${formatPhoneZnode(phone)}</b> is deleted.`;
  return [
    renderMessage("You are silent", detail),
    renderJoin(view, "Wake up", "Do it in time to keep your session and position"),
  ];
}

/** Renders the screen of a student's phone whose znode in the class's election has been deleted. */
function renderDeparted(view: PhoneView, classroom: Classroom, phone: Participant): unknown {
  const znode = html`<b>${formatPhoneZnode(phone)}</b>`;
  const rejoin = renderJoin(view, "Rejoin", "With a new znode, at the end of the line");
  switch (phone.reason) {
    case "left": {
      const detail = html`You closed your session, so ZooKeeper deleted your znode ${znode} immediately.`;
      return [renderMessage("You left", detail), rejoin];
    }
    case "crashed": {
      const timeoutSeconds = (classroom.timeout_ms ?? 0) / 1000;
      const detail = html`ZooKeeper received no heartbeat for ${timeoutSeconds} s, so it deleted your znode ${znode}.`;
      return [renderMessage("Your session expired", detail), rejoin];
    }
    case "dismissed": {
      const canRejoin = classroom.admission === "open";
      if (canRejoin) return [renderMessage("The class is open again", "Your previous session was closed."), rejoin];
      return renderMessage("The class is over", "All sessions were closed.");
    }
    default:
      // The phone lost its session unintentionally ("asleep" or "lost"), so it rejoins automatically.
      return renderMessage("You are back", "Your old session has expired. Your phone is opening a new one.");
  }
}

/** Renders an open question with a button for each option. `answer` is the chosen option's ID, or "" if none is. */
function renderPhoneQuestion(question: Question, answer: string, onAnswer: (optionId: string) => void): TemplateResult {
  const voteCount = countVotes(question);
  const participantCount = Math.max(question.participant_count ?? 0, voteCount);
  const buttons = Object.entries(question.options).map(
    ([optionId, label]) =>
      html`<button type="button" aria-pressed=${answer === optionId} @click=${() => onAnswer(optionId)}>
        ${label}
      </button>`,
  );
  return html`<h1 class="phone-question" data-long=${isLongQuestion(question)}>${getQuestionText(question)}</h1>
    <div class="phone-options">${buttons}</div>
    <div class="phone-answered">
      <progress max=${Math.max(1, participantCount)} value=${voteCount} aria-hidden="true"></progress>
      ${formatCount(voteCount)} of ${formatCount(participantCount)} have answered.
      ${answer ? "You can change your answer until voting closes." : nothing}
    </div>`;
}

/** Renders whether the student was right, once the correct answer is known. */
function renderQuestionResult(question: Question | undefined, answer: string): TemplateResult | typeof nothing {
  if (!question?.correct || question.open) return nothing;
  const verdict =
    answer === question.correct
      ? html`<b>You were right.</b>`
      : html`${answer ? "Not quite. " : nothing}The answer: <b>${question.options[question.correct]}</b>.`;
  const outcome = answer === question.correct ? "right" : "wrong";
  return html`<p class="phone-result" data-verdict=${answer ? outcome : nothing} role="status">
    ${verdict} ${question.explanation}
  </p>`;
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
