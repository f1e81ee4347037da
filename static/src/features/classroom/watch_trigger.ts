import { formatDuration } from "../../format/times";
import type { Classroom, Phone } from "../../live/protocol";

/** Explains to a student why the znode that their phone was watching was deleted. */
export function describeWatchTrigger(classroom: Classroom, phone: Phone): string {
  const name = phone.fired_by ?? ""; // The phone that owned the deleted znode.
  // The cause is known only for the phone that departed last.
  const departure = classroom.last;
  if (departure?.name !== name) return `${name}'s znode was deleted.`;
  if (departure.reason === "left") return `${name} left, and its znode was deleted immediately.`;
  // `silent_since` is set only if the session expired.
  if (departure.silent_since === undefined) return `${name}'s session ended, and its znode was deleted.`;
  const duration = formatDuration(departure.at - departure.silent_since);
  return `${name} was silent for ${duration}. Then its session expired, and its znode was deleted.`;
}
