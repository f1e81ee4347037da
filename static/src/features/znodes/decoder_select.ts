import { html, nothing, type TemplateResult } from "lit";
import { AUTO_DECODER, type DecodedData, TEXT_DECODER_PREFIX } from "../../api/decoded_data";
import type { Choice, DecoderInfo } from "../../api/endpoints";
import type { DataContent, DataFormat } from "../../format/content";
import { escapeInvisible } from "../../format/names";

/** Maps each format that the browser can display without the server to the name of its decoder. */
export const LOCAL_DECODERS: Record<DataFormat, string> = { json: "json", text: "text", hex: "raw" };

const LOCAL_DECODER_LABELS: Record<string, string> = { json: "JSON", text: "text", raw: "hex" };

interface DecoderSelectOptions {
  /** The name of the selected decoder. */
  selected: string;
  /** The znode's data, with the formats that the browser has detected. */
  content: DataContent;
  /** The server's decoding of the data, if any. */
  decoded: DecodedData | null;
  /** All decoders of the server. A decoder that has a `problem` cannot be used. */
  decoders: readonly DecoderInfo[];
  onSelect: (decoder: string) => void;
}

/** Renders the "Decode as" menu, with the decoders that fit the data first. */
export function renderDecoderSelect({
  selected,
  content,
  decoded,
  decoders,
  onSelect,
}: DecoderSelectOptions): TemplateResult {
  const suggestions = suggestDecoders(content, decoded);
  const others = decoders.filter(({ name, problem }) => !problem && !hasDecoder(suggestions, name));
  const encodings = others.filter(({ name }) => name.startsWith(TEXT_DECODER_PREFIX));
  const formats = others.filter((decoder) => !encodings.includes(decoder));
  const isListed = selected === AUTO_DECODER || hasDecoder([...suggestions, ...others], selected);

  const renderOption = ({ name, label }: Choice): TemplateResult => {
    const text = escapeInvisible(LOCAL_DECODER_LABELS[name] ?? label);
    return html`<option value=${name} ?selected=${name === selected}>${text}</option>`;
  };
  const renderGroup = (label: string, choices: readonly Choice[]) =>
    choices.length ? html`<optgroup label=${label}>${choices.map(renderOption)}</optgroup>` : nothing;
  const brokenOptions = decoders
    .filter(({ problem }) => problem)
    .map(({ label, problem }) => html`<option disabled>${escapeInvisible(`${label}: ${problem}`)}</option>`);

  return html`<label class="znode-decoder">
    <span>Decode as</span>
    <select
      class="znode-select"
      .value=${selected}
      @change=${(event: Event) => onSelect((event.currentTarget as HTMLSelectElement).value)}
    >
      <option value=${AUTO_DECODER} ?selected=${selected === AUTO_DECODER}>auto-detect</option>
      ${isListed ? nothing : renderOption({ name: selected, label: selected })} ${suggestions.map(renderOption)}
      ${renderGroup("Other formats", formats)} ${renderGroup("Other encodings", encodings)} ${brokenOptions}
    </select>
  </label>`;
}

/** Returns the server's suggestions, then the local decoders, with hex last. */
function suggestDecoders(content: DataContent, decoded: DecodedData | null): Choice[] {
  const formats: DataFormat[] = [...content.formats.filter((format) => format !== "hex"), "hex"];
  // The labels stay empty, because `renderOption` takes them from `LOCAL_DECODER_LABELS`.
  const local = formats.map((format) => ({ name: LOCAL_DECODERS[format], label: "" }));
  const remote = (decoded?.choices ?? []).filter(({ name }) => !hasDecoder(local, name));
  return [...remote, ...local];
}

function hasDecoder(choices: readonly Choice[], name: string): boolean {
  return choices.some((choice) => choice.name === name);
}
