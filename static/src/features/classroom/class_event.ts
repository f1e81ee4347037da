import type { Part, Phone } from "../../live/protocol";

/** The description of an event in the classroom's leader election, in which each student's phone is a candidate. */
export interface ClassEvent {
  /** Text, names and step numbers: "Ada left (1). […] Bob was notified and took over (2)." */
  parts: readonly Part[];
  /** Maps the name of a phone to its step number, which appears both in the text and in the diagram. */
  steps: ReadonlyMap<string, number>;
  /** When the event happened, in milliseconds since the epoch. */
  at: number;
  /** Whether the outcome is still pending, for example until a session expires. */
  isOngoing?: boolean;
}

export const NO_STEPS: ClassEvent["steps"] = new Map();

/** The verb for each reason why a phone stops taking part, as in "Ada fell asleep". */
export const DEPARTURE_VERBS: Record<NonNullable<Phone["reason"]>, string> = {
  // The reason is "" if none was recorded.
  "": "left",
  left: "left",
  crashed: "crashed",
  asleep: "fell asleep",
  lost: "lost its session",
  dismissed: "was dismissed",
};
