import { formatJson } from "../format/content";
import type { Choice, Decoded } from "./endpoints";

/**
 * Decoded znode data, as returned by `GET /api/decoded` and `POST /api/decode`. Either `text` or `hex` is set.
 *
 * A `Choice` is the name and label of a decoder. `layers` are the decoders that were applied, outermost first, such as
 * gzip and then JSON. `choices` are the decoders that may also fit the data. `guess` is a possible text encoding for
 * data that could not be decoded.
 */
export type DecodedData = Omit<Decoded, "length">;

/** The decoder name that asks for the format to be detected. */
export const AUTO_DECODER = "auto";

/** The prefix of the decoders for encodings other than UTF-8. A `TextDecoder` label follows it, as in "text-gbk". */
export const TEXT_DECODER_PREFIX = "text-";

/** Validates a response. Returns null if it is malformed. */
export function parseDecodedData(response: Partial<Decoded>): DecodedData | null {
  const { decoder, layers, language, text, hex, truncated, warning, choices, guess } = response;
  if (typeof decoder !== "string" || !isChoiceList(layers) || !isChoiceList(choices)) return null;
  if (typeof text !== "string" && typeof hex !== "string") return null;
  return {
    decoder,
    layers,
    choices,
    language: typeof language === "string" ? language : "",
    text: typeof text === "string" ? prettyPrint(text, language) : null,
    hex: typeof hex === "string" ? hex : null,
    truncated: truncated === true,
    warning: typeof warning === "string" ? warning : "",
    guess: isChoice(guess) ? guess : null,
  };
}

/** Indents JSON that arrived on one line, because the server does not pretty-print large values. */
function prettyPrint(text: string, language: string | undefined): string {
  const isCompactJson = language === "json" && !text.trimEnd().includes("\n");
  return isCompactJson ? (formatJson(text) ?? text) : text;
}

function isChoice(value: Partial<Choice> | null | undefined): value is Choice {
  return typeof value?.name === "string" && typeof value.label === "string";
}

function isChoiceList(value: unknown): value is Choice[] {
  return Array.isArray(value) && value.every(isChoice);
}
