import type { Question } from "../../live/protocol";

/**
 * Returns the text of a classroom quiz question. The introduction is included only while voting is open, because it
 * contains statements such as "boreas leads." that go out of date.
 */
export function getQuestionText({ introduction, text, open }: Question): string {
  return open && introduction ? `${introduction} ${text}` : text;
}

export function countVotes({ answers = {} }: Question): number {
  return Object.values(answers).reduce((sum, count) => sum + count, 0);
}

/** Whether a question needs a smaller font, to leave room for its options and the diagram. */
export function isLongQuestion({ text, options }: Question): boolean {
  return [text, ...Object.values(options)].join("").length > 160;
}
