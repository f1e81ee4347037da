// Formats the label of an event in the timeline. In a burst (a group of nearly simultaneous events), a label also
// shows the event's offset from the start of the burst, as in "expired +12 ms".
import { escapeInvisible } from "../../format/names";
import { formatDecimal } from "../../format/numbers";
import { formatDuration } from "../../format/times";
import type { TimelineEvent } from "../../live/protocol";
import type { Burst } from "./timeline_bursts";
import { getPriority } from "./timeline_event_priority";
import type { PlacedEvent } from "./timeline_placement";

/** In a narrow timeline, the label of an event with a lower priority omits the event's name. */
const MIN_PRIORITY_FOR_NAME_IF_NARROW = 6;
/** A longer event name is truncated to `TRUNCATED_NAME_LENGTH`. */
const MAX_NAME_LENGTH = 60;
const TRUNCATED_NAME_LENGTH = 48;
/** From this duration on, `formatDuration` switches from milliseconds to seconds. */
const SECONDS_THRESHOLD_MS = 950;

export function getEventName({ label }: TimelineEvent): string {
  const name = escapeInvisible(label);
  return name.length > MAX_NAME_LENGTH ? `${name.slice(0, TRUNCATED_NAME_LENGTH)}…` : name;
}

/** Returns alternative texts for an event's label, in order of preference. The first one that fits is shown. */
export function getEventTexts(placed: PlacedEvent, burst: Burst | undefined, isNarrow: boolean): string[] {
  const { event } = placed;
  const omitsName = isNarrow && getPriority(placed) < MIN_PRIORITY_FOR_NAME_IF_NARROW;
  const offsetMs = burst ? event.at - burst.start : 0;
  const name = getEventName(event);
  const shortNames = event.short_label ? [event.short_label] : [];
  // The event is outside a burst, or at its start.
  if (offsetMs === 0) return omitsName ? [] : [name, ...shortNames];

  const offset = `+${formatDuration(offsetMs)}`;
  if (omitsName) return [offset, ...shortNames];
  const texts = [`${name} ${offset}`];
  // The check mark already identifies an acknowledgment, so its offset is more useful than its name.
  if (event.kind !== "acknowledged") texts.push(name);
  texts.push(offset);
  // The shortest form omits the unit, so it is offered only for offsets in milliseconds.
  if (offsetMs < SECONDS_THRESHOLD_MS) texts.push(`+${formatDecimal(offsetMs)}`);
  return [...texts, ...shortNames];
}
