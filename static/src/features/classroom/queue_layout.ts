// Lays out the classroom's queue: the students' phones, in the order of their znodes in a leader election.
import type { Classroom } from "../../live/protocol";
import { getQueue, hasRecentlyDeparted } from "./queue";

const MAX_FEATURED_DEPARTURES = 2;
const MAX_DOT_SPACING = 56;
const MIN_DOT_SPACING = 14;

/**
 * Splits the phones into the `featured` ones at the front of the queue, which are drawn in detail, and the `others`,
 * which become dots. At most `featuredSlots` phones are featured.
 *
 * Both lists are in znode order and include phones that have recently departed.
 */
export function splitQueue(
  classroom: Classroom,
  now: number,
  featuredSlots: number,
): { featured: string[]; others: string[] } {
  const { phones = {} } = classroom;
  const bySequenceNumber = (a: string, b: string) => phones[a]!.number - phones[b]!.number;
  const queue = getQueue(classroom);
  const departed = Object.keys(phones).filter((name) => hasRecentlyDeparted(phones[name], now));
  // The front of the queue is its first `featuredSlots` phones. If the queue is shorter, every position counts.
  const lastAtFront = queue[featuredSlots - 1];
  const wasAtFront = (name: string) => lastAtFront === undefined || phones[name]!.number < phones[lastAtFront]!.number;
  const byLatestDeparture = (a: string, b: string) => phones[b]!.since - phones[a]!.since;
  // Phones that have just departed from the front keep a slot, and the queue fills the remaining slots.
  const featuredDepartures = departed.filter(wasAtFront).sort(byLatestDeparture).slice(0, MAX_FEATURED_DEPARTURES);
  const remainingSlots = featuredSlots - featuredDepartures.length;
  const featured = [...featuredDepartures, ...queue.slice(0, remainingSlots)];
  const others = [...queue, ...departed].filter((name) => !featured.includes(name));
  return { featured: featured.sort(bySequenceNumber), others: others.sort(bySequenceNumber) };
}

/** Returns the widest grid spacing with which all dots fit into the area. If none does, uses `MIN_DOT_SPACING`. */
export function fitDotGrid(dotCount: number, width: number, height: number): { columns: number; spacing: number } {
  for (let spacing = MAX_DOT_SPACING; spacing > MIN_DOT_SPACING; spacing--) {
    const columns = Math.floor(width / spacing);
    const rows = Math.floor(height / spacing);
    if (columns * rows >= dotCount) return { columns, spacing };
  }
  return { columns: Math.floor(width / MIN_DOT_SPACING), spacing: MIN_DOT_SPACING };
}
