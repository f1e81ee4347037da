// In the classroom, each student's phone is a candidate in a leader election. The queue lists the phones in the order
// of their sequential znodes.
//
// A phone's `sequence_number` is the sequence number of its znode. Its `state` is "active" while its session is
// healthy, "unresponsive" while the session is about to expire, and "gone" once its znode has been deleted.
import type { Classroom, Participant } from "../../live/protocol";

/** How long a phone stays in the diagram after its session has ended. */
const DEPARTED_VISIBLE_MS = 10_000;

export interface QueuePosition {
  phone: Participant;
  queueLength: number;
  /** The index in the queue, or -1 if the phone has no znode. */
  index: number;
  /** The names of the neighbors in the queue. Each is "" if there is no such neighbor. */
  predecessor: string;
  successor: string;
  /** False for an unresponsive phone, even if its znode is still first. */
  isLeader: boolean;
}

/** Returns the names of the phones that have a znode, lowest sequence number first. */
export function getQueue({ participants: phones = {} }: Classroom): string[] {
  return Object.entries(phones)
    .filter(([, phone]) => phone.state !== "gone")
    .sort(([, a], [, b]) => a.sequence_number - b.sequence_number)
    .map(([name]) => name);
}

/** Returns null if the class has no phone of that name. */
export function getQueuePosition(classroom: Classroom, name: string): QueuePosition | null {
  const phone = classroom.participants?.[name];
  if (!phone) return null;
  const queue = getQueue(classroom);
  const index = queue.indexOf(name);
  return {
    phone,
    queueLength: queue.length,
    index,
    predecessor: queue[index - 1] ?? "",
    successor: index < 0 ? "" : (queue[index + 1] ?? ""),
    isLeader: classroom.leader === name && phone.state === "active",
  };
}

/** Whether the lecturer has ended the class, which closes it to new phones and dismisses all existing ones. */
export function hasClassEnded(classroom: Classroom): boolean {
  return (
    classroom.admission === "closed" && classroom.last_departure?.reason === "dismissed" && !getQueue(classroom).length
  );
}

export function hasRecentlyDeparted(phone: Participant | undefined, now: number): boolean {
  return phone?.state === "gone" && now - phone.since < DEPARTED_VISIBLE_MS;
}

/** Returns the abbreviated name of a phone's znode, such as "c_…017". */
export function formatPhoneZnode({ sequence_number: number }: Participant): string {
  return `c_…${String(number).padStart(3, "0")}`;
}
