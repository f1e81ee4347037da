// Decides where the lines of a summary sentence may break.
//
// A sentence is a list of parts: plain text, step numbers, and the names of things such as servers and znodes.
import { escapeInvisible } from "../../format/names";
import { applyTypography } from "../../format/text";
import type { Part } from "../../live/protocol";

/** Either a plain word with its trailing space, or the `Part` for a name or step number. */
export type SentenceToken = string | Part;

/**
 * Matches after each space, except between a number and its unit: "in 20 ms flat" splits into "in ", "20 ms " and
 * "flat". The first alternative is a space that follows no digit. The second follows a digit, but precedes no unit.
 */
const WORD_BOUNDARY = /(?<=(?:^|\D) )|(?<=\d )(?!(?:ms|s|min)\b)/;

export function isStepNumber(part: Part | undefined): boolean {
  return part?.kind === "numeral";
}

/**
 * Splits a sentence into phrases, between which a line may break. Step numbers and punctuation stay with the preceding
 * word: "node-1 crashed ①, then" becomes "node-1 ", "crashed ①, " and "then".
 */
export function splitIntoPhrases(parts: readonly Part[]): SentenceToken[][] {
  const phrases: SentenceToken[][] = [[]];
  for (const [partIndex, part] of parts.entries()) {
    const isPlainText = (part.kind ?? "text") === "text";
    if (!isPlainText) {
      phrases.at(-1)!.push(part);
      continue;
    }
    const words = part.text.split(WORD_BOUNDARY).map(formatWord);
    for (const [wordIndex, word] of words.entries()) {
      phrases.at(-1)!.push(word);
      const precedesStepNumber = wordIndex === words.length - 1 && isStepNumber(parts[partIndex + 1]);
      const endsPhrase = word.endsWith(" ") && !precedesStepNumber;
      if (endsPhrase) phrases.push([]);
    }
  }
  return phrases;
}

/** Escapes and formats a word. Its trailing space is set aside, because `escapeInvisible` would escape it. */
function formatWord(word: string): string {
  return applyTypography(escapeInvisible(word.replace(/ $/, ""))) + (word.endsWith(" ") ? " " : "");
}
