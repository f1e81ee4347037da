// A sample classroom, in which students' phones take part in a leader election.
//
// Participant 0 was the leader and crashed 3 s ago. The watch of participant 1 fired, and it now leads. Each later
// participant watches its predecessor, and one in 70 is unresponsive.
import type { Classroom, Phone, Question } from "../src/live/protocol";

const NAMES = ["fern", "otter", "maple", "heron", "birch", "lynx", "wren", "tansy"];

const participantName = (i: number): string => NAMES[i] ?? `${NAMES[i % NAMES.length]}${i}`;

const QUESTION: Question = {
  id: "q1",
  introduction: "otter is the leader and is about to close its session.",
  text: "Who is the next leader?",
  options: {
    a: "The newest node",
    b: "The node with the next lowest number",
    c: "The fastest node",
    d: "The winner of a new vote",
  },
  answers: { a: 21, b: 112, c: 39, d: 24 },
  participant_count: 200,
};

/**
 * Builds the classroom's state. `participantCount` excludes the crashed leader. `questionState` is "open", "closed",
 * "answered", or null for no question.
 */
export function classroom(now: number, participantCount: number, questionState: string | null): Classroom {
  const participants = Array.from({ length: participantCount + 1 }, (_, i): [string, Phone] => {
    const at = now - 60_000;
    if (i === 0) return [participantName(i), { state: "gone", since: now - 3_000, number: 15, reason: "crashed" }];
    const watch =
      i === 1 ? { fired_at: now - 2_990, fired_by: participantName(0) } : { watches: participantName(i - 1) };
    return [participantName(i), { state: i % 70 === 40 ? "unresponsive" : "in", since: at, number: 15 + i, ...watch }];
  });
  const question =
    questionState === null
      ? {}
      : {
          question: {
            ...QUESTION,
            open: questionState === "open",
            ...(questionState === "answered"
              ? {
                  correct: "b",
                  explanation: "The lowest sequence number wins, and the next in line had the second lowest.",
                }
              : {}),
          },
        };
  return {
    admission: "open",
    timeout: 4_000,
    phones: Object.fromEntries(participants),
    leader: participantCount ? participantName(1) : "",
    last: {
      name: participantName(0),
      number: 15,
      at: now - 3_000,
      reason: "crashed",
      was_leader: true,
      silent_since: now - 7_100,
      notified: participantCount ? [participantName(1)] : [],
      remaining_count: participantCount,
    },
    ...question,
  };
}
