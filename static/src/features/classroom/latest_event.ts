// Describes the latest event in the classroom's leader election, in which each student's phone is a candidate.
// The `text` tag builds a sentence from strings, names and step numbers. A step number marks a phone in the diagram.
import { formatCount, pluralize } from "../../format/numbers";
import { formatDuration } from "../../format/times";
import type { Classroom, Part } from "../../live/protocol";
import { type ClassEvent, DEPARTURE_VERBS, NO_STEPS } from "./class_event";
import { describeDeparture, describeMassDeparture } from "./departure_event";
import { getQueue } from "./queue";
import { namePart, stepPart, text } from "./sentence_parts";

/** If at least this many phones are unresponsive, the summary gives their number instead of a name. */
const MIN_COUNT_TO_AGGREGATE = 4;

/** Describes an outage, unresponsive phones, the last departure or else the queue, in that order of priority. */
export function describeLatestEvent(classroom: Classroom, now: number): ClassEvent {
  // `last` is the most recent deletion of a phone's znode. `wave` is set if many phones departed in a short time.
  const { phones = {}, last: departure, wave } = classroom;
  if (classroom.unreachable) {
    const parts = text`The phones cannot reach any server, so there is no leader.`;
    return { parts, steps: NO_STEPS, at: now, isOngoing: true };
  }

  // The names of the phones that have a znode. Each phone's `since` is when its current state began.
  const queue = getQueue(classroom);
  const departedAt = departure?.at ?? 0;
  // The phones that became unresponsive after the last departure, the most recent first.
  const unresponsive = queue
    .filter((name) => phones[name]!.state === "unresponsive" && phones[name]!.since > departedAt)
    .sort((a, b) => phones[b]!.since - phones[a]!.since);
  if (unresponsive.length) return describeUnresponsive(classroom, unresponsive, queue.length);

  // Phones are dismissed when a class ends, so such a departure is not an event of the current class.
  if (departure && departure.reason !== "dismissed") {
    return wave ? describeMassDeparture(classroom, wave, departedAt) : describeDeparture(classroom, departure, now);
  }

  const changedAt = Math.max(departedAt, ...queue.map((name) => phones[name]!.since));
  return { parts: describeQueue(classroom, queue), steps: NO_STEPS, at: changedAt || now };
}

/** Describes the current candidates when there is no event to report. */
function describeQueue(
  { phones = {}, leader, admission, last: lastDeparture }: Classroom,
  queue: readonly string[],
): Part[] {
  if (!queue.length && admission === "closed")
    return lastDeparture ? text`The class is over. All sessions were closed.` : text`Joining is locked.`;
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
  // An unresponsive phone has the same reasons as a departed one, and only its session has yet to expire. For example,
  // the reason "asleep" gives "Ada fell asleep", and "" (no reason was recorded) gives "Ada left".
  const cause = text`${namePart(name)} ${DEPARTURE_VERBS[reason]}${stepPart(1)}`;
  const effect = name === classroom.leader ? "no other phone can take over" : "its znode stays";
  const parts = text`${cause}. Its session expires about ${timeout} after its last heartbeat. Until then, ${effect}.`;
  return { parts, steps: new Map([[name, 1]]), at: since, isOngoing: true };
}
