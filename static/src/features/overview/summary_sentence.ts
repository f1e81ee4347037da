// Renders the sentence of a summary entry, which describes a chain of related events, such as a failover.
//
// A sentence is a list of parts: plain text, step numbers, and the names of things such as servers and znodes.
import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible, renderZnodeName } from "../../format/names";
import { parseSequentialName } from "../../format/sequential_names";
import { renderTruncatedName } from "../../format/render_truncated";
import type { Part } from "../../live/protocol";
import type { Command } from "../../live/command";
import type { ViewState } from "../../live/view";
import { isStepNumber, type SentenceToken, splitIntoPhrases } from "./sentence_phrases";

/** A phrase up to this length stays on one line. Longer ones may wrap, because names can have any length. */
const MAX_NOWRAP_LENGTH = 40;
const NO_BREAK_SPACE = "\u00a0";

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

/** Renders a phrase: a few words (strings) and other parts that should stay on one line, such as "crashed ①, ". */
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

/** Renders a step number or a name. A name is a link if it has a `ref`, which is the ID or path of what it names. */
function renderPart(view: ViewState, part: Part): TemplateResult {
  const { kind, text, ref } = part;
  if (isStepNumber(part)) return html`<span class="step-number" role="img" aria-label="step ${text}">${text}</span>`;
  const isApplication = kind === "system";
  const name = kind === "znode" && parseSequentialName(text) ? renderZnodeName(text) : renderTruncatedName(text);
  const kindClass = kind === "znode" ? "znode" : "";
  if (!ref) return html`<b class=${kindClass}>${name}</b>`;
  // Whitespace inside the button would become part of the sentence.
  // prettier-ignore
  return html`<button
    class="name ${kindClass}"
    data-tooltip=${kind === "znode" || isApplication ? escapeInvisible(ref) : nothing}
    @click=${() => view.dispatch(getLinkCommand(kind, ref))}
  >${name}</button>`;
}

/** Returns the command that opens an application ("system"), or selects a znode, a server or a client ("node"). */
function getLinkCommand(kind: Part["kind"], ref: string): Command {
  if (kind === "system") return { type: "open-group", path: ref };
  if (kind === "znode") return { type: "select", selection: { kind, path: ref } };
  return { type: "select", selection: { kind: kind === "server" ? "server" : "node", id: ref } };
}
