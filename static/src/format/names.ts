// Formats znode names and paths. Names are untrusted: they can contain invisible characters, or characters that reverse
// the direction of the surrounding text.
import { html, type TemplateResult } from "lit";
import { parseSequentialName } from "./sequential_names";

/** Consecutive characters that are either all plain or all escaped. Escaped text consists of codes like "\u200B". */
export interface TextRun {
  text: string;
  isEscaped: boolean;
}

// Control characters, format characters (zero width, text direction), unusual spaces, private-use and unassigned code
// points, and letters that are drawn blank.
const INVISIBLE_CHARACTER =
  // oxlint-disable-next-line no-misleading-character-class -- Combining characters are matched individually.
  /[\p{C}\p{Zl}\p{Zp}\u00a0\u1680\u2000-\u200a\u202f\u205f\u3000\u034f\u115f\u1160\u17b4\u17b5\u180b-\u180f\u2800\u3164\uffa0\ufe00-\ufe0f]/u;
const COMBINING_MARK = /\p{M}/u;
/** Matches each character that is escaped in a value. Unlike in a name, spaces, tabs and line feeds are not. */
export const INVISIBLE_IN_TEXT = new RegExp(
  String.raw`(?![\t\n])${INVISIBLE_CHARACTER.source}|(?<=^|\s|\p{M}{2})\p{M}`,
  "gu",
);
/** Matches names that need no escaping, which is the common case. */
const PLAIN_ASCII = /^[!-~]+(?: [!-~]+)*$/;

/** Splits the characters of `text` between `from` and `to` into plain and escaped runs. */
export function splitEscapedRuns(text: string, from = 0, to = Infinity): TextRun[] {
  const runs: TextRun[] = [];
  const characters = Array.from(text);
  characters.forEach((character, index) => {
    if (index < from || index >= to) return;
    const isEscaped =
      isAmbiguousSpace(characters, index) || isStrayMark(characters, index) || INVISIBLE_CHARACTER.test(character);
    const displayed = isEscaped ? formatCodePoint(character) : character;
    const lastRun = runs.at(-1);
    if (lastRun && lastRun.isEscaped === isEscaped) lastRun.text += displayed;
    else runs.push({ text: displayed, isEscaped });
  });
  return runs;
}

/** A leading, trailing or repeated space is easy to overlook. */
function isAmbiguousSpace(characters: readonly string[], index: number): boolean {
  if (characters[index] !== " ") return false;
  return index === 0 || index === characters.length - 1 || characters[index - 1] === " ";
}

/** A combining mark without a base letter, or a third mark on one letter, would overlap its neighbors. */
function isStrayMark(characters: readonly string[], index: number): boolean {
  const isMarkAt = (position: number): boolean => COMBINING_MARK.test(characters[position] ?? "");
  if (!isMarkAt(index)) return false;
  return index === 0 || (isMarkAt(index - 1) && isMarkAt(index - 2));
}

export function formatCodePoint(character: string): string {
  const point = (character.codePointAt(0) ?? 0).toString(16).toUpperCase();
  return point.length > 4 ? `\\u{${point}}` : `\\u${point.padStart(4, "0")}`;
}

/** Replaces each misleading character with its code point, so that different names never look the same. */
export function escapeInvisible(text: string): string {
  if (PLAIN_ASCII.test(text)) return text;
  return splitEscapedRuns(text)
    .map((run) => run.text)
    .join("");
}

/** Like `escapeInvisible`, but highlights each code point, so that it cannot be confused with a literal "\u200B". */
export function renderEscaped(text: string, from = 0, to = Infinity) {
  return splitEscapedRuns(text, from, to).map(renderTextRun);
}

export function renderTextRun({ text, isEscaped }: TextRun): TemplateResult | string {
  return isEscaped ? html`<span class="escape-sequence">${text}</span>` : text;
}

/** zkbridge/common/url_names.py has the same pattern. */
const ENCODED_URL = /^\/?[a-z][a-z0-9+.-]{0,30}(?::|%3A)%2F%2F/i;

/** Decodes a znode name that is an encoded URL, as in Dubbo. The result is only for display, and is not escaped. */
export function decodeUrlName(name: string): string {
  try {
    return ENCODED_URL.test(name) ? decodeURIComponent(name) : name;
  } catch {
    return name; // It has a stray "%".
  }
}

/** Whether the stored or the shown name contains `text`. */
export function nameContains(name: string, text: string): boolean {
  return name.includes(text) || decodeUrlName(name).includes(text);
}

export function decodeUrlPath(path: string): string {
  return path.split("/").map(decodeUrlName).join("/");
}

/** Renders a znode name. In a sequential name, leading zeros are dimmed and the number is bold. */
export function renderZnodeName(name: string, { sequential = true } = {}): TemplateResult {
  const parts = sequential ? parseSequentialName(name) : null;
  if (!parts) return html`<bdi>${renderEscaped(name)}</bdi>`;
  return html`<bdi class="sequential-name"
    ><span>${renderEscaped(parts.prefix)}</span><i>${parts.zeros}</i><b>${parts.digits}</b></bdi
  >`;
}

/** Renders a znode path that can wrap after each "/". */
export function renderZnodePath(path: string): TemplateResult {
  const root = path.startsWith("/") ? "/" : "";
  const names = path.slice(root.length).split("/");
  const segments = names.map((name, index) => {
    const separator = index > 0 ? html`/<wbr />` : root;
    return html`${separator}${index < names.length - 1 ? renderEscaped(name) : renderZnodeName(name)}`;
  });
  return html`<bdi class="path" data-tooltip=${escapeInvisible(path)}>${segments}</bdi>`;
}

/** Renders the text of a problem or an event, in which backticks mark code. */
export function renderMessage(text: string): unknown[] {
  // Because the pattern has a capturing group, the code ends up at the odd indexes.
  return escapeInvisible(text)
    .split(/`([^`]+)`/)
    .map((chunk, index) => (index % 2 !== 0 ? html`<code class="mono">${chunk}</code>` : chunk));
}
