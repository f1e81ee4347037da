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
  // The phones that departed last remain featured for a while, if they were at the front of the queue. For a departed
  // phone, `since` is the time of its departure.
  const lastFeatured = queue[featuredSlots - 1];
  const featuredDepartures = departed
    .filter((name) => lastFeatured === undefined || bySequenceNumber(name, lastFeatured) < 0)
    .sort((a, b) => phones[b]!.since - phones[a]!.since)
    .slice(0, MAX_FEATURED_DEPARTURES);
  const featured = [...featuredDepartures, ...queue.slice(0, featuredSlots - featuredDepartures.length)];
  const others = [...queue, ...departed].filter((name) => !featured.includes(name));
  return { featured: featured.sort(bySequenceNumber), others: others.sort(bySequenceNumber) };
}

/** Returns the widest grid spacing with which all dots fit into the area. If none does, uses `MIN_DOT_SPACING`. */
export function fitDotGrid(dotCount: number, width: number, height: number): { columns: number; spacing: number } {
  for (let spacing = MAX_DOT_SPACING; ; spacing--) {
    const columns = Math.floor(width / spacing);
    if (spacing <= MIN_DOT_SPACING || columns * Math.floor(height / spacing) >= dotCount) return { columns, spacing };
  }
}
