// Describes the latest event in the classroom's leader election, in which each student's phone is a candidate.
//
// A phone's state is "in" (a connected candidate), "unresponsive" or "gone", and `since` is when that state began. A
// departure is the deletion of a phone's znode.

import { formatCount, formatOrdinal, pluralize } from "../../format/numbers";
import { formatDuration } from "../../format/times";
import type { Classroom, Departure, Part, Phone } from "../../live/protocol";
import { getQueue, hasRecentlyDeparted } from "./queue";
import { namePart, stepPart, text } from "./sentence_parts";

/** If at least this many phones are unresponsive, the summary gives their number instead of a name. */
const MIN_COUNT_TO_AGGREGATE = 4;
/** Departures within this time are described as simultaneous. */
const SIMULTANEOUS_MS = 100;

const DEPARTURE_VERBS: Record<NonNullable<Phone["reason"]>, string> = {
  // The reason is "" if none was recorded.
  "": "left",
  left: "left",
  crashed: "crashed",
  asleep: "fell asleep",
  lost: "lost its session",
  dismissed: "was dismissed",
};

const NO_STEPS: ReadonlyMap<string, number> = new Map();

export interface ClassEvent {
  /** Text, names and step numbers: "Ada left (1). […] Bob was notified and took over (2)." */
  parts: readonly Part[];
  /** Maps the name of a phone to its step number, which appears both in the text and in the diagram. */
  steps: ReadonlyMap<string, number>;
  at: number;
  /** Whether the outcome is still pending, for example until a session expires. */
  isOngoing?: boolean;
}

/**
 * Describes the latest change in the election. `classroom.last` is the most recent departure, and
 * `classroom.wave` is set if many phones departed in a short time.
 */
export function describeLatestEvent(classroom: Classroom, now: number): ClassEvent {
  const { phones = {}, last: departure, wave } = classroom;
  if (classroom.unreachable) {
    const parts = text`The phones cannot reach any server, so there is no leader.`;
    return { parts, steps: NO_STEPS, at: now, isOngoing: true };
  }
  const queue = getQueue(classroom);
  const departedAt = departure?.at ?? 0;
  // The phones that became unresponsive after the last departure, the most recent first.
  const unresponsive = queue
    .filter((name) => phones[name]!.state === "unresponsive" && phones[name]!.since > departedAt)
    .sort((a, b) => phones[b]!.since - phones[a]!.since);
  if (unresponsive.length) return describeUnresponsive(classroom, unresponsive, queue.length);
  // Phones are dismissed when a class ends, so such a departure is not an event of the current class.
  if (departure && departure.reason !== "dismissed")
    return wave ? describeMassDeparture(classroom, wave, departedAt) : describeDeparture(classroom, departure, now);
  const changedAt = Math.max(departedAt, ...queue.map((name) => phones[name]!.since));
  return { parts: describeQueue(classroom, queue), steps: NO_STEPS, at: changedAt || now };
}

/** Describes the current candidates when there is no event to report. */
function describeQueue({ phones = {}, leader, admission, last }: Classroom, queue: readonly string[]): Part[] {
  if (!queue.length && admission === "closed")
    return last ? text`The class is over. All sessions were closed.` : text`Joining is locked.`;
  if (!queue.length) return text`Scan the code, and your phone becomes a node.`;
  const firstSentence = leader
    ? text`${namePart(leader)} leads, because its znode has the lowest sequence number.`
    : text`${pluralize(queue.length, "phone")} in line.`;
  const watcherCount = queue.filter((name) => phones[name]!.watches).length;
  const areAllOthersWatching = watcherCount === queue.length - 1;
  if (watcherCount < 2 || !areAllOthersWatching) return firstSentence;
  return text`${firstSentence} Each of the other ${formatCount(watcherCount)} phones watches its predecessor.`;
}

/** Describes phones that have stopped sending heartbeats. The first of `names` is the one that stopped last. */
function describeUnresponsive(classroom: Classroom, names: readonly string[], queueLength: number): ClassEvent {
  const name = names[0]!;
  const { since, reason = "" } = classroom.phones![name]!;
  const timeout = formatDuration(classroom.timeout ?? 0);
  if (names.length >= MIN_COUNT_TO_AGGREGATE) {
    const count = `${formatCount(names.length)} of ${formatCount(queueLength)}`;
    const parts = text`${count} phones are silent. Their sessions expire about ${timeout} after their last heartbeats.`;
    return { parts, steps: NO_STEPS, at: since, isOngoing: true };
  }
  const cause = text`${namePart(name)} ${DEPARTURE_VERBS[reason]}${stepPart(1)}`;
  const effect = name === classroom.leader ? "no other phone can take over" : "its znode stays";
  const parts = text`${cause}. Its session expires about ${timeout} after its last heartbeat. Until then, ${effect}.`;
  return { parts, steps: new Map([[name, 1]]), at: since, isOngoing: true };
}

function describeDeparture(classroom: Classroom, departure: Departure, now: number): ClassEvent {
  // `silent_since` is set only if the session expired. `notified` lists the phones whose watches fired.
  const { name, at, silent_since: silentSince } = departure;
  const notifiedName = departure.notified?.[0];
  // The step numbers disappear together with the departed phone, shortly after the departure.
  const steps = new Map<string, number>();
  if (hasRecentlyDeparted(classroom.phones?.[name], now)) {
    steps.set(name, 1);
    if (notifiedName) steps.set(notifiedName, 2);
  }
  const cause = text`${namePart(name)} ${DEPARTURE_VERBS[departure.reason]}${stepPart(steps.get(name))}.`;
  const deletion =
    silentSince === undefined
      ? "Its znode was deleted immediately."
      : `Its session expired ${formatDuration(at - silentSince)} later and its znode was deleted.`;
  const notification = notifiedName
    ? describeNotification(classroom, departure, notifiedName, steps.get(notifiedName))
    : "No watch fired.";
  const queueIndex = getQueue(classroom).indexOf(name);
  const hasRejoined = queueIndex >= 0;
  const rejoin = hasRejoined
    ? text` ${namePart(name)} has rejoined and is ${formatOrdinal(queueIndex + 1)} in line.`
    : "";
  return { parts: text`${cause} ${deletion} ${notification}${rejoin}`, steps, at };
}

/** Describes how the phone `name` reacted when `departure` fired its watch. */
function describeNotification(classroom: Classroom, departure: Departure, name: string, step?: number): Part[] {
  const watchedName = classroom.phones?.[name]?.watches;
  const newWatch = watchedName ? text` and now watches ${namePart(watchedName)}` : "";
  const sentence =
    name === classroom.leader
      ? text`${namePart(name)} was notified and took over${stepPart(step)}.`
      : text`${namePart(name)} was notified${stepPart(step)}${newWatch}.`;
  // The remaining candidates, apart from the one that was notified.
  const otherCount = (departure.remaining_count ?? 0) - 1;
  if (otherCount < 1) return sentence;
  return text`${sentence} The other ${otherCount > 1 ? `${formatCount(otherCount)} were` : "one was"} not notified.`;
}

function describeMassDeparture(classroom: Classroom, wave: NonNullable<Classroom["wave"]>, at: number): ClassEvent {
  const { leader, phones = {} } = classroom;
  const { departed_count: departedCount, notified_count: notifiedCount } = wave;
  const durationMs = wave.until - wave.since;
  const timeSpan = durationMs < SIMULTANEOUS_MS ? "at about the same time" : `within ${formatDuration(durationMs)}`;
  const effect = notifiedCount > 1 ? "lost their predecessors and were" : "lost its predecessor and was";
  const notifications = notifiedCount > 0 ? ` ${pluralize(notifiedCount, "other")} ${effect} notified.` : "";
  const parts = text`${formatCount(departedCount)} phones left ${timeSpan}.${notifications}`;
  if (!leader || phones[leader]?.state !== "in") return { parts, steps: NO_STEPS, at };
  return { parts: text`${parts} ${namePart(leader)} leads${stepPart(1)}.`, steps: new Map([[leader, 1]]), at };
}
