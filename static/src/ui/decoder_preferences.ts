// Remembers in local storage which decoder the user has chosen for which znodes. A decoder interprets a znode's data
// in one format, such as JSON or a particular text encoding.
import { AUTO_DECODER, TEXT_DECODER_PREFIX } from "../api/decoded_data";
import { parentOf, ROOT } from "../format/paths";

const STORAGE_KEY = "zooscope-decoders";
const MAX_PREFERENCES = 200;

/** The key is a znode's path or, for all children of a znode, its path with a trailing slash. */
type DecoderPreference = [key: string, decoder: string];

/**
 * Whether a preference applies only to this znode, rather than to its siblings too.
 *
 * Siblings usually share a format, except under the root. The choice of a text encoding is never applied to siblings,
 * because the wrong encoding produces plausible but incorrect text.
 */
export function isPerZnodePreference(path: string, decoder: string): boolean {
  return parentOf(path) === ROOT || decoder.startsWith(TEXT_DECODER_PREFIX);
}

export function getPreferredDecoder(path: string): string {
  const preferences = new Map(loadPreferences());
  const preferredDecoder = preferences.get(path) ?? preferences.get(siblingsKey(path));
  return preferredDecoder ?? AUTO_DECODER;
}

/** Stores a preference, or removes it if the decoder is `AUTO_DECODER`. */
export function setPreferredDecoder(path: string, decoder: string): void {
  const newKey = isPerZnodePreference(path, decoder) ? path : siblingsKey(path);
  const preferences = loadPreferences().filter(([key]) => key !== path && key !== newKey);
  if (decoder !== AUTO_DECODER) preferences.push([newKey, decoder]);
  try {
    localStorage.setItem(STORAGE_KEY, JSON.stringify(preferences.slice(-MAX_PREFERENCES)));
  } catch {
    // Without storage, the choice lasts until another znode is selected.
  }
}

function siblingsKey(path: string): string {
  return `${parentOf(path)}/`;
}

function loadPreferences(): DecoderPreference[] {
  try {
    const stored: unknown = JSON.parse(localStorage.getItem(STORAGE_KEY) ?? "[]");
    return Array.isArray(stored) ? stored.filter(isPreference) : [];
  } catch {
    return [];
  }
}

function isPreference(value: unknown): value is DecoderPreference {
  return Array.isArray(value) && value.length === 2 && value.every((item) => typeof item === "string");
}
