// Describes departures from the classroom's leader election, in which each student's phone is a candidate. A phone
// departs when its znode is deleted. The `text` tag builds a sentence from strings, names and step numbers.
import { formatCount, formatOrdinal, pluralize } from "../../format/numbers";
import { formatDuration } from "../../format/times";
import type { Classroom, Departure, Part, Wave } from "../../live/protocol";
import { type ClassEvent, DEPARTURE_VERBS, NO_STEPS } from "./class_event";
import { getQueue, hasRecentlyDeparted } from "./queue";
import { namePart, stepPart, text } from "./sentence_parts";

/** Example: "Ada left (1). Its znode was deleted immediately. Bob was notified and took over (2)." */
export function describeDeparture(classroom: Classroom, departure: Departure, now: number): ClassEvent {
  // `silent_since` is set only if the session expired. `notified` lists the phones whose watches fired.
  const { name, at, silent_since: silentSince } = departure;
  const notifiedName = departure.notified?.[0];
  // The numbers (1) and (2) refer to the diagram, which shows a departed phone only for a short time.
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

/** Departures within this time are described as simultaneous. */
const SIMULTANEOUS_MS = 100;

/** Example: "12 phones left at about the same time. 3 others lost their predecessors and were notified." */
export function describeMassDeparture(classroom: Classroom, wave: Wave, at: number): ClassEvent {
  const { leader, phones = {} } = classroom;
  const { departed_count: departedCount, notified_count: notifiedCount } = wave;
  const durationMs = wave.until - wave.since;
  const timeSpan = durationMs < SIMULTANEOUS_MS ? "at about the same time" : `within ${formatDuration(durationMs)}`;
  const effect = notifiedCount > 1 ? "lost their predecessors and were" : "lost its predecessor and was";
  const notifications = notifiedCount > 0 ? ` ${pluralize(notifiedCount, "other")} ${effect} notified.` : "";
  const parts = text`${formatCount(departedCount)} phones left ${timeSpan}.${notifications}`;
  const hasConnectedLeader = leader && phones[leader]?.state === "in";
  if (!hasConnectedLeader) return { parts, steps: NO_STEPS, at };
  return { parts: text`${parts} ${namePart(leader)} leads${stepPart(1)}.`, steps: new Map([[leader, 1]]), at };
}
