// Renders the sentence of a summary entry, which describes a chain of related events, such as a failover.
//
// A sentence is a list of parts. A part is plain text, a step number, or the name of a node, server, znode or
// application. A node is a client process. A name links to the ID or path in its `ref` field. The part for an
// application has the kind "system".
//
// To control line wrapping, the sentence is split into phrases. A line can break only between two phrases.

import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible, parseSequentialName, renderTruncatedName, renderZnodeName } from "../../format/names";
import { applyTypography } from "../../format/text";
import type { Part } from "../../live/protocol";
import type { Command, ViewState } from "../../live/view";

/** Either a plain word with its trailing space, or the `Part` for a name or step number. */
type SentenceToken = string | Part;

/**
 * Matches after each space, except between a number and its unit: "in 20 ms flat" splits into "in ", "20 ms " and
 * "flat". The first alternative is a space that follows no digit. The second follows a digit, but precedes no unit.
 */
const WORD_BOUNDARY = /(?<=(?:^|\D) )|(?<=\d )(?!(?:ms|s|min)\b)/;
/** A phrase up to this length stays on one line. Longer ones may wrap, because names can have any length. */
const MAX_NOWRAP_LENGTH = 40;
const NO_BREAK_SPACE = "\u00a0";

export function isStepNumber(part: Part | undefined): boolean {
  return part?.kind === "numeral";
}

/** Renders a summary sentence. Its names are links, and its step numbers match the markers in the diagram. */
export function renderSentence(view: ViewState, parts: readonly Part[]): unknown[] {
  return splitIntoPhrases(parts).map((phrase) => renderPhrase(view, phrase));
}

/** Returns a sentence for screen readers, without its step numbers and the extra spaces that they leave behind. */
export function toPlainText(parts: readonly Part[]): string {
  return parts
    .map((part) => (isStepNumber(part) ? "" : part.text))
    .join("")
    .replace(/\s+([.,;])/g, "$1")
    .replace(/\s+/g, " ")
    .trim();
}

/** Returns the number of characters in a sentence or phrase. A step number counts as two. */
export function getSentenceLength(tokens: readonly SentenceToken[]): number {
  let length = 0;
  for (const token of tokens) {
    if (typeof token === "string") length += token.length;
    else length += isStepNumber(token) ? 2 : token.text.length;
  }
  return length;
}

/** Splits a sentence where lines may break. Step numbers and punctuation stay with the preceding word. */
function splitIntoPhrases(parts: readonly Part[]): SentenceToken[][] {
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

/** Renders a phrase that should stay on one line. Only the space after it allows a line break. */
function renderPhrase(view: ViewState, phrase: readonly SentenceToken[]): unknown {
  const isPlainText = phrase.every((token) => typeof token === "string");
  if (isPlainText) return phrase.join("");
  const content = phrase.map((token, index) => {
    if (typeof token !== "string") return renderPart(view, token);
    // Spaces within the phrase must not break. The space after the last word moves outside the <span>.
    const hasInnerSpace = token.endsWith(" ") && index < phrase.length - 1;
    return token.trimEnd() + (hasInnerSpace ? NO_BREAK_SPACE : "");
  });
  const lastToken = phrase.at(-1);
  const separator = typeof lastToken === "string" && lastToken.endsWith(" ") ? " " : "";
  return html`<span class=${getSentenceLength(phrase) <= MAX_NOWRAP_LENGTH ? "nowrap" : ""}>${content}</span
    >${separator}`;
}

function renderPart(view: ViewState, part: Part): TemplateResult {
  const { kind, text, ref } = part;
  if (isStepNumber(part)) return html`<span class="step-number" role="img" aria-label="step ${text}">${text}</span>`;
  const name = kind === "znode" && parseSequentialName(text) ? renderZnodeName(text) : renderTruncatedName(text);
  const kindClass = kind === "znode" ? "znode" : "";
  if (!ref) return html`<b class=${kindClass}>${name}</b>`;
  // Whitespace inside the button would become part of the sentence.
  // prettier-ignore
  return html`<button
    class="name ${kindClass}"
    data-tooltip=${kind === "znode" || kind === "system" ? escapeInvisible(ref) : nothing}
    @click=${() => view.dispatch(getLinkCommand(kind, ref))}
  >${name}</button>`;
}

function getLinkCommand(kind: Part["kind"], ref: string): Command {
  if (kind === "system") return { type: "open-group", path: ref };
  if (kind === "znode") return { type: "select", selection: { kind, path: ref } };
  return { type: "select", selection: { kind: kind === "server" ? "server" : "node", id: ref } };
}
